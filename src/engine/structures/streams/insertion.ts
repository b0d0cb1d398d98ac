import { StreamId } from "../../../base/stream-id.ts";
import { writeEntries } from "../../../rdb/packed/stream-node.ts";
import { ListpackWriter } from "../../../rdb/packed/write-listpack.ts";
import type { StreamEntry } from "../../../rdb/value.ts";
import { Span } from "../../storage/trees/item.ts";
import { Block, EntryText } from "./block.ts";
import { blocksPart, IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * Inserts an entry under an unused ID that is not greater than the stream's last ID. It gets a block of its own, and
 * splits the block that covers its ID. Returns the number of entries that were written.
 */
export function insertEntry(stream: Stream, entry: StreamEntry): number {
  stream.touch();
  const { metadata } = stream;
  const neighbors = takeBlockAround(stream, entry.id);
  const side = (sign: number): StreamEntry[] => neighbors.filter(({ id }) => sign * id.compare(entry.id) > 0);
  for (const entries of [side(-1), [entry], side(1)]) if (entries.length > 0) addBlock(stream, entries);
  // The entry normally replaces a deleted one, which is still counted in `added` and in the groups' `entriesRead`.
  if (++metadata.length > metadata.added) metadata.countAdded();
  // Up to `deletedId`, the lag of a group is not derived from the stream's length.
  if (entry.id.compare(metadata.deletedId) > 0) metadata.deletedId.assign(entry.id);
  stream.save();
  stream.wakeWaiters();
  return neighbors.length + 1;
}

/** Removes the block whose IDs, including deleted ones, enclose `id`, and returns its entries. Such a block is small. */
function takeBlockAround(stream: Stream, id: StreamId): StreamEntry[] {
  const entries: StreamEntry[] = [];
  if (!stream.seekBlock(id)) return entries;
  block.open(stream.tree.leaf);
  block.last();
  if (block.id.compare(id) < 0) return entries;
  block.first();
  do if (!block.isDeleted) entries.push({ id: new StreamId().assign(block.id), texts: readTexts() });
  while (block.next());
  stream.tree.remove();
  return entries;
}

function readTexts(): Buffer[] {
  return Array.from({ length: 2 * block.fields }, (_, i) => {
    if (i % 2 === 0) block.readField(text);
    else block.readValue(text);
    return text.copy();
  });
}

function addBlock(stream: Stream, entries: readonly StreamEntry[]): void {
  const packed = new ListpackWriter();
  writeEntries(packed, entries);
  const exists = stream.seek(blocksPart, idKey.of(entries[0]!.id));
  stream.write(exists, value.set(packed.out.bytes, 0, packed.out.end));
}

const block: Block = new Block();
const text: EntryText = new EntryText();
const idKey: IdKey = new IdKey();
const value: Span = new Span();
