import { limits } from "../../../src/base/limits.ts";
import type { Clock } from "../../../src/platform/clock.ts";
import { WriteQueue } from "../../../src/replica/write/write-queue.ts";

/** A write queue that belongs to no member. */
export function newWriteQueue(clock: Clock): WriteQueue {
  return new WriteQueue({
    clock,
    bytesMax: limits.proposalBytesMax,
    holdTimeout: () => undefined,
    onAdded() {},
  });
}
