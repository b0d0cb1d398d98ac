import { toInt64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import type { Execution } from "../../executor/execution.ts";
import type { HeldCommand } from "../../state/waiters/held-replies.ts";
import type { ReplyCursor } from "../../state/waiters/reply-cursor.ts";
import { groupAt } from "../../state/waiters/waiter.ts";
import { createdOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readArgument } from "../shared/arguments.ts";
import { findKey } from "../shared/lookup.ts";
import { readReadOptions } from "./read-options.ts";
import { addUndelivered } from "./undelivered.ts";

/** An entry in the reply to XREADGROUP. */
interface Delivery {
  readonly id: StreamId;
  readonly isClaimed: boolean;
  /** The entry's delivery count before the command. */
  readonly deliveries: number;
}

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const groupName = new Span();
const consumerName = new Span();
const positionBytes = 28;

/** `Blocking.checkpoint` of XREADGROUP: for each stream, the group's number (u32), last ID and entries read (i64). */
export function groupPositions(x: Execution, keys: readonly number[]): Buffer {
  const positions = Buffer.alloc(keys.length * positionBytes);
  const view = viewOf(positions);
  for (const [i, key] of keys.entries()) {
    if (!openGroup(x, key)) continue;
    const at = i * positionBytes;
    view.setUint32(at, group.number, true);
    group.lastId.write(view, at + 4);
    view.setBigInt64(at + 20, BigInt(group.entriesRead), true);
  }
  return positions;
}

/** `Blocking.undo` of XREADGROUP. It skips entries that were deleted, acknowledged or delivered again meanwhile. */
export function undoDelivery(x: Execution, { keys, revision, reply, checkpoint }: HeldCommand): boolean {
  const { isAcknowledged } = readReadOptions(x)!;
  let isUndone = false;
  reply.number();
  for (const [i, key] of keys.entries()) {
    const all = readDeliveries(reply);
    const position = viewOf(checkpoint.subarray(i * positionBytes));
    if (!openGroup(x, key) || group.number !== position.getUint32(0, true)) continue;
    if (createdOf(x.keyspace.arena, findKey(x, key)) > revision) continue;
    const hasConsumer = consumer.find(stream, group.number, readArgument(x, groupAt + 1, consumerName));
    // NOACK adds no pending entries, and XGROUP DELCONSUMER removes them.
    const unchanged = all.filter(({ id, isClaimed, deliveries }) =>
      pending.find(stream, group.number, id)
        ? hasConsumer && pending.consumer === consumer.number && pending.deliveries === deliveries + 1
        : !isClaimed && (isAcknowledged || !hasConsumer),
    );
    if (!unchanged.some(({ id }) => walk.find(stream, id))) continue;
    stream.touch();
    if (unchanged.length === all.length) rewind(position, all.at(-1)!.id);
    for (const delivery of unchanged) returnEntry(x, delivery);
    stream.save();
    stream.wakeWaiters();
    isUndone = true;
  }
  return isUndone;
}

function openGroup(x: Execution, key: number): boolean {
  return stream.open(x, key) && group.find(stream, readArgument(x, groupAt, groupName));
}

/** Reads the name and the entries of the next stream in a reply. */
function readDeliveries(reply: ReplyCursor): Delivery[] {
  reply.skip(1);
  return Array.from({ length: reply.number() }, () => {
    const hasClaimFields = reply.number() > 2;
    const { bytes, from, to } = reply.bulk();
    const id = new StreamId();
    id.parse(bytes, from, to, 0);
    reply.skip(1);
    const [idleMs, deliveries] = hasClaimFields ? [reply.number(), reply.number()] : [0, 0];
    return { id, deliveries, isClaimed: idleMs > 0 || deliveries > 0 };
  });
}

/** Restores the group's earlier position, unless it has delivered entries after `lastId`. */
function rewind(position: DataView, lastId: StreamId): void {
  if (group.lastId.compare(lastId) !== 0 || new StreamId().read(position, 4).compare(lastId) >= 0) return;
  group.lastId.read(position, 4);
  group.entriesRead = toInt64(position.getBigInt64(20, true));
  group.write(stream, groupName);
}

/** Makes a new entry new again, and releases a claimed one as XNACK does. */
function returnEntry(x: Execution, { id, isClaimed, deliveries }: Delivery): void {
  const isPending = pending.find(stream, group.number, id);
  if (isClaimed) {
    pending.release();
    pending.deliveries = deliveries;
    pending.write(stream, consumer.number);
  } else if (id.compare(group.lastId) <= 0) addUndelivered(x, stream, group, id);
  else if (isPending) pending.remove(stream);
}
