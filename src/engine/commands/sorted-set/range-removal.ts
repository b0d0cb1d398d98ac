import { limits } from "../../../base/limits.ts";
import {
  stepsOfChanges,
  stepsPerBuiltElement,
  stepsPerChange,
  stepsPerElement,
  stepsPerHashedByte,
} from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { Budget, type Steps } from "../../executor/long/budget.ts";
import { kinds, secondShapes } from "../../storage/trees/head.ts";
import { Item, type Span } from "../../storage/trees/item.ts";
import type { Pack } from "../../storage/trees/pack.ts";
import { compareScores } from "../../storage/trees/scores.ts";
import { TreeBuilder } from "../../storage/trees/tree-builder.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import type { List } from "../../structures/collections/list.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";
import { shouldRebuild } from "../shared/merge-arguments.ts";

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
  if (shouldRebuild(x, elements, count)) {
    const budget = new Budget(x);
    elements.replaceMembers(yield* indexOutside(elements, rank, count, budget));
    for (let left = count; left > 0;) {
      const { bytes } = elements;
      elements.seekRank(rank);
      // This removes up to one leaf, whose size differs between members.
      const removed = elements.remove(left);
      const steps = x.state.rules.layoutIndependentSteps ? removed * stepsPerElement : stepsPerChange;
      left -= removed;
      if (budget.spend(steps + bytes - elements.bytes)) yield;
    }
    return;
  }
  for (let left = count; left > 0;) {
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

/**
 * Builds the member index of a large sorted set without the `count` members from `rank` on. One pass over the
 * old index is much faster than a search for each of them.
 */
function* indexOutside(elements: Elements, rank: number, count: number, budget: Budget): Steps<TreeBuilder> {
  const [first, last] = [itemAt(elements, rank), itemAt(elements, rank + count - 1)];
  const { members, keyspace } = elements;
  const index = new TreeBuilder(keyspace.nodes, secondShapes[kinds.zset]!);
  const entry = new Item();
  for (members.seekRank(0); members.settle(); members.leaf.forward()) {
    const { leaf } = members;
    leaf.readItem(leaf.at, entry);
    const isKept = compareEntry(leaf, entry.value, first) < 0 || compareEntry(leaf, entry.value, last) > 0;
    if (isKept) index.add(entry);
    const steps = 2 * stepsPerElement + entry.key.length + (isKept ? stepsPerBuiltElement : 0);
    if (budget.spend(steps)) yield;
  }
  return index;
}

/** Returns the element at `rank`. It refers to the stored bytes. */
function itemAt(elements: Elements, rank: number): Item {
  const item = new Item();
  elements.seekRank(rank);
  elements.pack.readItem(elements.pack.at, item);
  return item;
}

/**
 * Compares the current entry of a member index with an element, by score and then by member. The second
 * parameter is the entry's value, which holds its score.
 */
function compareEntry(leaf: Pack, { view, from }: Span, { high, low, key }: Item): number {
  const order = compareScores(view.getInt32(from, true), view.getInt32(from + 4, true), high, low);
  return order !== 0 ? order : leaf.compareKey(leaf.at, key);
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
