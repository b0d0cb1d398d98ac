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
  /** Entries with this id or a later one stay. */
  readonly id: StreamId = new StreamId();
  /** Whether only whole blocks are removed (`~`), so that a few more entries may stay. */
  isApproximate = false;
  /** The most entries to remove; 0 for no limit. Only with `isApproximate`. */
  limit = 0;
  references: References = "keepref";
}

/**
 * What removing an entry does to groups: KEEPREF leaves it pending, DELREF removes it from them, and ACKED
 * removes only entries that all groups have acknowledged.
 */
export const references = ["keepref", "delref", "acked"] as const;
export type References = (typeof references)[number];

/**
 * Removes the first entries of a stream and returns their number. The caller must then call `Stream.save`.
 */
export function trimStream(stream: Stream, trim: Trim): number {
  const { facts } = stream;
  const { length } = facts;
  if (trim.by === "nothing" || length === 0 || (trim.by === "length" && length <= trim.length)) return 0;
  const first = stream.rowsBefore(blocksPart);
  findWhole(stream, trim, first);
  removeWhole(stream, first);
  if (!trim.isApproximate && facts.length > 0) trimBlock(stream, trim);
  return length - facts.length;
}

/**
 * Removes the first blocks that may be removed whole and have only entries before `end`. Returns their number
 * of entries.
 */
export function trimBlocksBefore(stream: Stream, trim: Trim, end: StreamId): number {
  const first = stream.rowsBefore(blocksPart);
  whole.blocks = 0;
  whole.entries = 0;
  takeFromFront(stream, first, (entries) => {
    if (trim.limit > 0 && whole.entries + entries > trim.limit) return false;
    block.last();
    return block.id.compare(end) < 0 && canRemoveBlock(stream, trim);
  });
  removeWhole(stream, first);
  return whole.entries;
}

function removeWhole(stream: Stream, first: number): void {
  if (whole.blocks === 0) return;
  stream.touch();
  stream.tree.removeRange(first, whole.blocks);
  stream.facts.length -= whole.entries;
}

/** The first blocks that are selected for removal as a whole, and their number of entries. */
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
  const { length } = stream.facts;
  if (trim.length > length / 2)
    takeFromFront(stream, first, (entries) => length - whole.entries - entries >= trim.length);
  else leaveAtEnd(stream, first, trim.length);
}

/** Whether the current block may be removed as a whole. */
function canRemoveBlock({ facts }: Stream, { by, length, id }: Trim): boolean {
  if (by === "length") return facts.length - whole.entries - block.count >= length;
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
 * Selects all blocks except the last ones that hold `entries` entries. For trimming that keeps a small part
 * of the stream.
 */
function leaveAtEnd(stream: Stream, first: number, entries: number): void {
  const { tree, facts } = stream;
  let left = 0;
  let blocks = 0;
  tree.seekRank(tree.count);
  for (; left < entries && tree.back(); blocks++) {
    block.open(tree.leaf);
    left += block.count;
  }
  whole.blocks = tree.count - first - blocks;
  whole.entries = facts.length - left;
}

/** The number of rows before the first block that has an entry with this id or a later one, deleted ones counted. */
function firstToStay(stream: Stream, id: StreamId): number {
  if (!stream.seekBlock(id)) return 0;
  block.open(stream.tree.leaf);
  block.last();
  return stream.tree.rank + (block.id.compare(id) < 0 ? 1 : 0);
}

/** Selects the blocks before the rank `end`. Counts the entries on the shorter side. */
function takeUpTo(stream: Stream, first: number, end: number): void {
  const { tree, facts } = stream;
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
  whole.entries = isShort ? entries : facts.length - entries;
}

/** Marks entries at the beginning of the first block as deleted. */
function trimBlock(stream: Stream, { by, length, id }: Trim): void {
  const { facts, tree } = stream;
  stream.firstBlock();
  block.open(tree.leaf);
  const offsets: number[] = [];
  const most = by === "length" ? facts.length - length : block.count;
  block.first();
  do {
    if (offsets.length >= most || (by === "id" && block.id.compare(id) >= 0)) break;
    if (!block.isDeleted) offsets.push(block.at - block.from);
  } while (block.next());
  if (offsets.length === 0) return;
  stream.touch();
  facts.length -= offsets.length;
  // The last entries of the block may have been deleted before.
  if (offsets.length === block.count) tree.remove();
  else {
    tree.edit();
    for (const at of offsets) markDeleted(tree.leaf, at);
  }
}

const block: Block = new Block();
