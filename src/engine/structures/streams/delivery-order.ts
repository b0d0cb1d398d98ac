import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { deliveryOrderPart, noKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * Adds a pending entry to the delivery order of its group, after all entries with the same time, and returns
 * its sequence number.
 *
 * The delivery order is an index of the pending entries, from the longest idle to the most recently
 * delivered. Entries that XNACK has released come first. A stream starts the index with its first XNACK or
 * XREADGROUP CLAIM, so that other streams do not pay for it. Entries that were already pending then are added
 * by backfill.ts. Each row has no value, and this big-endian key:
 *
 *     0  u32  internal number of the group
 *     4  f64  0 for a released entry, otherwise 1 plus the delivery time
 *    12  f64  sequence number among the entries with that time, from 1; or `backfilled`
 *    20  …    entry ID, 16 bytes
 */
export function addToOrder(stream: Stream, group: number, deliveredAt: number, id: StreamId): number {
  const { tree } = stream;
  let sequence = 1;
  seekRow(stream, group, deliveredAt, Number.POSITIVE_INFINITY);
  if (tree.back() && stream.isAt(deliveryOrderPart)) {
    tree.leaf.readKey(tree.leaf.at, found);
    const hasSameTime =
      found.length === key.length &&
      bytes.compare(found.bytes, found.from, found.from + sequenceAt, 0, sequenceAt) === 0;
    if (hasSameTime) sequence = found.view.getFloat64(found.from + sequenceAt) + 1;
  }
  stream.write(seekRow(stream, group, deliveredAt, sequence, id), noKey);
  return sequence;
}

/** Adds a pending entry that has not changed since the stream started its delivery order. */
export function addBackfilled(stream: Stream, group: number, deliveredAt: number, id: StreamId): void {
  stream.write(seekRow(stream, group, deliveredAt, backfilled, id), noKey);
}

/** Removes a pending entry from the delivery order. Does nothing if the backfill has not reached it yet. */
export function removeFromOrder(
  stream: Stream,
  group: number,
  deliveredAt: number,
  sequence: number,
  id: StreamId,
): void {
  if (seekRow(stream, group, deliveredAt, sequence, id)) stream.tree.remove();
}

/** Removes the delivery order of a group, and the position of its backfill. */
export function removeOrder(stream: Stream, group: number): void {
  if (!stream.metadata.hasDeliveryOrder) return;
  const [first, end] = ranksInOrder(stream, group, Number.POSITIVE_INFINITY);
  stream.tree.removeRange(first, end - first);
  if (seekBackfillRow(stream, group)) stream.tree.remove();
}

/**
 * Returns the ranks [first, end) of a group's rows whose entries were delivered at or before `latest`. If
 * `latest` is `releasedAt`, those are the entries that XNACK has released.
 */
export function ranksInOrder(stream: Stream, group: number, latest: number): [first: number, end: number] {
  if (!stream.metadata.hasDeliveryOrder) return [0, 0];
  seekRow(stream, group, releasedAt, backfilled);
  const first = stream.tree.rank;
  seekRow(stream, group, latest, Number.POSITIVE_INFINITY);
  return [first, stream.tree.rank];
}

/** Reads the entry ID of the row with this rank. */
export function readIdInOrder({ tree }: Stream, rank: number, into: StreamId): StreamId {
  tree.seekRank(rank);
  tree.leaf.readKey(tree.leaf.at, found);
  return into.read(found.view, found.from + idAt);
}

/** Counts the pending entries of a group that XNACK has released. */
export function releasedOf(stream: Stream, group: number): number {
  const [first, end] = ranksInOrder(stream, group, releasedAt);
  return end - first;
}

/** Finds the row with the position of a group's backfill. Its key is the group's number alone. */
export function seekBackfillRow(stream: Stream, group: number): boolean {
  key.view.setUint32(0, group);
  return stream.seek(deliveryOrderPart, groupKey);
}

/** The delivery time of a released entry, which makes it idle for longer than any minimum. */
export const releasedAt: number = Number.NEGATIVE_INFINITY;
/**
 * The sequence number of the entries that were already pending when the delivery order was started. Their IDs
 * break ties.
 */
export const backfilled = 0;

function seekRow(
  stream: Stream,
  group: number,
  deliveredAt: number,
  sequence: number,
  id: StreamId = zeroId,
): boolean {
  // Non-negative doubles in big-endian byte order sort like their values.
  key.view.setUint32(0, group);
  key.view.setFloat64(timeAt, deliveredAt === releasedAt ? 0 : 1 + Math.max(0, deliveredAt));
  key.view.setFloat64(sequenceAt, sequence);
  id.write(key.view, idAt);
  return stream.seek(deliveryOrderPart, key);
}

const timeAt = 4;
const sequenceAt = 12;
const idAt = 20;
const bytes: Buffer = Buffer.alloc(idAt + streamIdBytes);
const key: Span = new Span().set(bytes, 0, bytes.length, viewOf(bytes));
const groupKey: Span = new Span().set(bytes, 0, timeAt, key.view);
const zeroId: StreamId = new StreamId();
const found: Span = new Span();
