import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { Place } from "./place.ts";
import { isPlain, type PopRange, type SourceRecord } from "./source-records.ts";

const rangeBytes = 24;
/** Precedes a value that is JSON. No range starts with these bytes, because pops have positive numbers. */
const jsonMark = "\0".repeat(8);

/**
 * Stores a replicated record as a row, whose key is its place. The value has three little-endian doubles per range,
 * or is JSON if the record is not plain.
 */
export function saveSource(store: Tables, origin: Place, record: SourceRecord): void {
  const key = spanOfText(origin);
  const { ranges, removals } = record;
  if (ranges.length === 0) store.delete(tables.sourceKeys, key);
  else if (isPlain(record)) store.set(tables.sourceKeys, key, encode(ranges));
  else store.set(tables.sourceKeys, key, spanOfText(jsonMark + JSON.stringify({ ranges, removals })));
}

export function* readSources(store: Tables): Iterable<[Place, SourceRecord]> {
  const rows = new Rows(store);
  const found = new Span();
  for (rows.seek(tables.sourceKeys, new RowKey()); rows.isAt(tables.sourceKeys); rows.next())
    yield [rows.readKey(found).copy().toString("latin1"), decode(rows.readValue(found).copy())];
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

function decode(bytes: Buffer): SourceRecord {
  if (bytes.readDoubleLE(0) === 0)
    return JSON.parse(bytes.toString("latin1", jsonMark.length)) as SourceRecord;
  const ranges = Array.from({ length: bytes.length / rangeBytes }, (_, i) => ({
    since: bytes.readDoubleLE(i * rangeBytes),
    pops: bytes.readDoubleLE(i * rangeBytes + 8),
    deadline: bytes.readDoubleLE(i * rangeBytes + 16),
  }));
  return { ranges, removals: [] };
}

function spanOfText(text: string): Span {
  return new Span().set(Buffer.from(text, "latin1"), 0, text.length);
}

const value: Span = new Span().set(Buffer.alloc(rangeBytes), 0, rangeBytes);
