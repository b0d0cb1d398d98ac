import { Table } from "./table.ts";
import { Coroutine, Userdata, type Value, type Values } from "./value.ts";

/** Returns a value's type name, like Lua's `type()`. */
export function typeOf(value: Value): string {
  if (value === undefined) return "nil";
  if (value instanceof Table) return "table";
  if (value instanceof Userdata) return "userdata";
  return value instanceof Coroutine ? "thread" : typeof value;
}

export function isTrue(value: Value): boolean {
  return value !== undefined && value !== false;
}

/** Returns the first of a function's return values. */
export function one(values: Values): Value {
  return Array.isArray(values) ? values[0] : values;
}

/** Returns a function's return values as an array. */
export function many(values: Values): Value[] {
  return Array.isArray(values) ? values : [values];
}

/** The result of a function that returns no values. */
export const none: Value[] = [];
