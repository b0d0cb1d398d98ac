import { badArgument } from "../error.ts";
import { typeOf } from "../kinds.ts";
import { textOfNumber } from "../numbers/format.ts";
import { toNumber } from "../run/operators.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";

/**
 * Returns the argument at `index` as a string. Like the other helpers in this file, it raises Lua's "bad
 * argument" error for the library function `name` if the argument is invalid. Indexes are 0-based, while
 * positions in messages are 1-based.
 */
export function textAt(args: readonly Value[], index: number, name: string): string {
  const value = args[index];
  if (typeof value === "string") return value;
  return typeof value === "number" ? textOfNumber(value) : wrongType("string", args, index, name);
}

export function numberAt(args: readonly Value[], index: number, name: string): number {
  return toNumber(args[index]) ?? wrongType("number", args, index, name);
}

/**
 * Returns the argument as an integer, truncated as in C. `otherwise` is the default for an optional argument.
 */
export function integerAt(args: readonly Value[], index: number, name: string, otherwise?: number): number {
  if (otherwise !== undefined && args[index] === undefined) return otherwise;
  return Math.trunc(numberAt(args, index, name)) || 0;
}

export function tableAt(args: readonly Value[], index: number, name: string): Table {
  const value = args[index];
  return value instanceof Table ? value : wrongType("table", args, index, name);
}

/**
 * Formats an option for an error message. Values other than strings, numbers and booleans appear as their
 * type name.
 */
export function shownOption(value: Value): string {
  const isShown = typeof value === "string" || typeof value === "number" || typeof value === "boolean";
  return isShown ? String(value) : typeOf(value);
}

/** Returns an argument of any type. It may be nil, but must be present. */
export function anyAt(args: readonly Value[], index: number, name: string): Value {
  if (index >= args.length) badArgument(index + 1, name, "value expected");
  return args[index];
}

export function wrongType(expected: string, args: readonly Value[], index: number, name: string): never {
  const found = index < args.length ? typeOf(args[index]) : "no value";
  badArgument(index + 1, name, `${expected} expected, got ${found}`);
}
