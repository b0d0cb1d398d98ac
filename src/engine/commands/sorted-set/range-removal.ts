import { limits } from "../../../base/limits.ts";
import { stepsOfChanges, stepsPerHashedByte } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import type { List } from "../../structures/collections/list.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";

/**
 * Removes `count` members of a sorted set, starting at `rank`. Removing all members deletes the key
 * immediately, so the caller must not yield afterwards.
 */
export function* removeMembers(x: Execution, zset: SortedSet, rank: number, count: number): Steps {
  if (count > 0 && count === zset.count) {
    zset.elements.empty();
    return;
  }
  const { elements } = zset;
  for (let left = count; left > 0; ) {
    if (left < count) yield;
    const batchCount = Math.max(
      1,
      elements.countWithin(rank, Math.min(left, limits.elementsPerSlice), bytesPerSlice),
    );
    const { bytes } = elements;
    zset.removeRange(rank, batchCount);
    // Removing a member also hashes it, to find it in the member index.
    x.work += stepsOfChanges(batchCount) + (bytes - elements.bytes) * stepsPerHashedByte;
    left -= batchCount;
  }
}

/** The maximum bytes of members removed per time slice. Hashing them takes about half a millisecond. */
const bytesPerSlice = 262_144;

/**
 * Removes `count` elements of a list, starting at index `rank`. This is the list version of `removeMembers`.
 */
export function* removeElements(list: List, rank: number, count: number): Steps {
  const batchSize = count === list.count ? count : limits.elementsPerSlice;
  for (let left = count; left > 0; left -= batchSize) {
    if (left < count) yield;
    list.remove(rank, Math.min(left, batchSize));
  }
}
