import { limits } from "../base/limits.ts";
import { allocateString, budget, Exhausted, spendBytes } from "./budget.ts";
import type { Value } from "./value.ts";

/** What a script raises, with `error` or by a mistake. */
export class LuaError {
  /** What pcall gives. */
  value: Value;
  /**
   * Whose place is put in front of the message: 1 is the Lua function in which the error came about, 2 the one that called it,
   * 0 none.
   */
  level: number;
  /** The argument that a library function refuses, if that is what the error is about. */
  argument: Refusal | undefined = undefined;
  /** Where the innermost Lua function was; 0: not known yet. */
  line = 0;
  /** The name of its script, as `compile` was given it. */
  source = "";

  constructor(value: Value, level: number) {
    this.value = value;
    this.level = typeof value === "string" ? level : 0;
  }
}

interface Refusal {
  readonly place: number;
  readonly name: string;
  readonly reason: string;
}

export function fail(message: string, level = 1): never {
  throw new LuaError(message, level);
}

/** Refuses an argument of a library function. Places begin with 1. */
export function badArgument(place: number, name: string, reason: string): never {
  const error = new LuaError(`bad argument #${place} to '${name}' (${reason})`, 1);
  error.argument = { place, name, reason };
  throw error;
}

/**
 * Called by each Lua function that an error passes through, with the line that it was at. A negative line means that it was
 * calling a method, whose first argument does not count.
 */
export function passed(error: unknown, line: number, source: string, steps: number = stepsToPass): unknown {
  if (!(error instanceof LuaError)) return error;
  budget.steps -= steps;
  const at = Math.abs(line);
  if (error.line === 0) {
    error.line = at;
    error.source = source;
    if (line < 0 && error.argument !== undefined) error.value = ofMethod(error.argument);
  }
  if (error.level > 0 && --error.level === 0) error.value = `${chunkName(source)}:${at}: ${error.value}`;
  return error;
}

/** Each function that an error leaves catches it and throws it again. */
const stepsToPass = 1_500;

function ofMethod({ place, name, reason }: Refusal): string {
  if (place === 1) return `calling '${name}' on bad self (${reason})`;
  return `bad argument #${place - 1} to '${name}' (${reason})`;
}

/** Longer names are cut, as Lua does it. */
const nameLengthMax = 59;

/** A script's name as messages show it: what stands behind "@" or "=", or else the beginning of its text. */
export function chunkName(source: string): string {
  if (source[0] === "=") return source.slice(1, nameLengthMax + 1);
  if (source[0] === "@") {
    const name = source.slice(1);
    return name.length > nameLengthMax - 8 ? `...${name.slice(-(nameLengthMax - 8))}` : name;
  }
  const [line = ""] = source.slice(0, nameLengthMax).split(/[\r\n]/, 1);
  const room = nameLengthMax - '[string "..."] '.length;
  const isCut = line.length < source.length || line.length > room;
  return `[string "${isCut ? `${line.slice(0, room)}...` : line}"]`;
}

/** Steps or depth are below zero. */
export function exhausted(): never {
  if (budget.steps < 0) throw new Exhausted();
  stackOverflow();
}

export function stackOverflow(): never {
  fail("stack overflow");
}

/** Takes steps and memory for a string of this length. Call it before the string is created. */
export function makeRoom(bytes: number): void {
  if (bytes > limits.scriptStringLengthMax) fail("not enough memory", 0);
  spendBytes(bytes);
  allocateString(bytes);
}
