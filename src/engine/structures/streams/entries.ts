import type { StreamId } from "../../../base/stream-id.ts";
import { copyRange, viewOf } from "../../../base/words.ts";
import { listpackEnd, listpackHeadBytes } from "../../../rdb/packed/listpack.ts";
import {
  entryFlags,
  type NewEntry,
  writeDeletedEntry,
  writeEntry,
  writeNode,
} from "../../../rdb/packed/stream-node.ts";
import { ListpackWriter } from "../../../rdb/packed/write-listpack.ts";
import { Span } from "../../storage/trees/item.ts";
import type { EncodingSizes } from "../encoding-sizes.ts";
import { Block } from "./block.ts";
import { EntryWalk } from "./entry-walk.ts";
import { blocksPart, IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/** Appends an entry. Its ID must be greater than any that the stream has ever had. */
export function addEntry(stream: Stream, entry: NewEntry, sizes: EncodingSizes): void {
  stream.touch();
  const { metadata } = stream;
  if (stream.lastBlock() && fitsInLastBlock(stream, entry, sizes)) appendTo(stream, entry);
  else addBlock(stream, entry);
  if (packed.out.end > retainedBytesMax) packed = new ListpackWriter();
  metadata.length++;
  metadata.countAdded();
  metadata.lastId.assign(entry.id);
  stream.save();
  stream.wakeWaiters();
}

/** Opens the block at the cursor, which must be the last one, and returns whether the entry fits in it. */
function fitsInLastBlock(
  { tree }: Stream,
  { texts, first, fields }: NewEntry,
  sizes: EncodingSizes,
): boolean {
  block.open(tree.leaf);
  let size = block.size;
  for (let i = first; i < first + 2 * fields; i++) size += texts.end[i]! - texts.start[i]!;
  return size < sizes.streamNodeBytes && block.count + block.deleted < sizes.streamNodeEntries;
}

function addBlock(stream: Stream, entry: NewEntry): void {
  writeNode(packed, entry);
  const { bytes, end } = packed.out;
  const { tree, row } = stream;
  tree.seekRank(tree.count);
  row.high = blocksPart;
  row.key.assign(idKey.of(entry.id));
  row.value.set(bytes, 0, end);
  tree.insert(row);
}

/** Appends an entry to the current block, which is open. */
function appendTo({ tree }: Stream, entry: NewEntry): void {
  const { texts, first, fields } = entry;
  const hasSameFields = block.hasFields(texts.bytes, texts.start, texts.end, first, fields);
  packed.clear();
  writeEntry(packed, entry, block.firstId, hasSameFields);
  const { bytes, end } = packed.out;
  const more = end - listpackHeadBytes;
  tree.edit(more);
  const { leaf } = tree;
  leaf.readValue(leaf.at, value);
  const { view, from, to } = value;
  copyRange(bytes, viewOf(bytes), listpackHeadBytes, end, leaf.bytes, view, to - more - 1);
  view.setUint8(to - 1, listpackEnd);
  view.setUint32(from, to - from, true);
  view.setUint16(from + 4, Math.min(view.getUint16(from + 4, true) + packed.count, unknownCount), true);
  view.setUint8(from + countAt, block.count + 1);
}

/**
 * Deletes the entry with this ID. Returns false if there is none. Call `Stream.save` after the last deletion.
 * `isResumed` states that the previous call was for the same stream and command, which speeds up the search.
 */
export function deleteEntry(stream: Stream, id: StreamId, isResumed: boolean = false): boolean {
  if (!walk.find(stream, id, isResumed)) return false;
  stream.touch();
  const { metadata, tree } = stream;
  metadata.length--;
  if (id.compare(metadata.deletedId) > 0) metadata.deletedId.assign(id);
  if (walk.block.count === 1) tree.remove();
  // The last block keeps its size, so that the next one starts where it does in Redis.
  else if (stream.rules.emptiedEntries && tree.rank < tree.count - 1) emptyEntry(stream, walk.block);
  else {
    const at = walk.block.at - walk.block.from;
    tree.edit();
    markDeleted(tree.leaf, at);
  }
  return true;
}

/**
 * Replaces the current entry with a deleted one that has the same ID and no fields. The block has several entries, so it
 * is small.
 */
function emptyEntry(
  { tree, row }: Stream,
  { id, firstId, from, at, count, deleted, parts, after }: Block,
): void {
  const { leaf } = tree;
  leaf.readValue(leaf.at, value);
  const { bytes, view, to } = value;
  packed.out.end = 0;
  packed.count = 0;
  packed.out.raw(bytes, from, at);
  writeDeletedEntry(packed, id, firstId);
  packed.count += view.getUint16(from + 4, true) - parts;
  packed.out.raw(bytes, after, to - 1);
  packed.finish();
  packed.out.bytes[countAt] = count - 1;
  packed.out.bytes[countAt + 2] = deleted + 1;
  row.high = blocksPart;
  row.key.assign(idKey.of(firstId));
  row.value.set(packed.out.bytes, 0, packed.out.end);
  tree.replace(row);
}

/** Marks the entry at offset `at` in the current block as deleted. */
export function markDeleted(leaf: Stream["tree"]["leaf"], at: number): void {
  leaf.readValue(leaf.at, value);
  const { view, from } = value;
  view.setUint8(from + at, view.getUint8(from + at) | entryFlags.deleted);
  view.setUint8(from + countAt, view.getUint8(from + countAt) - 1);
  view.setUint8(from + countAt + 2, view.getUint8(from + countAt + 2) + 1);
}

/** The offset of the live entry count in a block. The deleted entry count follows it. */
const countAt = listpackHeadBytes;

/** The element count in the header of a listpack that has too many elements to count in 16 bits. */
const unknownCount = 65_535;
/** Maximum size of the scratch listpack that is kept for the next entry. */
const retainedBytesMax = 1_048_576;

const block: Block = new Block();
const walk: EntryWalk = new EntryWalk();
const value: Span = new Span();
const idKey: IdKey = new IdKey();
let packed: ListpackWriter = new ListpackWriter();
