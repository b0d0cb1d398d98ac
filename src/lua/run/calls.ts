import { budget, checkSteps, spendExtra } from "../budget.ts";
import { exhausted, fail, stackOverflow } from "../error.ts";
import { many, typeOf } from "../kinds.ts";
import { Table } from "../table.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { stringMeta } from "./strings.ts";

/** Call depth charged, in machine words, when a library function calls a Lua function. */
const depthWordsBetween = 120;
/** Native stack charged, in machine words, when a library function or an operator calls a Lua function. */
const stackWordsBetween = 80;
/**
 * Native stack, in machine words, that a function called from a library function may use even when the stack
 * is already deep. Running it with heap-allocated frames would use about as much.
 */
const stackWordsAllowed = 100;

/** Calls a Lua value from a library function or as a metamethod. */
export function call(value: Value, ...args: Value[]): Values {
  return callWith(value, args);
}

/**
 * Like `call`, but with an array of arguments. Checks the stack budget first, so the array may have
 * any length.
 */
export function callWith(value: Value, args: Value[]): Values {
  const { depth, stack, heapBelow } = budget;
  budget.depth -= depthWordsBetween + 4 * args.length;
  budget.stack -= stackWordsBetween + 4 + args.length;
  budget.steps -= 50 + 4 * args.length;
  if (budget.steps < 0 || budget.depth < 0 || budget.stack < 0) exhausted();
  budget.heapBelow = Math.min(heapBelow, budget.stack - stackWordsAllowed);
  const result = callable(value)(...args);
  budget.depth = depth;
  budget.stack = stack;
  budget.heapBelow = heapBelow;
  return result;
}

/**
 * Maximum length of an argument list that is not charged separately. The CPU and stack cost charged for the
 * calling function already covers it.
 */
const shortListMax = 8;

/** Returns all results of a call as an array, and charges for copying them into a list. */
export function spread(results: Values): Value[] {
  const values = many(results);
  if (values.length > shortListMax) spendExtra(24 * values.length);
  return values;
}

/**
 * Returns all results of a call as an array, and charges for pushing them on the native stack as arguments.
 * `stack` is the value of `budget.stack` in the calling function. The stack charge is released when that
 * function returns.
 */
export function pushed(results: Values, stack: number): Value[] {
  const values = many(results);
  if (values.length <= shortListMax) return values;
  spendExtra(6 * values.length);
  budget.stack = stack - values.length;
  if (budget.stack < 0) stackOverflow();
  return values;
}

/** Charges the script's CPU budget for copying all values of `...`, and returns them. */
export function copied(values: Value[]): Value[] {
  budget.steps -= 4 * values.length;
  checkSteps();
  return values;
}

/**
 * Returns the function to run when `value` is called. As in Lua, calling a non-callable value only fails
 * after the arguments are evaluated.
 */
export function callable(value: Value, name?: string): LuaFunction {
  if (typeof value === "function") return value;
  const handler = metamethod(value, "__call");
  if (typeof handler === "function") return (...args) => callWith(handler, [value, ...args]);
  return () => cannot("call", value, name);
}

export function metamethod(value: Value, event: string): Value {
  const meta = value instanceof Table ? value.meta : typeof value === "string" ? stringMeta : undefined;
  return meta?.get(event);
}

/**
 * Raises an "attempt to <action> …" type error. `name` describes the value in the message, such as "local
 * 'x'".
 */
export function cannot(action: string, value: Value, name?: string): never {
  const type = typeOf(value);
  fail(`attempt to ${action} ${name === undefined ? `a ${type} value` : `${name} (a ${type} value)`}`);
}
