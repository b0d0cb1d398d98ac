import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerChange, stepsPerPendingEntry } from "../../costs.ts";
import { isBatchFull } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { type Group, pendingOf } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { removeConsumer } from "../../structures/streams/removal.ts";
import { IdKey } from "../../structures/streams/rows.ts";
import type { Stream } from "../../structures/streams/stream.ts";
import type { ReadOptions } from "./read-options.ts";
import { replyEntry } from "./reply.ts";

/**
 * The consumer that owns the entries whose delivery was undone after their group had delivered later ones. XREADGROUP
 * delivers them as new entries. As ordinary pending entries, they survive DUMP and can also be claimed.
 */
export const undeliveredName: Buffer = Buffer.from("kvorum:undelivered");

const name = new Span().set(undeliveredName, 0, undeliveredName.length);
const owner = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const id = new StreamId();
const idKey = new IdKey();

/** Makes an entry at or before the group's last delivered ID count as new. The stream must be touched. */
export function addUndelivered(x: Execution, stream: Stream, group: Group, entry: StreamId): void {
  stream.metadata.mayHaveUndelivered = true;
  if (!findOwner(stream, group)) owner.add(stream, group.number, name, x.now);
  const before = pending.find(stream, group.number, entry) ? pending.consumer : 0;
  pending.consumer = owner.number;
  pending.deliveredAt = x.now;
  pending.deliveries = 0;
  pending.write(stream, before);
}

/** Counts a group's undelivered entries that are still in the stream, up to `most`. */
export function countUndelivered(x: Execution, stream: Stream, group: Group, most: number): number {
  if (!findOwner(stream, group)) return 0;
  let count = 0;
  for (id.fill(0); count < most && next(x, stream);) if (walk.find(stream, id)) count++;
  return count;
}

/** Delivers up to `most` undelivered entries to a consumer, and returns their number. The stream must be touched. */
export function deliverUndelivered(
  x: Execution,
  stream: Stream,
  group: Group,
  consumer: Consumer,
  most: number,
  { isAcknowledged, minIdle }: Readonly<ReadOptions>,
): number {
  if (!findOwner(stream, group)) return 0;
  const extra = minIdle < 0 ? 0 : 2;
  let count = 0;
  for (id.fill(0); count < most && (count === 0 || !isBatchFull(x, x.out.bulkBytes)) && next(x, stream);) {
    const exists = walk.find(stream, id);
    if (exists) {
      count++;
      x.work += replyEntry(x.out, walk.block, extra) + stepsPerPendingEntry;
      for (let i = 0; i < extra; i++) x.out.integer(0);
    }
    pending.find(stream, group.number, id);
    if (!exists || isAcknowledged) {
      pending.remove(stream);
      continue;
    }
    pending.consumer = consumer.number;
    pending.deliveredAt = x.now;
    pending.deliveries = 1;
    pending.write(stream, owner.number);
    consumer.activeAt = x.now;
  }
  if (owner.number !== consumer.number && pendingOf(stream, owner.number) === 0)
    dropUndelivered(x, stream, group);
  return count;
}

/** Forgets a group's undelivered entries. The stream must be touched. */
export function dropUndelivered(x: Execution, stream: Stream, group: Group): void {
  if (findOwner(stream, group)) x.work += removeConsumer(stream, group, owner, name) * stepsPerChange;
}

function findOwner(stream: Stream, group: Group): boolean {
  return stream.metadata.mayHaveUndelivered && owner.find(stream, group.number, name);
}

/** Advances `id` to the next entry of `owner`. Returns false if there is none. */
function next(x: Execution, stream: Stream): boolean {
  if (!id.forward()) return false;
  stream.seek(owner.number, idKey.of(id));
  if (!stream.isAt(owner.number)) return false;
  stream.readRowId(id);
  x.work += stepsPerChange;
  return true;
}
