import type { Context, Steps } from "../evaluation/context.ts";
import { type Compare, FirstItems } from "../evaluation/sorting.ts";
import { bytesOf, compareRows, type Row, type SortKey } from "./rows.ts";

/** Returns the order by `keys`, in which `otherwise` breaks ties. */
export function orderBy({ meter }: Context, keys: readonly SortKey[], otherwise: Compare<Row>): Compare<Row> {
  if (keys.length === 0) return otherwise;
  const steps = stepsPerKey * keys.length;
  return (a, b) => {
    meter.spend(steps);
    return compareRows(keys, a, b) || otherwise(a, b);
  };
}

/** Counts the memory of a row that is kept. Returns it in bytes. */
export function holdRow(context: Context, row: Row): number {
  let total = 0;
  // Rows can share large values, so the limit is checked after each.
  for (const value of row) {
    const bytes = bytesOf(value);
    context.hold(bytes);
    total += bytes;
  }
  context.hold(bytesOf([]));
  context.meter.spend(total >>> 2);
  return total + bytesOf([]);
}

/** Keeps the first `count` rows of an order, and counts their memory. */
export class KeptRows {
  readonly #context: Context;
  readonly #first: FirstItems<Row>;

  constructor(context: Context, count: number, compare: Compare<Row>) {
    this.#context = context;
    this.#first = new FirstItems(count, compare);
  }

  add(row: Row): void {
    const dropped = this.#first.add(row);
    if (dropped === row) return;
    if (dropped !== undefined) this.#context.hold(-bytesOf(dropped));
    holdRow(this.#context, row);
  }

  sorted(): Steps<Row[]> {
    return this.#first.sorted(this.#context);
  }
}

const stepsPerKey = 40;
