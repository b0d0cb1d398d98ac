import { readText } from "../../../protocol/text-bytes.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { PopRange, PopRanges } from "./source-keys.ts";

const rangeBytes = 24;

/** Replicated ranges. A row's key is the database and the key, and its value has three little-endian doubles per range. */
export class StoredPopRanges implements PopRanges {
  readonly #tables: Tables;
  readonly #rows: Rows;
  #count = 0;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  get(db: number, key: Span): readonly PopRange[] {
    const ranges: PopRange[] = [];
    if (this.isEmpty || !this.#rows.seek(tables.sourceKeys, rowOf(db, key))) return ranges;
    const { view, from, to } = this.#rows.readValue(found);
    for (let at = from; at < to; at += rangeBytes)
      ranges.push({
        since: view.getFloat64(at, true),
        pops: view.getFloat64(at + 8, true),
        deadline: view.getFloat64(at + 16, true),
      });
    return ranges;
  }

  set(db: number, key: Span, ranges: readonly PopRange[]): void {
    // Only one member may get here, if it tracks a key locally. It must not touch the tables.
    if (ranges.length === 0 && this.isEmpty) return;
    const before = this.#tables.count;
    if (ranges.length === 0) this.#tables.delete(tables.sourceKeys, rowOf(db, key));
    else this.#tables.set(tables.sourceKeys, rowOf(db, key), encode(ranges));
    this.#count += this.#tables.count - before;
  }

  clearDatabase(db: number): void {
    const rows = this.#rows;
    for (; ; this.#count--) {
      rows.seek(tables.sourceKeys, row.clear().byte(db));
      if (!rows.isAt(tables.sourceKeys) || !rows.readKey(found).beginsWith(row, 1)) return;
      this.#tables.delete(tables.sourceKeys, row.clear().rest(found.bytes, found.from, found.to));
    }
  }

  /** Counts the rows again, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.#count = this.#rows.countOf(tables.sourceKeys);
  }
}

/** Ranges that only this member knows. Like rows, they are undone with a transaction. */
export class LocalPopRanges implements PopRanges {
  readonly #context: ApplyContext;
  #ranges = new Map<string, readonly PopRange[]>();
  /** The ranges at the start of the running transaction; undefined while they are unchanged. */
  #before: Map<string, readonly PopRange[]> | undefined;

  constructor(context: ApplyContext) {
    this.#context = context;
  }

  get isEmpty(): boolean {
    return this.#ranges.size === 0;
  }

  get(db: number, key: Span): readonly PopRange[] {
    return (this.isEmpty ? undefined : this.#ranges.get(nameOf(db, key))) ?? [];
  }

  set(db: number, key: Span, ranges: readonly PopRange[]): void {
    if (ranges.length > 0) this.#changed().set(nameOf(db, key), ranges);
    else if (this.get(db, key).length > 0) this.#changed().delete(nameOf(db, key));
  }

  clearDatabase(db: number): void {
    for (const name of this.#ranges.keys()) if (name.startsWith(`${db} `)) this.#changed().delete(name);
  }

  commit(): void {
    this.#before = undefined;
  }

  undo(): void {
    this.#ranges = this.#before ?? this.#ranges;
    this.#before = undefined;
  }

  clear(): void {
    this.#ranges.clear();
    this.#before = undefined;
  }

  #changed(): Map<string, readonly PopRange[]> {
    if (this.#context.isUndoable) this.#before ??= new Map(this.#ranges);
    return this.#ranges;
  }
}

function nameOf(db: number, { bytes, from, to }: Span): string {
  return `${db} ${readText(bytes, from, to)}`;
}

function rowOf(db: number, { bytes, from, to }: Span): RowKey {
  return row.clear().byte(db).rest(bytes, from, to);
}

function encode(ranges: readonly PopRange[]): Span {
  const size = ranges.length * rangeBytes;
  if (value.bytes.length < size) value.set(Buffer.alloc(size), 0, size);
  value.to = size;
  for (const [i, { since, pops, deadline }] of ranges.entries()) {
    value.view.setFloat64(i * rangeBytes, since, true);
    value.view.setFloat64(i * rangeBytes + 8, pops, true);
    value.view.setFloat64(i * rangeBytes + 16, deadline, true);
  }
  return value;
}

const row: RowKey = new RowKey();
const found: Span = new Span();
const value: Span = new Span().set(Buffer.alloc(rangeBytes), 0, rangeBytes);
