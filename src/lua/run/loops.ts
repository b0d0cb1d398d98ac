import { budget, spendExtra } from "../budget.ts";
import { badArgument, fail } from "../error.ts";
import { many, none, typeOf } from "../kinds.ts";
import type { Container } from "../memory.ts";
import { Table } from "../table.ts";
import type { LuaFunction, Value, Values } from "../value.ts";
import { index } from "./access.ts";
import { call, callable } from "./calls.ts";
import { toNumber } from "./operators.ts";

/** Converts the initial value, limit or step of a numeric `for` to a number. */
export function bound(value: Value, what: string): number {
  return toNumber(value) ?? fail(`'for' ${what} must be a number`);
}

/** Lua's `next`, the iterator function that pairs() returns. */
export function next(value: Value, key?: Value): Values {
  if (!(value instanceof Table)) badArgument(1, "next", `table expected, got ${typeOf(value)}`);
  const from = value.slotAfter(key);
  if (from < 0) fail("invalid key to 'next'", 0);
  const position = value.entryFrom(from);
  return position < 0 ? undefined : [value.keyAt(position), value.valueAt(position)];
}

/**
 * The iterator function that ipairs() returns. As in Lua 5.1 it ignores `__index`, except when replaying log
 * entries of release 0.1.0.
 */
export function nextOfList(table: Value, key: Value): Values {
  const position = (typeof key === "number" ? key : looseNumber(key)) + 1;
  let value: Value;
  if (!budget.rules.iteratesRaw) value = index(table, position);
  else if (table instanceof Table) value = table.get(position);
  else badArgument(1, "ipairs", `table expected, got ${typeOf(table)}`);
  return value === undefined ? undefined : [position, value];
}

/**
 * Coerces a non-numeric index to a number. Only needed when a script calls the `ipairs` iterator directly.
 */
function looseNumber(key: Value): number {
  if (typeof key === "string") spendExtra(4 * key.length);
  return typeof key === "string" || typeof key === "boolean" ? Number(key) : Number.NaN;
}

/**
 * State of a generic `for … in` loop. `next` is called before each iteration. It sets `key` and `value` to
 * the first two loop variables, and `all` holds any further ones.
 */
export class Walk implements Container {
  born: number = budget.bytes;
  key: Value;
  value: Value;
  all: Value[] = none;
  /** The iterator, its state and the first key, as the script gave them. */
  readonly #inputs: Value[];
  readonly #step: LuaFunction;
  readonly #state: Value;
  /** Table slot at which to look for the next entry when iterating with pairs(); -1 for other iterators. */
  #slot: number;
  /** Whether this is an ipairs() loop over a table from its start, which needs no calls. */
  readonly #isList: boolean;

  constructor(inputs: Value[]) {
    const [step, state, key] = inputs;
    this.#inputs = inputs;
    this.#step = step === next ? next : callable(step);
    this.#state = state;
    this.key = key;
    this.#slot = step === next && key === undefined && state instanceof Table ? 0 : -1;
    this.#isList =
      step === nextOfList && key === 0 && state instanceof Table && budget.rules.hasCalibratedCosts;
  }

  measure(visit: (value: unknown) => void): number {
    visit([this.#inputs, this.all, this.key, this.value]);
    return 0;
  }

  next(): boolean {
    if (this.#slot >= 0) return this.#nextEntry(this.#state as Table);
    if (this.#isList) return this.#nextItem(this.#state as Table);
    this.all = many(call(this.#step, this.#state, this.key));
    this.key = this.all[0];
    this.value = this.all[1];
    return this.key !== undefined;
  }

  #nextItem(table: Table): boolean {
    budget.steps -= 8;
    this.key = (this.key as number) + 1;
    this.value = table.get(this.key);
    return this.value !== undefined;
  }

  #nextEntry(table: Table): boolean {
    const position = table.entryFrom(this.#slot);
    if (position < 0) return false;
    spendExtra(12);
    this.#slot = position + 1;
    this.key = table.keyAt(position);
    this.value = table.valueAt(position);
    return true;
  }
}
