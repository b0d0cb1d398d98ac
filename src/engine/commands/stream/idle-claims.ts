import { addInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerBackfilledEntry, stepsPerChange, stepsPerOrderedDelivery } from "../../costs.ts";
import { isBatchFull } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { backfill, isBackfilled } from "../../structures/streams/backfill.ts";
import type { Consumer } from "../../structures/streams/consumer.ts";
import { ranksInOrder, readIdInOrder } from "../../structures/streams/delivery-order.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Pending } from "../../structures/streams/pending.ts";
import type { Stream } from "../../structures/streams/stream.ts";
import { replyInteger } from "../shared/reply.ts";
import { replyEntry } from "./reply.ts";

const pending = new Pending();
const walk = new EntryWalk();
const id = new StreamId();

/**
 * Returns the earliest cluster time at which XREADGROUP CLAIM finds an entry that has been idle for `minIdle`
 * ms; Infinity if the group has no pending entry. As in Redis, deleted entries stay pending and are ignored.
 * While the group's delivery order (its index of pending entries by delivery time) is incomplete, the result is
 * at most the next millisecond, so that a blocked command is retried and continues to build it.
 */
export function claimableAt(x: Execution, stream: Stream, group: number, minIdle: number): number {
  const retryAt = completeOrder(x, stream, group) ? Number.POSITIVE_INFINITY : x.now + 1;
  const [first, end] = ranksInOrder(stream, group, Number.POSITIVE_INFINITY);
  for (let rank = first; rank < end && !isOutOfWork(x); rank++)
    if (loadPending(x, stream, group, rank)) return Math.min(x.now - idleOf(x) + minIdle, retryAt);
  return retryAt;
}

/**
 * Adds the group's older pending entries to its delivery order, and returns whether that is complete. It uses
 * at most half of the command's work limit, so that the command and its transaction can finish and keep the
 * progress.
 */
function completeOrder(x: Execution, stream: Stream, group: number): boolean {
  if (isBackfilled(stream, group)) return true;
  const steps = Math.min(limits.atOnceWorkMax, x.workLeft) / 2 - x.work;
  stream.touch();
  x.work += backfill(stream, group, Math.max(1, steps / stepsPerBackfilledEntry)) * stepsPerBackfilledEntry;
  // Waking blocked commands would make them continue the backfill within the same log entry.
  stream.save(false);
  return isBackfilled(stream, group);
}

/**
 * Transfers up to `most` entries that have been idle for `minIdle` ms to a consumer, the longest idle first.
 * Writes each with its idle time and previous delivery count, and returns their number.
 */
export function claimIdle(
  x: Execution,
  stream: Stream,
  group: number,
  consumer: Consumer,
  minIdle: number,
  most: number,
): number {
  let [rank, end] = ranksInOrder(stream, group, x.now);
  let count = 0;
  while (rank < end && count < most && !(count === 0 ? isOutOfWork(x) : isBatchFull(x, x.out.bulkBytes))) {
    if (!loadPending(x, stream, group, rank)) {
      rank++;
      continue;
    }
    const idle = idleOf(x);
    if (idle < minIdle) break;
    const { consumer: before, deliveries } = pending;
    pending.consumer = consumer.number;
    pending.deliveredAt = x.now;
    pending.deliveries = addInt64(deliveries, 1) ?? deliveries;
    // This moves the entry's row to the end of the range, so the next entry gets its rank.
    pending.write(stream, before);
    end--;
    walk.find(stream, id);
    const size = replyEntry(x.out, walk.block, 2);
    x.out.integer(idle);
    replyInteger(x, deliveries);
    count++;
    x.work += size + stepsPerOrderedDelivery;
    consumer.activeAt = x.now;
  }
  return count;
}

/** Loads the pending entry at a rank of the delivery order. Returns false if its stream entry was deleted. */
function loadPending(x: Execution, stream: Stream, group: number, rank: number): boolean {
  x.work += stepsPerChange;
  return walk.find(stream, readIdInOrder(stream, rank, id)) && pending.find(stream, group, id);
}

/** The idle time of the loaded entry. As in Redis, an entry released by XNACK has been idle since 1970. */
function idleOf({ now, state }: Execution): number {
  return pending.isReleased ? now + state.wallAheadMs : now - pending.deliveredAt;
}
