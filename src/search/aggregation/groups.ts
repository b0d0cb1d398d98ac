import type { Steps } from "../evaluation/context.ts";
import { holdRow } from "./kept-rows.ts";
import type { Accumulator, Grouping, RowContext } from "./pipeline.ts";
import { bytesOf, isList, type Row, type Value } from "./rows.ts";

interface Group {
  readonly values: readonly Value[];
  readonly accumulators: readonly Accumulator[];
}

/** The groups of one GROUPBY. A row with a list belongs to the group of each element, and one without a value to that of null. */
export class Groups {
  readonly #context: RowContext;
  readonly #grouping: Grouping;
  readonly #groups = new Map<Value, Group>();
  /** The values of the current row. */
  readonly #values: Value[] = [];

  constructor(context: RowContext, grouping: Grouping) {
    this.#context = context;
    this.#grouping = grouping;
  }

  add(row: Row): void {
    const { slots } = this.#grouping;
    const values = this.#values;
    for (let at = 0; at < slots.length; at++) values[at] = row[slots[at]!] ?? null;
    this.#addForElements(row, values);
  }

  #addForElements(row: Row, values: readonly Value[]): void {
    this.#context.work.spend(stepsPerValue * (1 + values.length + this.#grouping.reducers.length));
    for (let at = 0; at < values.length; at++) {
      const list = values[at];
      if (!isList(list)) continue;
      for (const element of list.length === 0 ? [null] : list)
        this.#addForElements(row, values.with(at, element));
      return;
    }
    for (const accumulator of this.#groupOf(values).accumulators) accumulator.add(row);
  }

  #groupOf(values: readonly Value[]): Group {
    const context = this.#context;
    const key = values.length === 0 ? 0 : context.keys.of(values.length === 1 ? values[0]! : values);
    if (typeof key === "string") context.work.spend(bytesOf(values));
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

/** Steps (engine/costs.ts) to look up or reduce one value, and to create a group or an accumulator. */
const stepsPerValue = 50;
const stepsPerAccumulator = 300;
const accumulatorBytes = 160;
