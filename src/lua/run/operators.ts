import { budget, spendBytes } from "../budget.ts";
import { chargeForString, fail } from "../error.ts";
import { isTrue, one, typeOf } from "../kinds.ts";
import { textOfNumber } from "../numbers/format.ts";
import { parseNumber } from "../numbers/parse.ts";
import { power } from "../numbers/power.ts";
import { Table } from "../table.ts";
import type { Value } from "../value.ts";
import { call, cannot, metamethod } from "./calls.ts";

/** Maps each arithmetic operator to its metamethod name and its implementation for numbers. */
const operators: ReadonlyMap<string, readonly [event: string, compute: (x: number, y: number) => number]> =
  new Map([
    ["+", ["__add", (x, y) => x + y]],
    ["-", ["__sub", (x, y) => x - y]],
    ["*", ["__mul", (x, y) => x * y]],
    ["/", ["__div", (x, y) => x / y]],
    ["%", ["__mod", modulo]],
    ["^", ["__pow", power]],
  ]);

/** Coerces a number or numeric string to a number; undefined for anything else. */
export function toNumber(value: Value): number | undefined {
  if (typeof value === "number") return value;
  return typeof value === "string" ? parseNumber(value) : undefined;
}

/**
 * Slow path for arithmetic whose operands are not both numbers. `nameA` and `nameB` describe the operands in
 * error messages.
 */
export function arithmetic(operator: string, a: Value, b: Value, nameA?: string, nameB?: string): Value {
  const [event, compute] = operators.get(operator)!;
  const x = toNumber(a);
  const y = toNumber(b);
  if (x !== undefined && y !== undefined) return compute(x, y);
  const handler = metamethod(a, event) ?? metamethod(b, event);
  if (handler !== undefined) return one(call(handler, a, b));
  return cannot("perform arithmetic on", x === undefined ? a : b, x === undefined ? nameA : nameB);
}

export function negate(value: Value, name?: string): Value {
  const number = toNumber(value);
  if (number !== undefined) return -number;
  const handler = metamethod(value, "__unm");
  return handler === undefined
    ? cannot("perform arithmetic on", value, name)
    : one(call(handler, value, value));
}

export function modulo(x: number, y: number): number {
  return x - Math.floor(x / y) * y;
}

export function concat(a: Value, b: Value, nameA?: string, nameB?: string): Value {
  const x = typeof a === "number" ? textOfNumber(a) : a;
  const y = typeof b === "number" ? textOfNumber(b) : b;
  if (typeof x === "string" && typeof y === "string") {
    chargeForString(x.length + y.length);
    return x + y;
  }
  const handler = metamethod(a, "__concat") ?? metamethod(b, "__concat");
  if (handler !== undefined) return one(call(handler, a, b));
  return typeof x === "string" ? cannot("concatenate", b, nameB) : cannot("concatenate", a, nameA);
}

export function length(value: Value, name?: string): number {
  if (typeof value === "string" || value instanceof Table) return value.length;
  return cannot("get length of", value, name);
}

export function equal(a: Value, b: Value): boolean {
  if (typeof a === "string" && a.length > 64) chargeEquality(a, b);
  if (a === b) return true;
  if (!(a instanceof Table && b instanceof Table) || a.meta === undefined || b.meta === undefined)
    return false;
  const handler = a.meta.get("__eq");
  return handler !== undefined && handler === b.meta.get("__eq") && isTrue(one(call(handler, a, b)));
}

function chargeEquality(a: string, b: Value): void {
  if (!budget.rules.chargesBytesRead) spendBytes(a.length);
  // Testing for equality is four times as fast as ordering.
  else if (typeof b === "string" && a.length === b.length) spendBytes(comparedBytes(a, b) >>> 2);
}

/**
 * Returns an upper bound for the bytes that a comparison of two strings reads before it finds a difference. The
 * bound is at most 256, or four times their common prefix.
 */
function comparedBytes(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let from = 0, to = 256; to < length; from = to, to *= 4)
    if (a.slice(from, to) !== b.slice(from, to)) return to;
  return length;
}

export function less(a: Value, b: Value): boolean {
  if (typeof a === "number" && typeof b === "number") return a < b;
  if (typeof a === "string" && typeof b === "string") return compareTexts(a, b) < 0;
  return compareByMeta("__lt", a, b) ?? incomparable(a, b);
}

export function lessOrEqual(a: Value, b: Value): boolean {
  if (typeof a === "number" && typeof b === "number") return a <= b;
  if (typeof a === "string" && typeof b === "string") return compareTexts(a, b) <= 0;
  return compareByMeta("__le", a, b) ?? !(compareByMeta("__lt", b, a) ?? incomparable(a, b));
}

function compareTexts(a: string, b: string): number {
  spendBytes(budget.rules.chargesBytesRead ? comparedBytes(a, b) : Math.min(a.length, b.length));
  return a < b ? -1 : Number(a > b);
}

/** Compares two values with the metamethod `event`. Returns undefined unless both have the same one. */
function compareByMeta(event: string, a: Value, b: Value): boolean | undefined {
  const handler = typeOf(a) === typeOf(b) ? metamethod(a, event) : undefined;
  if (handler === undefined || handler !== metamethod(b, event)) return undefined;
  return isTrue(one(call(handler, a, b)));
}

function incomparable(a: Value, b: Value): never {
  const [x, y] = [typeOf(a), typeOf(b)];
  fail(x === y ? `attempt to compare two ${x} values` : `attempt to compare ${x} with ${y}`);
}
