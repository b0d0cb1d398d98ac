import { allocateString, budget, spend, spendExtra } from "../budget.ts";
import { LuaError } from "../error.ts";
import { many } from "../kinds.ts";
import type { Value, Values } from "../value.ts";
import { spread } from "./calls.ts";
import { tailCalls } from "./tail-calls.ts";

/** Calls `body` as pcall does. Returns true and its results, or false and what `handle` makes of its error. */
export function protect(body: () => Values, handle: (error: Value) => Values): Value[] {
  const { depth, stack, heapBelow } = budget;
  const tailDepth = tailCalls.depth;
  try {
    return [true, ...spread(body())];
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    budget.depth = depth;
    budget.stack = stack;
    budget.heapBelow = heapBelow;
    tailCalls.depth = tailDepth;
    spend(4_000);
    return [false, ...many(handle(caught(error)))];
  }
}

/**
 * Returns the value of an error that a script has caught. A message is charged for here, because it may quote
 * a string of any length.
 */
export function caught({ value }: LuaError): Value {
  if (typeof value !== "string") return value;
  allocateString(value.length);
  spendExtra(value.length >>> 1);
  return value;
}
