import { limits } from "../../../base/limits.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Table, type Tables } from "../tables/tables.ts";

/**
 * A table whose rows expire after one to two periods of `limits.returnRecordMs`. A row's key starts with the number of
 * the period in which it was written, so the oldest rows come first.
 */
export class ExpiringRows {
  count = 0;
  /** The cluster time at which the first row expires; Infinity if there is none. */
  earliest: number = Number.POSITIVE_INFINITY;
  readonly #tables: Tables;
  readonly #table: Table;
  readonly #rows: Rows;
  readonly #context: ApplyContext;

  constructor(store: Tables, table: Table, context: ApplyContext) {
    this.#tables = store;
    this.#table = table;
    this.#rows = new Rows(store);
    this.#context = context;
  }

  /** Returns the latest value for a key, which is valid until the next call or change. */
  get(key: readonly number[]): Span | undefined {
    if (this.count === 0) return undefined;
    const period = this.#period;
    const exists = [period, Math.max(0, period - 1)].some((each) =>
      this.#rows.seek(this.#table, rowOf(each, key)),
    );
    return exists ? this.#rows.readValue(found) : undefined;
  }

  set(key: readonly number[], value: Span): void {
    const period = this.#period;
    const before = this.#tables.count;
    this.#tables.set(this.#table, rowOf(period, key), value);
    this.count += this.#tables.count - before;
    this.earliest = Math.min(this.earliest, endOf(period));
  }

  delete(key: readonly number[]): void {
    const period = this.#period;
    for (const each of [period, Math.max(0, period - 1)]) this.#tables.delete(this.#table, rowOf(each, key));
    this.reload();
  }

  /** Removes up to `limit` expired rows, and passes the first number of each one's key, and its value, to `onExpired`. */
  expire(limit: number, onExpired: (key: number, value: Buffer) => void = () => {}): void {
    const rows = this.#rows;
    for (let left = limit; left > 0 && this.earliest <= this.#context.now; left--) {
      rows.seek(this.#table, row.clear());
      const value = rows.readValue(found).copy();
      rows.readKey(found);
      const key = readNumber(row.clear().rest(found.bytes, found.from, found.to), 6);
      this.#tables.delete(this.#table, row);
      this.reload();
      onExpired(key, value);
    }
  }

  /** Rebuilds `count` and `earliest` from the rows. */
  reload(): void {
    const rows = this.#rows;
    this.count = rows.countOf(this.#table);
    rows.seek(this.#table, row.clear());
    this.earliest = rows.isAt(this.#table)
      ? endOf(readNumber(rows.readKey(found), 0))
      : Number.POSITIVE_INFINITY;
  }

  get #period(): number {
    return Math.max(0, Math.floor(this.#context.now / limits.returnRecordMs));
  }
}

function endOf(period: number): number {
  return (period + 2) * limits.returnRecordMs;
}

function rowOf(period: number, key: readonly number[]): RowKey {
  row.clear().number(period);
  for (const part of key) row.number(part);
  return row;
}

const row: RowKey = new RowKey();
const found: Span = new Span();
