import { allocateForever, spendExtra } from "../../lua/budget.ts";
import { fail } from "../../lua/error.ts";
import { retain } from "../../lua/memory.ts";
import { textOfNumber } from "../../lua/numbers/format.ts";
import type { Rules } from "../../lua/rules.ts";
import { Table } from "../../lua/table.ts";
import type { LuaFunction, Value } from "../../lua/value.ts";
import { stepsPerFlag } from "../costs.ts";
import { isFlag, isIgnoredFlag, type ScriptFlag } from "../state/scripts/flags.ts";

/** A function of a library, as passed to redis.register_function. */
export interface RegisteredFunction {
  readonly name: string;
  readonly description: string | undefined;
  readonly flags: readonly ScriptFlag[];
  readonly callback: LuaFunction;
}

/** The functions that the loading library has registered so far; undefined while none is loading. */
let registered: Map<string, RegisteredFunction> | undefined;

/** Runs the code of a library and returns the functions that it registers, by lowercase name. */
export function registeredBy(load: () => unknown): ReadonlyMap<string, RegisteredFunction> {
  registered = new Map();
  try {
    load();
    return registered;
  } finally {
    registered = undefined;
  }
}

export const namesAllowed: RegExp = /^\w+$/;
export const namesRule: string =
  "can only contain letters, numbers, or underscores(_) and must be at least one character long";

/** Implements redis.register_function, which accepts positional arguments or one table of named ones. */
export function registerFunction(args: readonly Value[], rules: Rules): Value[] {
  if (registered === undefined)
    fail("redis.register_function can only be called on FUNCTION LOAD command", 0);
  if (args.length < 1 || args.length > 2) fail("wrong number of arguments to redis.register_function", 0);
  const found = args.length === 1 ? readNamed(args[0], rules) : readPair(args);
  spendExtra(200 + 4 * found.name.length + stepsPerFlag * found.flags.length);
  if (!namesAllowed.test(found.name)) fail(`Library names ${namesRule}`, 0);
  const key = found.name.toLowerCase();
  if (registered.has(key)) fail("Function already exists in the library", 0);
  registered.set(key, found);
  allocateForever(300 + key.length + 8 * found.flags.length);
  retain([found.name, found.description, found.callback]);
  return [];
}

function readPair([name, callback]: readonly Value[]): RegisteredFunction {
  const text = textOf(name) ?? fail("first argument to redis.register_function must be a string", 0);
  if (typeof callback !== "function")
    fail("second argument to redis.register_function must be a function", 0);
  return { name: text, callback, description: undefined, flags: [] };
}

function readNamed(given: Value, rules: Rules): RegisteredFunction {
  if (!(given instanceof Table)) {
    const rule = "is only applicable to Lua table (representing named arguments).";
    return fail(`calling redis.register_function with a single argument ${rule}`, 0);
  }
  let name: string | undefined;
  let description: string | undefined;
  let callback: LuaFunction | undefined;
  let flags: readonly ScriptFlag[] = [];
  const wrong = (what: string, kind: string): never =>
    fail(`${what} argument given to redis.register_function must be a ${kind}`, 0);
  for (let at = given.entryFrom(0); at >= 0; at = given.entryFrom(at + 1)) {
    const value = given.valueAt(at);
    switch (given.keyAt(at)) {
      case "function_name":
        name = textOf(value) ?? wrong("function_name", "string");
        break;
      case "description":
        description = textOf(value) ?? wrong("description", "string");
        break;
      case "callback":
        callback = typeof value === "function" ? value : wrong("callback", "function");
        break;
      case "flags":
        flags = readFlags(value, rules);
        break;
      default:
        fail("unknown argument given to redis.register_function", 0);
    }
  }
  if (name === undefined) fail("redis.register_function must get a function name argument", 0);
  if (callback === undefined) fail("redis.register_function must get a callback argument", 0);
  return { name, description, callback, flags };
}

function readFlags(value: Value, rules: Rules): ScriptFlag[] {
  if (!(value instanceof Table))
    fail("flags argument to redis.register_function must be a table representing function flags", 0);
  const flags: ScriptFlag[] = [];
  for (let i = 1; value.get(i) !== undefined; i++) {
    const word = value.get(i);
    if (isIgnoredFlag(word, rules)) spendExtra(stepsPerFlag);
    else flags.push(typeof word === "string" && isFlag(word) ? word : fail("unknown flag given", 0));
  }
  return flags;
}

function textOf(value: Value): string | undefined {
  if (typeof value === "number") return textOfNumber(value);
  return typeof value === "string" ? value : undefined;
}
