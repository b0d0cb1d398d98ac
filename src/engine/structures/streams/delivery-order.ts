import type { StreamId } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { deliveryOrderPart, IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * Adds a pending entry to the delivery order of its group, after all entries with the same time, and returns
 * its sequence number.
 *
 * The delivery order is an index of the pending entries, from the longest idle to the most recently delivered.
 * Released entries come first. A stream gets the index with its first XNACK or XREADGROUP CLAIM, so that other
 * streams do not pay for it. Each row has the entry ID as its value, and this big-endian key:
 *
 *     0  u32  internal number of the group
 *     4  f64  0 for a released entry, otherwise 1 plus the delivery time
 *    12  f64  sequence number among the entries with that time
 */
export function addToOrder(stream: Stream, group: number, deliveredAt: number, id: StreamId): number {
  const { tree } = stream;
  let sequence = 0;
  seekRow(stream, group, deliveredAt, Number.POSITIVE_INFINITY);
  if (tree.back() && stream.isAt(deliveryOrderPart)) {
    tree.leaf.readKey(tree.leaf.at, found);
    const hasSameTime = bytes.compare(found.bytes, found.from, found.from + sequenceAt, 0, sequenceAt) === 0;
    if (hasSameTime) sequence = found.view.getFloat64(found.from + sequenceAt) + 1;
  }
  stream.write(seekRow(stream, group, deliveredAt, sequence), value.of(id));
  return sequence;
}

export function removeFromOrder(stream: Stream, group: number, deliveredAt: number, sequence: number): void {
  if (seekRow(stream, group, deliveredAt, sequence)) stream.tree.remove();
}

/**
 * Returns the ranks [first, end) of a group's rows whose entries were delivered at or before `latest`. With
 * `releasedAt`, those are the released entries.
 */
export function ranksInOrder(stream: Stream, group: number, latest: number): [first: number, end: number] {
  if (!stream.facts.hasDeliveryOrder) return [0, 0];
  seekRow(stream, group, releasedAt, 0);
  const first = stream.tree.rank;
  seekRow(stream, group, latest, Number.POSITIVE_INFINITY);
  return [first, stream.tree.rank];
}

/** Reads the entry ID of the row with this rank. */
export function readIdInOrder({ tree }: Stream, rank: number, into: StreamId): StreamId {
  tree.seekRank(rank);
  tree.leaf.readValue(tree.leaf.at, found);
  return into.read(found.view, found.from);
}

/** Counts the pending entries of a group that XNACK has released. */
export function releasedOf(stream: Stream, group: number): number {
  const [first, end] = ranksInOrder(stream, group, releasedAt);
  return end - first;
}

/** The delivery time of a released entry, which makes it idle for longer than any minimum. */
export const releasedAt: number = Number.NEGATIVE_INFINITY;

function seekRow(stream: Stream, group: number, deliveredAt: number, sequence: number): boolean {
  // Non-negative doubles in big-endian byte order sort like their values.
  key.view.setUint32(0, group);
  key.view.setFloat64(4, deliveredAt === releasedAt ? 0 : 1 + Math.max(0, deliveredAt));
  key.view.setFloat64(sequenceAt, sequence);
  return stream.seek(deliveryOrderPart, key);
}

const sequenceAt = 12;
const bytes: Buffer = Buffer.alloc(sequenceAt + 8);
const key: Span = new Span().set(bytes, 0, bytes.length, viewOf(bytes));
const value: IdKey = new IdKey();
const found: Span = new Span();
