import type { StreamId } from "../../base/stream-id.ts";
import type { StreamEntry } from "../value.ts";
import type { ListpackWriter } from "./write-listpack.ts";

/**
 * Stream entries are stored in nodes. A node is a listpack that starts with the field names of its first
 * entry, which most other entries share.
 *
 *     node     entry count | deleted count | field count | field … | 0 | entry …
 *     entry    flags | ms | sequence | value …                            if it has the node's fields
 *              flags | ms | sequence | field count | field | value …      if it has its own fields
 *              each followed by its number of elements, for reverse traversal
 *
 * `ms` and `sequence` are relative to the node's first ID, which is stored outside the listpack. A deleted
 * entry remains in place, with a flag.
 */
export const entryFlags = { deleted: 1, sameFields: 2 } as const;

/** Size limits of a stream node, as in Redis: maximum number of entries, and maximum bytes. */
export const nodeEntriesMax = 100;
export const nodeBytesMax = 4_096;

/** Strings stored as ranges of one buffer, such as the arguments of a command. */
export interface Texts {
  readonly bytes: Buffer;
  readonly start: Int32Array;
  readonly end: Int32Array;
}

/**
 * An entry to be written to a node. Its field names and values alternate in `texts`, starting at index
 * `first`.
 */
export interface NewEntry {
  readonly id: StreamId;
  readonly texts: Texts;
  readonly first: number;
  readonly fields: number;
}

/** Concatenates strings into one buffer and records their ranges. */
function textsOf(texts: readonly Buffer[]): Texts {
  const start = new Int32Array(texts.length);
  const end = new Int32Array(texts.length);
  for (let i = 0, at = 0; i < texts.length; i++) {
    start[i] = at;
    at += texts[i]!.length;
    end[i] = at;
  }
  return { bytes: Buffer.concat(texts), start, end };
}

/** Writes a complete stream node that contains only `entry`. */
export function writeNode(into: ListpackWriter, entry: NewEntry): void {
  writeHead(into, entry, 1);
  writeEntry(into, entry, entry.id, true);
  into.finish();
}

/** Writes a complete stream node with one or more entries. */
export function writeEntries(into: ListpackWriter, entries: readonly StreamEntry[]): void {
  const first = entries[0]!;
  const newEntryOf = ({ id, texts }: StreamEntry): NewEntry => ({
    id,
    texts: textsOf(texts),
    first: 0,
    fields: texts.length / 2,
  });
  writeHead(into, newEntryOf(first), entries.length);
  for (const entry of entries) writeEntry(into, newEntryOf(entry), first.id, haveSameFields(entry, first));
  into.finish();
}

function haveSameFields({ texts }: StreamEntry, other: StreamEntry): boolean {
  return (
    texts.length === other.texts.length &&
    texts.every((text, i) => i % 2 === 1 || text.equals(other.texts[i]!))
  );
}

/** Writes the header of a node with `entries` entries, including the field names of the first one. */
function writeHead(into: ListpackWriter, { texts, first, fields }: NewEntry, entries: number): void {
  into.clear();
  into.number(entries);
  into.number(0);
  into.number(fields);
  for (let i = first; i < first + 2 * fields; i += 2) into.text(texts.bytes, texts.start[i]!, texts.end[i]!);
  into.number(0);
}

/** Appends a deleted entry without fields to a node whose first ID is `nodeId`. */
export function writeDeletedEntry(into: ListpackWriter, id: StreamId, nodeId: StreamId): void {
  into.number(entryFlags.deleted);
  into.number(id.timeSince(nodeId));
  into.number(id.sequenceSince(nodeId));
  into.number(0);
  into.number(4);
}

/** Appends an entry to a node whose first ID is `nodeId`. */
export function writeEntry(
  into: ListpackWriter,
  { id, texts, first, fields }: NewEntry,
  nodeId: StreamId,
  hasSameFields: boolean,
): void {
  into.number(hasSameFields ? entryFlags.sameFields : 0);
  into.number(id.timeSince(nodeId));
  into.number(id.sequenceSince(nodeId));
  if (!hasSameFields) into.number(fields);
  for (let i = first + (hasSameFields ? 1 : 0); i < first + 2 * fields; i += hasSameFields ? 2 : 1)
    into.text(texts.bytes, texts.start[i]!, texts.end[i]!);
  into.number(hasSameFields ? fields + 3 : 2 * fields + 4);
}
