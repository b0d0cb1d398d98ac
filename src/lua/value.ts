import type { Frame } from "./run/heap-frames.ts";
import type { Table } from "./table.ts";

/**
 * A Lua value is the JavaScript value of its kind: nil is undefined, and a string has one character (0 to 255) for each byte.
 * No script can reach a property of a JavaScript object: only tables have keys, and they keep them apart (table.ts).
 */
export type Value = undefined | boolean | number | string | Table | LuaFunction | Userdata | Coroutine;

/** What a function gives: one value, or an array where it gives none or several. */
export type Values = Value | Value[];
export type LuaFunction = (...args: Value[]) => Values;

/** A value that scripts can only pass on and compare: `cjson.null`. */
export class Userdata {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** A coroutine: run/coroutines.ts. */
export class Coroutine {
  status: "suspended" | "running" | "normal" | "dead" = "suspended";
  readonly start: LuaFunction;
  /** The frame that has called coroutine.yield. Undefined unless the coroutine has started and is suspended. */
  top: Frame | undefined = undefined;
  /** Words of `budget.depth` that its frames take when it is resumed, and the most that they have taken. */
  words = 0;
  mostWords = 0;

  constructor(start: LuaFunction) {
    this.start = start;
  }
}
