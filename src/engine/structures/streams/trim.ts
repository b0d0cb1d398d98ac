import { StreamId } from "../../../base/stream-id.ts";
import { Block } from "./block.ts";
import { markDeleted } from "./entries.ts";
import { blocksPart } from "./rows.ts";
import type { Stream } from "./stream.ts";

/** What XTRIM, and XADD with a bound, leave of a stream. */
export class Trim {
  /** Whether the number of entries counts, their ids, or nothing is trimmed. */
  by: "length" | "id" | "nothing" = "nothing";
  /** Entries that stay. */
  length = 0;
  /** Entries with this id or a later one stay. */
  readonly id: StreamId = new StreamId();
  /** Only whole blocks go, so that a few entries more may stay. */
  isRough = false;
  /** The most entries that go, 0: any number. Only for `isRough`. */
  limit = 0;
  references: References = "keepref";
}

/** When an entry goes, groups keep it as pending, or forget it; or it goes only when all groups have acknowledged it. */
export const references = ["keepref", "delref", "acked"] as const;
export type References = (typeof references)[number];

/** Removes the first entries of a stream. Returns how many. Then the caller has to call `keep`. */
export function trimStream(stream: Stream, trim: Trim): number {
  const { facts } = stream;
  const { length } = facts;
  if (trim.by === "nothing" || length === 0 || (trim.by === "length" && length <= trim.length)) return 0;
  const first = stream.rowsBefore(blocksPart);
  findWhole(stream, trim, first);
  removeWhole(stream, first);
  if (!trim.isRough && facts.length > 0) trimBlock(stream, trim);
  return length - facts.length;
}

/** Removes the first blocks that may go as a whole, and have only entries in front of `end`. Returns how many entries they had. */
export function trimBlocksBefore(stream: Stream, trim: Trim, end: StreamId): number {
  const first = stream.rowsBefore(blocksPart);
  whole.blocks = 0;
  whole.entries = 0;
  takeFromFront(stream, first, (entries) => {
    if (trim.limit > 0 && whole.entries + entries > trim.limit) return false;
    block.last();
    return block.id.compare(end) < 0 && mayGo(stream, trim);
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

/** The first blocks that go as a whole, and their entries. */
const whole = { blocks: 0, entries: 0 };

function findWhole(stream: Stream, trim: Trim, first: number): void {
  whole.blocks = 0;
  whole.entries = 0;
  if (trim.limit > 0) {
    takeFromFront(stream, first, (entries) => whole.entries + entries <= trim.limit && mayGo(stream, trim));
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

/** Whether the present block may go as a whole. */
function mayGo({ facts }: Stream, { by, length, id }: Trim): boolean {
  if (by === "length") return facts.length - whole.entries - block.count >= length;
  block.last();
  return block.id.compare(id) < 0;
}

/** Takes blocks from the front as long as `goes` says so, which is told how many entries the block has. */
function takeFromFront(stream: Stream, first: number, goes: (entries: number) => boolean): void {
  const { tree } = stream;
  tree.seekRank(first);
  for (; tree.settle(); tree.leaf.forward()) {
    block.open(tree.leaf);
    if (!goes(block.count)) return;
    whole.blocks++;
    whole.entries += block.count;
  }
}

/** Takes all blocks but the last ones, which are needed for so many entries: for streams that are cut to a small part of them. */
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

/** Takes the blocks in front of a place. Counts the entries on its shorter side. */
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
  const places: number[] = [];
  const most = by === "length" ? facts.length - length : block.count;
  block.first();
  do {
    if (places.length >= most || (by === "id" && block.id.compare(id) >= 0)) break;
    if (!block.isDeleted) places.push(block.at - block.from);
  } while (block.next());
  if (places.length === 0) return;
  stream.touch();
  facts.length -= places.length;
  // The last entries of the block may have been deleted before.
  if (places.length === block.count) tree.remove();
  else {
    tree.edit();
    for (const at of places) markDeleted(tree.leaf, at);
  }
}

const block: Block = new Block();
