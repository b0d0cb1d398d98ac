import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { Span } from "../../storage/trees/item.ts";
import { Consumer } from "./consumer.ts";
import { removeOrder } from "./delivery-order.ts";
import { type Group, pendingOf } from "./group.ts";
import { Pending } from "./pending.ts";
import { groupsPart, IdKey } from "./rows.ts";
import type { Stream } from "./stream.ts";

/** Removes a group with its consumers and pending entries. Returns the number of consumers. */
export function removeGroup(stream: Stream, group: Group, name: Span): number {
  const consumers: number[] = [];
  stream.seek(-group.number);
  for (; stream.isAt(-group.number); stream.tree.leaf.forward()) {
    consumer.read(stream);
    consumers.push(consumer.number);
  }
  removeOrder(stream, group.number);
  for (const number of [...consumers, group.number, -group.number]) stream.removePart(number);
  if (stream.seek(groupsPart, name)) stream.tree.remove();
  return consumers.length;
}

/** Removes a consumer with its pending entries. Returns the number of those entries. */
export function removeConsumer(stream: Stream, group: Group, { number }: Consumer, name: Span): number {
  const count = pendingOf(stream, number);
  const ids = Buffer.allocUnsafe(count * streamIdBytes);
  stream.seek(number, leastId);
  for (let at = 0; at < ids.length; at += streamIdBytes, stream.tree.leaf.forward()) {
    stream.isAt(number);
    const { leaf } = stream.tree;
    leaf.readKey(leaf.at, key);
    key.bytes.copy(ids, at, key.from, key.to);
  }
  for (let at = 0; at < ids.length; at += streamIdBytes) {
    key.set(ids, at, at + streamIdBytes);
    if (!stream.metadata.hasDeliveryOrder) {
      if (stream.seek(group.number, key)) stream.tree.remove();
    } else if (pending.find(stream, group.number, id.read(key.view, at))) pending.remove(stream);
  }
  stream.removePart(number);
  if (stream.seek(-group.number, name)) stream.tree.remove();
  return count;
}

const consumer: Consumer = new Consumer();
const pending: Pending = new Pending();
const id: StreamId = new StreamId();
const key: Span = new Span();
/** A key that sorts after a consumer's name row and before all its pending entries. */
const leastId: IdKey = new IdKey().of(new StreamId());
