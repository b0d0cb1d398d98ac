import { Item, type Shape, type Span } from "./item.ts";
import { scoreOf, setScore } from "./scores.ts";
import type { Tree } from "./tree.ts";

/**
 * Trees in the order of deadlines (../keys/deadline.ts). Points of the calendar are numbers below zero there, so that the latest
 * comes first. Spans to live are above zero, and the earliest comes first. So the earliest of both kinds stand side by side:
 *
 *     −1735689600000   −1700000000000  │  1700000000500   1700000060000
 *                            earliest  0  earliest
 */
export const deadlineShape: Shape = { prefixBytes: 8, isValued: false };

/** Sets an item to an entry of such a tree. */
export function setDeadline(item: Item, deadline: number, key: Span): void {
  setScore(item, deadline);
  item.key.assign(key);
}

/** Goes to the earliest span to live, and returns it; 0: there is none. */
export function seekSpan(tree: Tree): number {
  goTo(tree, 0);
  return tree.settle() ? deadlineIn(tree) : 0;
}

/** Goes to the earliest point of the calendar, and returns it; 0: there is none. */
export function seekPoint(tree: Tree): number {
  if (tree.root === 0) return 0;
  goTo(tree, 0);
  return tree.back() ? deadlineIn(tree) : 0;
}

/** Counts the deadlines that have passed at a cluster time, which is a whole number of ms. */
export function countPassed(tree: Tree, timeMs: number, wallAheadMs: number): number {
  if (tree.root === 0) return 0;
  return goTo(tree, timeMs + 1) - goTo(tree, -timeMs - wallAheadMs);
}

/** Goes to the first entry with this deadline or one behind it. Returns how many are before. */
function goTo(tree: Tree, deadline: number): number {
  setScore(probe, deadline);
  tree.seek(probe);
  return tree.rank;
}

function deadlineIn({ leaf: { view, at } }: Tree): number {
  return scoreOf(view.getInt32(at, true), view.getInt32(at + 4, true));
}

/** An entry with an empty key, which comes before all others with its deadline. */
const probe: Item = new Item();
