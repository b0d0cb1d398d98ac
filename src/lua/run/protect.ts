import { allocateString, budget, spendExtra, spendReduced } from "../budget.ts";
import { LuaError } from "../error.ts";
import { many } from "../kinds.ts";
import type { Value, Values } from "../value.ts";
import { spread } from "./calls.ts";
import { tailCalls } from "./tail-calls.ts";

/** Calls `body` like `pcall`. Returns true and its results, or false and the results of `handle(error)`. */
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
    spendReduced(2_000, 4_000);
    return [false, ...many(handle(caught(error)))];
  }
}

/**
 * Returns the value of an error that a script has caught. Charges for a string message, because it may quote
 * input of any length.
 */
export function caught({ value }: LuaError): Value {
  if (typeof value !== "string") return value;
  allocateString(value.length);
  spendExtra(value.length >>> 1);
  return value;
}
