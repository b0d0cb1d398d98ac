import { StreamId } from "../../../base/stream-id.ts";
import { Span } from "../../storage/trees/item.ts";
import { addBackfilled, seekBackfillRow } from "./delivery-order.ts";
import { Pending } from "./pending.ts";
import { IdKey, noKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/**
 * Whether all pending entries of a group are in its delivery order, the index of pending entries by delivery
 * time (delivery-order.ts).
 */
export function isBackfilled(stream: Stream, group: number): boolean {
  return seekBackfillRow(stream, group) && readPosition(stream).length === 0;
}

/**
 * Enables the stream's delivery order if necessary, and adds to it the entries of a group that were pending
 * before then, in the order of their IDs. Examines up to `most` entries and returns their number. The next
 * call continues from the ID in the group's backfill row, which is empty once all are added. Call
 * `Stream.touch` before and `Stream.save` afterwards.
 */
export function backfill(stream: Stream, group: number, most: number): number {
  const { tree } = stream;
  stream.metadata.hasDeliveryOrder = true;
  id.fill(0);
  if (seekBackfillRow(stream, group)) {
    const { view, from } = readPosition(stream);
    id.read(view, from);
  }
  let count = 0;
  let hasMore = true;
  for (; hasMore && count < most; count++) {
    stream.seek(group, idKey.of(id));
    hasMore = stream.isAt(group);
    if (!hasMore) break;
    tree.leaf.readKey(tree.leaf.at, found);
    id.read(found.view, found.from);
    pending.read(stream);
    if (pending.needsBackfill) addBackfilled(stream, group, pending.deliveredAt, id);
    hasMore = id.forward();
  }
  stream.write(seekBackfillRow(stream, group), hasMore ? idKey.of(id) : noKey);
  return count;
}

function readPosition({ tree: { leaf } }: Stream): Span {
  leaf.readValue(leaf.at, found);
  return found;
}

const pending: Pending = new Pending();
const id: StreamId = new StreamId();
const idKey: IdKey = new IdKey();
const found: Span = new Span();
