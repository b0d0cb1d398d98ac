import type { Steps } from "../evaluation/context.ts";
import { holdRow } from "./kept-rows.ts";
import type { Accumulator, Grouping, RowContext } from "./pipeline.ts";
import { identityOf, isList, type Row, type Value } from "./rows.ts";

interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
}

/** The groups of one GROUPBY. A row with a list belongs to the group of each element, and one without a value to that of null. */
export class Groups {
  readonly #context: RowContext;
  readonly #grouping: Grouping;
  readonly #groups = new Map<Value, Group>();

  constructor(context: RowContext, grouping: Grouping) {
    this.#context = context;
    this.#grouping = grouping;
  }

  add(row: Row): void {
    const values = this.#grouping.slots.map((slot) => row[slot] ?? null);
    this.#addForElements(row, values);
  }

  #addForElements(row: Row, values: readonly Value[]): void {
    const { work } = this.#context;
    work.spend(stepsPerValue * (1 + values.length + this.#grouping.reducers.length));
    const at = values.findIndex(isList);
    if (at < 0) {
      for (const accumulator of this.#groupOf(values).accumulators) accumulator.add(row);
      return;
    }
    const list = values[at] as readonly Value[];
    for (const element of list.length === 0 ? [null] : list)
      this.#addForElements(row, values.with(at, element));
  }

  #groupOf(values: readonly Value[]): Group {
    const context = this.#context;
    const key = keyOf(values);
    if (typeof key === "string") context.work.spend(key.length);
    let group = this.#groups.get(key);
    if (group === undefined) {
      const { reducers } = this.#grouping;
      context.work.spend(stepsPerAccumulator * (1 + reducers.length));
      context.hold(accumulatorBytes * (1 + reducers.length) + holdRow(context, [...values]));
      // 0 and -0 share a group, whose value must not depend on which of them came first.
      const own = values.map((value) => (value === 0 ? 0 : value));
      group = { values: own, accumulators: reducers.map((reducer) => reducer(context)) };
      this.#groups.set(key, group);
    }
    return group;
  }

  /** Visits the row of each group, in no particular order. */
  *forEach(visit: (row: Row) => void): Steps {
    const context = this.#context;
    for (const { values, accumulators } of this.#groups.values()) {
      const row: Row = [...values];
      for (const accumulator of accumulators) {
        const result = accumulator.finish();
        row.push(typeof result === "object" && result !== null && "next" in result ? yield* result : result);
      }
      context.meter.spend(stepsPerValue * (1 + row.length));
      visit(row);
      if (context.isDue()) yield;
    }
  }
}

/** Returns a primitive that only equal values share. The common single string or number needs no new string. */
function keyOf(values: readonly Value[]): Value {
  const [value = null] = values;
  const isPlain = typeof value === "number" || (typeof value === "string" && !value.startsWith("["));
  return values.length === 1 && isPlain ? value : identityOf(values);
}

/** Steps (engine/costs.ts) to look up or reduce one value, and to create a group or an accumulator. */
const stepsPerValue = 50;
const stepsPerAccumulator = 300;
const accumulatorBytes = 160;
