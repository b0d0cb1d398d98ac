import { allocateString, budget, Exhausted, spendBytes } from "./budget.ts";
import type { Value } from "./value.ts";

/** A Lua error, raised by `error()` or by a runtime fault. */
export class LuaError {
  /** The error value, as pcall returns it. */
  value: Value;
  /**
   * Which function's position to prefix to the message, as for Lua's `error()`: 1 is the function that raised
   * the error, 2 its caller, and 0 adds no position.
   */
  level: number;
  /** For a "bad argument" error, the argument that a library function rejected. */
  argument: RejectedArgument | undefined = undefined;
  /** Current line of the innermost Lua function; 0 if not known yet. */
  line = 0;
  /** Name of the script containing that function, as passed to `compile`. */
  source = "";

  constructor(value: Value, level: number) {
    this.value = value;
    this.level = typeof value === "string" ? level : 0;
  }
}

interface RejectedArgument {
  readonly position: number;
  readonly name: string;
  readonly reason: string;
}

export function fail(message: string, level = 1): never {
  throw new LuaError(message, level);
}

/** Raises a "bad argument" error for a library function. The argument position is 1-based. */
export function badArgument(position: number, name: string, reason: string): never {
  const error = new LuaError(`bad argument #${position} to '${name}' (${reason})`, 1);
  error.argument = { position, name, reason };
  throw error;
}

/**
 * Adds position information to a propagating error and returns it. Each Lua function on the way calls this
 * with its current line. A negative line marks a method call, where `self` is not counted in argument
 * positions.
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

/**
 * Steps (deterministic units of CPU cost) charged per function that an error propagates through, since each
 * one catches and rethrows it.
 */
const stepsToPass = 1_500;

function ofMethod({ position, name, reason }: RejectedArgument): string {
  if (position === 1) return `calling '${name}' on bad self (${reason})`;
  return `bad argument #${position - 1} to '${name}' (${reason})`;
}

/** Maximum length of a script name in messages. Longer names are truncated, as in Lua. */
const nameLengthMax = 59;

/**
 * Formats a script name for messages: the part after "@" or "=", otherwise the beginning of the script's
 * text.
 */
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

/** Throws the appropriate error after the step budget or the call depth budget has run out. */
export function exhausted(): never {
  if (budget.steps < 0) throw new Exhausted();
  stackOverflow();
}

export function stackOverflow(): never {
  fail("stack overflow");
}

/** Charges steps and memory for a string of `bytes` bytes. Call it before the string is created. */
export function chargeForString(bytes: number): void {
  if (bytes > budget.rules.stringLengthMax) fail("not enough memory", 0);
  spendBytes(bytes);
  allocateString(bytes);
}
