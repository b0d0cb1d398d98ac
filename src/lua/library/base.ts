import { budget, idleSteps, spend, spendBytes } from "../budget.ts";
import { badArgument, fail, LuaError } from "../error.ts";
import { identityOf } from "../identity.ts";
import { isTrue, none, one, typeOf } from "../kinds.ts";
import { touch } from "../memory.ts";
import { textOfNumber } from "../numbers/format.ts";
import { fieldOf, rawSet } from "../run/access.ts";
import { call, callWith, metamethod } from "../run/calls.ts";
import { next, nextOfList } from "../run/loops.ts";
import { toNumber } from "../run/operators.ts";
import { protect } from "../run/protect.ts";
import { stringMeta } from "../run/strings.ts";
import { Table } from "../table.ts";
import { Userdata, type Value, type Values } from "../value.ts";
import { anyAt, integerAt, shownOption, tableAt, textAt } from "./arguments.ts";

/** Implements Lua's `tostring`. */
export function textOf(value: Value): Value {
  if (typeof value === "string") return value;
  if (typeof value === "number") return textOfNumber(value);
  if (value === undefined || typeof value === "boolean") return value === undefined ? "nil" : String(value);
  const handler = metamethod(value, "__tostring");
  if (handler !== undefined) return one(call(handler, value));
  if (value instanceof Userdata) return value.text;
  spend(300);
  return `${typeOf(value)}: 0x${identityOf(value).toString(16).padStart(12, "0")}`;
}

function readNumber(...args: Value[]): Value {
  const base = integerAt(args, 1, "tonumber", 10);
  if (base === 10) return toNumber(anyAt(args, 0, "tonumber"));
  const text = textAt(args, 0, "tonumber");
  if (base < 2 || base > 36) badArgument(2, "tonumber", "base out of range");
  spend(200 + 30 * text.length);
  const numeral = base === 16 ? /^\s*([-+]?)(?:0x)?([\da-f]+)\s*$/i : /^\s*([-+]?)([\da-z]+)\s*$/i;
  const [, sign, digits] = numeral.exec(text.split("\0", 1)[0]!) ?? [];
  if (digits === undefined) return undefined;
  let result = 0;
  for (const digit of digits) {
    const worth = Number.parseInt(digit, 36);
    if (worth >= base) return undefined;
    result = result * base + worth;
  }
  // Mimic strtoul in C, whose result is an unsigned 64-bit integer.
  if (result >= 2 ** 64) return 2 ** 64;
  return sign === "-" && result > 0 ? 2 ** 64 - result : result;
}

const stepsToProtect = 100;

/**
 * Converts an error value for pcall. Command errors are tables, for which pcall in Redis returns the `err`
 * string.
 */
function textOfError(error: Value): Value {
  return error instanceof Table ? (fieldOf(error, "err") ?? error) : error;
}

function select(...args: Value[]): Values {
  if (args[0] === "#") return args.length - 1;
  const position = integerAt(args, 0, "select");
  if (position === 0 || position <= -args.length) badArgument(1, "select", "index out of range");
  return args.slice(position > 0 ? position : args.length + position);
}

/** Maximum number of arguments plus results of `unpack`, which is the Lua stack limit in Redis. */
const unpackedMax = 8000;

function unpack(...args: Value[]): Value[] {
  const table = tableAt(args, 0, "unpack");
  const first = integerAt(args, 1, "unpack", 1);
  const last = integerAt(args, 2, "unpack", table.length);
  if (first > last) return none;
  // The comparison is negated to also reject NaN, which results from two infinite bounds.
  if (!(last - first + args.length < unpackedMax)) fail("too many results to unpack");
  spend(10 * (last - first));
  const values: Value[] = [];
  for (let i = 0; i <= last - first; i++) values.push(table.get(first + i));
  return values;
}

function setMetatable(...args: Value[]): Value {
  const table = tableAt(args, 0, "setmetatable");
  const meta = args[1];
  if (args.length < 2 || !(meta === undefined || meta instanceof Table))
    badArgument(2, "setmetatable", "nil or table expected");
  if (table.meta !== undefined && fieldOf(table.meta, "__metatable") !== undefined)
    fail("cannot change a protected metatable");
  if (table.isReadonly) fail("Attempt to modify a readonly table", 0);
  touch(table);
  table.meta = meta;
  return table;
}

function getMetatable(...args: Value[]): Value {
  const value = anyAt(args, 0, "getmetatable");
  const meta = value instanceof Table ? value.meta : typeof value === "string" ? stringMeta : undefined;
  return meta === undefined ? undefined : (fieldOf(meta, "__metatable") ?? meta);
}

function assert(...args: Value[]): Values {
  if (isTrue(anyAt(args, 0, "assert"))) return args;
  return fail(args[1] === undefined ? "assertion failed!" : textAt(args, 1, "assert"));
}

export const baseLibrary: Readonly<Record<string, Value>> = {
  _VERSION: "Lua 5.1",
  assert,
  error: (...args) => {
    throw new LuaError(args[0], integerAt(args, 1, "error", 1));
  },
  type: (...args) => typeOf(anyAt(args, 0, "type")),
  tostring: (...args) => textOf(anyAt(args, 0, "tostring")),
  tonumber: readNumber,
  select,
  unpack,
  next,
  pairs: (...args) => [next, tableAt(args, 0, "pairs"), undefined],
  ipairs: (...args) => [nextOfList, tableAt(args, 0, "ipairs"), 0],
  pcall: (...args) => {
    const body = anyAt(args, 0, "pcall");
    spend(stepsToProtect);
    return protect(() => callWith(body, args.slice(1)), textOfError);
  },
  xpcall: (...args) => {
    if (args.length < 2) badArgument(2, "xpcall", "value expected");
    spend(stepsToProtect);
    return protect(
      () => call(args[0]),
      (error) => call(args[1], error),
    );
  },
  rawget: (...args) => tableAt(args, 0, "rawget").get(anyAt(args, 1, "rawget")),
  rawequal: (...args) => {
    if (typeof args[0] === "string") spendBytes(args[0].length);
    return anyAt(args, 0, "rawequal") === anyAt(args, 1, "rawequal");
  },
  rawset: (...args) => {
    const table = tableAt(args, 0, "rawset");
    rawSet(table, anyAt(args, 1, "rawset"), anyAt(args, 2, "rawset"), 0);
    return table;
  },
  setmetatable: setMetatable,
  getmetatable: getMetatable,
  // Memory use differs between cluster members, so this does nothing and returns constants.
  collectgarbage: (...args) => {
    const option = shownOption(args[0] ?? "collect");
    if (!/^(?:collect|count|restart|setpause|setstepmul|step|stop)$/.test(option))
      badArgument(1, "collectgarbage", `invalid option '${option}'`);
    return option === "step" ? true : 0;
  },
  gcinfo: () => 0,
};

export const osLibrary: Readonly<Record<string, Value>> = {
  // Derived from the remaining CPU budget (in steps of about a nanosecond) rather than from a real clock, so
  // that it is the same on every member.
  clock: () => ((budget.rules.startsClockAtZero ? budget.initialSteps : idleSteps) - budget.steps) / 1e9,
};
