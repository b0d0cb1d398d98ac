import { StreamId } from "../../../base/stream-id.ts";
import { Block } from "./block.ts";
import { markDeleted } from "./entries.ts";
import { blocksPart } from "./rows.ts";
import type { Stream } from "./stream.ts";

/** The trimming options of XTRIM and XADD. */
export class Trim {
  /** Whether to trim by length (MAXLEN), by ID (MINID), or not at all. */
  by: "length" | "id" | "nothing" = "nothing";
  /** The number of entries to keep. */
  length = 0;
  /** The MINID threshold: entries with this ID or a greater one are kept. */
  readonly id: StreamId = new StreamId();
  /** Whether only whole blocks are removed (`~`), so that a few more entries may stay. */
  isApproximate = false;
  /** Maximum number of entries to remove (LIMIT); 0 for no limit. Only with `isApproximate`. */
  limit = 0;
  references: References = "keepref";
}

/**
 * How trimming affects consumer groups: KEEPREF keeps PEL references, DELREF removes them, and ACKED trims
 * only entries acknowledged by all groups.
 */
export const references = ["keepref", "delref", "acked"] as const;
export type References = (typeof references)[number];

/** Trims the oldest entries of a stream and returns their number. The caller must then call `Stream.save`. */
export function trimStream(stream: Stream, trim: Trim): number {
  const { metadata } = stream;
  const { length } = metadata;
  if (trim.by === "nothing" || length === 0 || (trim.by === "length" && length <= trim.length)) return 0;
  const first = stream.rowsBefore(blocksPart);
  findWhole(stream, trim, first);
  removeWhole(stream, first);
  if (!trim.isApproximate && metadata.length > 0) trimBlock(stream, trim);
  return length - metadata.length;
}

/**
 * Removes whole leading blocks that `trim` allows and whose IDs are all less than `end`. Returns the number
 * of entries removed.
 */
export function trimBlocksBefore(stream: Stream, trim: Trim, end: StreamId): number {
  const first = stream.rowsBefore(blocksPart);
  findBlocksBefore(stream, trim, end, first);
  removeWhole(stream, first);
  return whole.entries;
}

/**
 * Returns the number of entries that `trimBlocksBefore` would remove. Unless that is all of them, sets `rest` to
 * the first ID of the first block that would stay.
 */
export function countEntriesBefore(stream: Stream, trim: Trim, end: StreamId, rest: StreamId): number {
  findBlocksBefore(stream, trim, end, stream.rowsBefore(blocksPart));
  rest.assign(block.firstId);
  return whole.entries;
}

function findBlocksBefore(stream: Stream, trim: Trim, end: StreamId, first: number): void {
  whole.blocks = 0;
  whole.entries = 0;
  takeFromFront(stream, first, (entries) => {
    if (trim.limit > 0 && whole.entries + entries > trim.limit) return false;
    block.last();
    return block.id.compare(end) < 0 && canRemoveBlock(stream, trim);
  });
}

function removeWhole(stream: Stream, first: number): void {
  if (whole.blocks === 0) return;
  stream.touch();
  stream.tree.removeRange(first, whole.blocks);
  stream.metadata.length -= whole.entries;
}

/** The number of leading blocks selected for removal, and the number of entries in them. */
const whole = { blocks: 0, entries: 0 };

function findWhole(stream: Stream, trim: Trim, first: number): void {
  whole.blocks = 0;
  whole.entries = 0;
  if (trim.limit > 0) {
    takeFromFront(
      stream,
      first,
      (entries) => whole.entries + entries <= trim.limit && canRemoveBlock(stream, trim),
    );
    return;
  }
  if (trim.by === "id") {
    const end = firstToStay(stream, trim.id);
    takeUpTo(stream, first, end);
    return;
  }
  const { length } = stream.metadata;
  if (trim.length > length / 2)
    takeFromFront(stream, first, (entries) => length - whole.entries - entries >= trim.length);
  else leaveAtEnd(stream, first, trim.length);
}

/** Whether the current block may be removed as a whole. */
function canRemoveBlock({ metadata }: Stream, { by, length, id }: Trim): boolean {
  if (by === "length") return metadata.length - whole.entries - block.count >= length;
  block.last();
  return block.id.compare(id) < 0;
}

/**
 * Selects blocks from the front while `accepts`, which receives a block's number of entries, returns true.
 */
function takeFromFront(stream: Stream, first: number, accepts: (entries: number) => boolean): void {
  const { tree } = stream;
  tree.seekRank(first);
  for (; tree.settle(); tree.leaf.forward()) {
    block.open(tree.leaf);
    if (!accepts(block.count)) return;
    whole.blocks++;
    whole.entries += block.count;
  }
}

/**
 * Selects all blocks for removal except the last ones that hold at least `entries` entries. Used when
 * trimming keeps only a small part of the stream.
 */
function leaveAtEnd(stream: Stream, first: number, entries: number): void {
  const { tree, metadata } = stream;
  let left = 0;
  let blocks = 0;
  tree.seekRank(tree.count);
  for (; left < entries && tree.back(); blocks++) {
    block.open(tree.leaf);
    left += block.count;
  }
  whole.blocks = tree.count - first - blocks;
  whole.entries = metadata.length - left;
}

/** Returns the rank of the first block with an ID of at least `id`, including IDs of deleted entries. */
function firstToStay(stream: Stream, id: StreamId): number {
  if (!stream.seekBlock(id)) return 0;
  block.open(stream.tree.leaf);
  block.last();
  return stream.tree.rank + (block.id.compare(id) < 0 ? 1 : 0);
}

/** Selects the blocks before rank `end` for removal. Counts entries on whichever side has fewer blocks. */
function takeUpTo(stream: Stream, first: number, end: number): void {
  const { tree, metadata } = stream;
  if (end <= first) return;
  const isShort = end - first <= tree.count - end;
  tree.seekRank(isShort ? first : end);
  let entries = 0;
  for (let left = isShort ? end - first : tree.count - end; left > 0; left--, tree.leaf.forward()) {
    tree.settle();
    block.open(tree.leaf);
    entries += block.count;
  }
  whole.blocks = end - first;
  whole.entries = isShort ? entries : metadata.length - entries;
}

/** Marks entries at the beginning of the first block as deleted. */
function trimBlock(stream: Stream, { by, length, id }: Trim): void {
  const { metadata, tree } = stream;
  stream.firstBlock();
  block.open(tree.leaf);
  const offsets: number[] = [];
  const maxCount = by === "length" ? metadata.length - length : block.count;
  block.first();
  do {
    if (offsets.length >= maxCount || (by === "id" && block.id.compare(id) >= 0)) break;
    if (!block.isDeleted) offsets.push(block.at - block.from);
  } while (block.next());
  if (offsets.length === 0) return;
  stream.touch();
  metadata.length -= offsets.length;
  // Remove the block if no live entry remains, which can happen if its last entries were deleted earlier.
  if (offsets.length === block.count) tree.remove();
  else {
    tree.edit();
    for (const at of offsets) markDeleted(tree.leaf, at);
  }
}

const block: Block = new Block();
