import { budget } from "../budget.ts";
import { exhausted, fail } from "../error.ts";
import { typeOf } from "../kinds.ts";
import { Table } from "../table.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { stringMeta } from "./strings.ts";

/** Words of the stack between two functions of a script where a library function calls the second one: never more. */
const wordsBetween = 120;

/** Calls a value for a library function or a metamethod. */
export function call(value: Value, ...args: Value[]): Values {
  const words = wordsBetween + 4 * args.length;
  budget.depth -= words;
  budget.steps -= 50 + 4 * args.length;
  if (budget.steps < 0 || budget.depth < 0) exhausted();
  const result = callable(value)(...args);
  budget.depth += words;
  return result;
}

/** Takes the steps for all values of `...`, which the script is about to pass on. */
export function copied(values: Value[]): Value[] {
  budget.steps -= 4 * values.length;
  return values;
}

/** The function that a call of this value runs. As in Lua, a call that cannot be made fails after its arguments are computed. */
export function callable(value: Value, name?: string): LuaFunction {
  if (typeof value === "function") return value;
  const handler = metamethod(value, "__call");
  if (typeof handler === "function") return (...args) => call(handler, value, ...args);
  return () => cannot("call", value, name);
}

export function metamethod(value: Value, event: string): Value {
  const meta = value instanceof Table ? value.meta : typeof value === "string" ? stringMeta : undefined;
  return meta?.get(event);
}

/** Raises an error about a value of the wrong type. `name` is how the message calls the value: "local 'x'". */
export function cannot(action: string, value: Value, name?: string): never {
  const type = typeOf(value);
  fail(`attempt to ${action} ${name === undefined ? `a ${type} value` : `${name} (a ${type} value)`}`);
}
