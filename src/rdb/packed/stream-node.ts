import type { StreamId } from "../../base/stream-id.ts";
import type { ListpackWriter } from "./write-listpack.ts";

/**
 * The entries of a stream stand in nodes: listpacks that begin with the fields of their first entry, which most others share.
 *
 *     node     entries | deleted ones | number of fields | field … | 0 | entry …
 *     entry    flags | ms | sequence | value …                                             with the fields of the node
 *              flags | ms | sequence | number of fields | field | value …                  with fields of its own
 *              and behind both how many parts that were, for who reads backwards
 *
 * Time and sequence are those since the first id of the node, which stands beside it. A deleted entry stays, with a flag.
 */
export const entryFlags = { deleted: 1, sameFields: 2 } as const;

/** Redis begins a new node when one has so many entries, or would get so many bytes. */
export const nodeEntriesMax = 100;
export const nodeBytesMax = 4_096;

/** Texts in one buffer: those of a command, or others that were gathered. */
export interface Texts {
  readonly bytes: Buffer;
  readonly start: Int32Array;
  readonly end: Int32Array;
}

/** An entry on its way into a node. Its fields and values are texts in turn, from `first` on. */
export interface NewEntry {
  readonly id: StreamId;
  readonly texts: Texts;
  readonly first: number;
  readonly fields: number;
}

/** Puts texts into one buffer. */
export function textsOf(texts: readonly Buffer[]): Texts {
  const start = new Int32Array(texts.length);
  const end = new Int32Array(texts.length);
  for (let i = 0, at = 0; i < texts.length; i++) {
    start[i] = at;
    at += texts[i]!.length;
    end[i] = at;
  }
  return { bytes: Buffer.concat(texts), start, end };
}

/** Writes a node with its first entry. */
export function writeNode(into: ListpackWriter, entry: NewEntry): void {
  writeHead(into, entry, 1);
  writeEntry(into, entry, entry.id, true);
  into.finish();
}

/** Begins a node of so many entries, with the fields of the first one. */
export function writeHead(into: ListpackWriter, { texts, first, fields }: NewEntry, entries: number): void {
  into.clear();
  into.number(entries);
  into.number(0);
  into.number(fields);
  for (let i = first; i < first + 2 * fields; i += 2) into.text(texts.bytes, texts.start[i]!, texts.end[i]!);
  into.number(0);
}

/** Writes an entry into a node that begins with this id. */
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
