import { Item, type Shape, type Span } from "./item.ts";
import { scoreOf, setScore } from "./scores.ts";
import type { Tree } from "./tree.ts";

/**
 * The shape of trees that are ordered by deadline (../keys/deadline.ts). Absolute deadlines are negative, so
 * the latest comes first. Relative ones are positive, so the earliest comes first. The earliest of both kinds
 * are therefore adjacent:
 *
 *     −1735689600000   −1700000000000  │  1700000000500   1700000060000
 *                            earliest  0  earliest
 */
export const deadlineShape: Shape = { prefixBytes: 8, isValued: false };

/** Sets `item` to the entry for this deadline and key. */
export function setDeadline(item: Item, deadline: number, key: Span): void {
  setScore(item, deadline);
  item.key.assign(key);
}

/** Seeks the earliest relative deadline and returns it, or 0 if there is none. */
export function seekRelative(tree: Tree): number {
  seekDeadline(tree, 0);
  return tree.settle() ? deadlineIn(tree) : 0;
}

/** Seeks the earliest absolute deadline and returns it, or 0 if there is none. */
export function seekAbsolute(tree: Tree): number {
  if (tree.root === 0) return 0;
  seekDeadline(tree, 0);
  return tree.back() ? deadlineIn(tree) : 0;
}

/** Counts the deadlines that have passed at the cluster time `timeMs`, which must be an integer. */
export function countPassed(tree: Tree, timeMs: number, wallAheadMs: number): number {
  if (tree.root === 0) return 0;
  return seekDeadline(tree, timeMs + 1) - rankOfFirstPassed(tree, timeMs, wallAheadMs);
}

/** Returns the rank at which the entries that `countPassed` counts begin. The tree must not be empty. */
export function rankOfFirstPassed(tree: Tree, timeMs: number, wallAheadMs: number): number {
  return seekDeadline(tree, -timeMs - wallAheadMs);
}

/** Seeks the first entry with this deadline or a greater one, and returns its rank. */
function seekDeadline(tree: Tree, deadline: number): number {
  setScore(probe, deadline);
  tree.seek(probe);
  return tree.rank;
}

function deadlineIn({ leaf: { view, at } }: Tree): number {
  return scoreOf(view.getInt32(at, true), view.getInt32(at + 4, true));
}

/** An entry with an empty key, which comes before all others with its deadline. */
const probe: Item = new Item();
