import type { Frame } from "./run/heap-frames.ts";
import type { Table } from "./table.ts";

/**
 * Lua values map directly to JavaScript values: nil is undefined, and a string has one character (0 to 255)
 * per byte. Scripts cannot access properties of JavaScript objects, because only tables can be indexed and
 * they store their keys separately (see table.ts).
 */
export type Value = undefined | boolean | number | string | Table | LuaFunction | Userdata | Coroutine;

/** A function's return values: a single value, or an array for zero or several. */
export type Values = Value | Value[];
export type LuaFunction = (...args: Value[]) => Values;

/** An opaque value that scripts can only pass around and compare. Used for `cjson.null`. */
export class Userdata {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

/** The state of a Lua coroutine. run/coroutines.ts executes it. */
export class Coroutine {
  status: "suspended" | "running" | "normal" | "dead" = "suspended";
  readonly start: LuaFunction;
  /** The frame that has called coroutine.yield. Undefined unless the coroutine has started and is suspended. */
  top: Frame | undefined = undefined;
  /** Current and peak size of the coroutine's suspended frames, in machine words. */
  words = 0;
  mostWords = 0;

  constructor(start: LuaFunction) {
    this.start = start;
  }
}
