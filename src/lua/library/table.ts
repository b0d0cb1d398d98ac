import { budget, spend, spendExtra } from "../budget.ts";
import { fail, LuaError } from "../error.ts";
import { isTrue, none, one, typeOf } from "../kinds.ts";
import { textOfNumber } from "../numbers/format.ts";
import { rawSet } from "../run/access.ts";
import { call } from "../run/calls.ts";
import { next, nextOfList, Walk } from "../run/loops.ts";
import { less } from "../run/operators.ts";
import { StringBuilder } from "../string-builder.ts";
import type { Table } from "../table.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { integerAt, tableAt, textAt, wrongType } from "./arguments.ts";

function insert(...args: Value[]): Value[] {
  const table = tableAt(args, 0, "insert");
  const end = table.length + 1;
  if (args.length === 2) {
    rawSet(table, end, args[1], 0);
    return none;
  }
  if (args.length !== 3) fail("wrong number of arguments to 'insert'");
  const position = integerAt(args, 1, "insert");
  spend(10 * Math.max(end - position, 0));
  for (let i = Math.max(end, position); i > position; i--) rawSet(table, i, table.get(i - 1), 0);
  rawSet(table, position, args[2], 0);
  return none;
}

function remove(...args: Value[]): Values {
  const table = tableAt(args, 0, "remove");
  const size = table.length;
  const position = integerAt(args, 1, "remove", size);
  if (position < 1 || position > size) return none;
  const value = table.get(position);
  spend(10 * (size - position));
  for (let i = position; i < size; i++) rawSet(table, i, table.get(i + 1), 0);
  rawSet(table, size, undefined, 0);
  return value;
}

function concat(...args: Value[]): string {
  const table = tableAt(args, 0, "concat");
  const separator = args[1] === undefined ? "" : textAt(args, 1, "concat");
  const first = integerAt(args, 2, "concat", 1);
  const last = integerAt(args, 3, "concat", table.length);
  const text = new StringBuilder();
  for (let i = first; i <= last; i++) {
    const value = table.get(i);
    if (typeof value !== "string" && typeof value !== "number")
      fail(`invalid value (${typeOf(value)}) at index ${i} in table for 'concat'`);
    const piece = typeof value === "string" ? value : textOfNumber(value);
    spend(30 + piece.length + separator.length);
    spendExtra(20);
    text.add(piece);
    if (i < last) text.add(separator);
  }
  return text.finish();
}

/** Native stack charged per quicksort recursion level, in machine words. */
const stackWordsPerSort = 40;

/**
 * Lua's quicksort, with the same sequence of comparisons. Elements that compare as equal end up in the same
 * order as in Lua, and an inconsistent comparator gives the same result on every cluster member.
 */
class Sorter {
  readonly #table: Table;
  readonly #isLess: (a: Value, b: Value) => boolean;

  constructor(table: Table, comparator: Value) {
    this.#table = table;
    this.#isLess = comparator === undefined ? lessOfLibrary : (a, b) => isTrue(one(call(comparator, a, b)));
  }

  sort(from: number, to: number): void {
    budget.stack -= stackWordsPerSort;
    this.#sort(from, to);
    budget.stack += stackWordsPerSort;
  }

  #sort(from: number, to: number): void {
    let [low, high] = [from, to];
    while (low < high) {
      if (this.#isBefore(high, low)) this.#swap(low, high);
      if (high - low === 1) return;
      const middle = Math.floor((low + high) / 2);
      if (this.#isBefore(middle, low)) this.#swap(middle, low);
      else if (this.#isBefore(high, middle)) this.#swap(middle, high);
      if (high - low === 2) return;
      const border = this.#partition(low, high, middle);
      // Recurse into the shorter partition only, which keeps the recursion depth logarithmic.
      if (border - low < high - border) {
        this.sort(low, border - 1);
        low = border + 1;
      } else {
        this.sort(border + 1, high);
        high = border - 1;
      }
    }
  }

  /** Partitions the range around the middle element, and returns that pivot's final index. */
  #partition(low: number, high: number, middle: number): number {
    const pivot = this.#table.get(middle);
    this.#swap(middle, high - 1);
    let [i, j] = [low, high - 1];
    for (;;) {
      while (this.#less(this.#table.get(++i), pivot))
        if (i > high) fail("invalid order function for sorting");
      while (this.#less(pivot, this.#table.get(--j))) if (j < low) fail("invalid order function for sorting");
      if (j < i) break;
      this.#swap(i, j);
    }
    this.#swap(high - 1, i);
    return i;
  }

  #isBefore(i: number, j: number): boolean {
    return this.#less(this.#table.get(i), this.#table.get(j));
  }

  #less(a: Value, b: Value): boolean {
    spend(40);
    return this.#isLess(a, b);
  }

  #swap(i: number, j: number): void {
    const value = this.#table.get(i);
    rawSet(this.#table, i, this.#table.get(j), 0);
    rawSet(this.#table, j, value, 0);
  }
}

/** Computes `a < b` for a library function, whose error messages have no position prefix. */
function lessOfLibrary(a: Value, b: Value): boolean {
  try {
    return less(a, b);
  } catch (error) {
    if (error instanceof LuaError && error.line === 0) error.level = 0;
    throw error;
  }
}

function sort(...args: Value[]): Value[] {
  const table = tableAt(args, 0, "sort");
  if (args[1] !== undefined && typeof args[1] !== "function") wrongType("function", args, 1, "sort");
  new Sorter(table, args[1]).sort(1, table.length);
  return none;
}

function forEach(name: string, entries: (table: Table) => Value[]): LuaFunction {
  return (...args) => {
    const walk = new Walk(entries(tableAt(args, 0, name)));
    if (typeof args[1] !== "function") wrongType("function", args, 1, name);
    while (walk.next()) {
      const result = one(call(args[1], walk.key, walk.value));
      if (result !== undefined) return result;
    }
    return none;
  };
}

/** Returns an iterator function over the indexes 1 to `#table`. Unlike ipairs(), it continues past nil. */
function itemsOf(table: Table): LuaFunction {
  const { length } = table;
  let position = 0;
  return () => (++position > length ? undefined : [position, table.get(position)]);
}

function maxn(...args: Value[]): number {
  const table = tableAt(args, 0, "maxn");
  let most = 0;
  for (let at = table.entryFrom(0); at >= 0; at = table.entryFrom(at + 1)) {
    const key = table.keyAt(at);
    spend(10);
    if (typeof key === "number" && key > most) most = key;
  }
  return most;
}

export const tableLibrary: Readonly<Record<string, Value>> = {
  concat,
  foreach: forEach("foreach", (table) => [next, table]),
  foreachi: forEach("foreachi", (table) => [
    budget.rules.iteratesRaw ? itemsOf(table) : nextOfList,
    table,
    0,
  ]),
  getn: (...args) => tableAt(args, 0, "getn").length,
  insert,
  maxn,
  remove,
  setn: () => fail("'setn' is obsolete"),
  sort,
};
