import { limits } from "../../base/limits.ts";
import { LuaError } from "../../lua/error.ts";
import { endOfText, Lexer } from "../../lua/syntax/lexer.ts";
import { stepsPerCompiledByte } from "../costs.ts";
import type { Execution } from "../executor/execution.ts";
import { orMoreMemory } from "../replicated-limits.ts";
import type { Library } from "../state/scripts/functions.ts";
import { newProgramCache } from "./programs.ts";

/**
 * Returns the error for the source of a script or library that is too large to compile, or "". The memory budget
 * assumes one token per byte, so a source with comments, indentation or long strings may be longer.
 */
export function oversizedSource(x: Execution, what: "script" | "library", text: string): string {
  const budget = x.state.limits.scriptBytesMax;
  if (text.length <= budget) return "";
  const bytesMax = x.state.settings.hasBudgets
    ? Math.min(limits.scriptBytesMax, budget * bytesPerTokenMax)
    : budget;
  const remedy = orMoreMemory(x.state.limits, "scriptBytesMax");
  const advice = remedy && `: pass data as arguments${remedy}`;
  if (text.length > bytesMax)
    return `TOO_LARGE a ${what} may have ${bytesMax} bytes${bytesMax < limits.scriptBytesMax ? advice : ""}`;
  x.work += Math.ceil(stepsPerCompiledByte / 4) * text.length;
  return hasMoreTokens(text, budget)
    ? `TOO_LARGE the memory of the smallest member allows a ${what} of ${budget} tokens${advice}`
    : "";
}

/** The lowest budget that has accepted each long stored source, by script name or library ID. */
const acceptedBudgets = newProgramCache<number, string | symbol>();

/**
 * Like `oversizedSource`, for a library or the name of a script that may have been stored under a higher budget. Any
 * member may have to compile it again, so the result and the counted work do not depend on what this one has cached.
 */
export function oversizedStoredSource(x: Execution, source: Library | string): string {
  const { scripts, functions, rules, limits: current } = x.state;
  const isScript = typeof source === "string";
  const budget = current.scriptBytesMax;
  if ((isScript ? scripts.bytesOf(source) : source.bytes) <= budget || !rules.freeMemoryBudgets) return "";
  const id = isScript ? source : source.id;
  if ((acceptedBudgets.get(id) ?? Number.POSITIVE_INFINITY) <= budget) return "";
  const { work } = x;
  const refusal = isScript
    ? oversizedSource(x, "script", scripts.textOf(source)!)
    : oversizedSource(x, "library", functions.codeOf(source));
  if (refusal !== "") return refusal;
  x.work = work;
  acceptedBudgets.set(id, budget, 0);
  return "";
}

function hasMoreTokens(text: string, tokensMax: number): boolean {
  try {
    const lexer = new Lexer(text.replace(/^#![^\n]*/, ""), "");
    while (lexer.type !== endOfText && lexer.tokens <= tokensMax) lexer.next();
    return lexer.type !== endOfText;
  } catch (error) {
    // The compiler stops at the same token, and reports it.
    if (error instanceof LuaError) return false;
    throw error;
  }
}

/** A string of escape sequences takes about an eighth of the memory of dense code. */
const bytesPerTokenMax = 8;
