import { stepsPerElement, stepsPerHashedByte, stepsPerLookup } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { countOf, isTree, itemBytesOf } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { HashMerge } from "../../structures/collections/hash-merge.ts";
import { HashWalk } from "../../structures/collections/hash-walk.ts";

/**
 * There are two ways to combine sets: look up the members of one set in the others, or merge all sets in hash
 * order (hash-merge.ts). This file estimates the cost of each, in lookups.
 */

/** The cost of merging sets of these sizes. */
export function workOfMerge(counts: readonly number[]): number {
  return Math.ceil(sumOf(counts) / mergedPerLookup);
}

/**
 * The cost of an intersection by the cheaper method: merging, or looking up the members of the smallest set
 * in the others.
 */
export function workOfIntersection(counts: readonly number[]): number {
  const smallest = counts.reduce((least, count) => Math.min(least, count), Number.POSITIVE_INFINITY);
  return Math.min(smallest * Math.max(1, counts.length - 1), workOfMerge(counts));
}

/**
 * The cost of a difference by the cheaper method: merging, or looking up the members of the first set in the
 * others.
 */
export function workOfDifference(counts: readonly number[]): number {
  return Math.min(counts[0]! * Math.max(1, counts.length - 1), workOfMerge(counts));
}

/** Returns the index of the set whose members an intersection looks up in the others, or -1 if it merges. */
export function walkedByIntersection(counts: readonly number[]): number {
  const smallest = counts.reduce((least, count) => Math.min(least, count), Number.POSITIVE_INFINITY);
  return isQuicker(smallest * Math.max(1, counts.length - 1), counts) ? counts.indexOf(smallest) : -1;
}

/** Like `walkedByIntersection`, for a difference. */
export function walkedByDifference(counts: readonly number[]): number {
  return isQuicker(counts[0]! * (counts.length - 1), counts) ? 0 : -1;
}

/**
 * Estimates the steps (units of CPU cost, see costs.ts) to read the sets in the records `handles`. `walked`
 * is the index of the set whose members are hashed and looked up in each of the others. It is -1 for a merge,
 * in which each member passes through a heap with one entry per set.
 */
export function stepsToCombine(
  { keyspace: { arena } }: Execution,
  handles: readonly number[],
  walked: number,
  { lookups, bytes }: { readonly lookups: number; readonly bytes: number },
): number {
  if (walked < 0)
    return (lookups * stepsPerLookup + bytes) * Math.max(1, Math.ceil(Math.log2(handles.length)));
  const handle = handles[walked]!;
  const hashedBytes = handle === 0 ? 0 : itemBytesOf(arena, handle) * (handles.length - 1);
  return lookups * stepsPerLookup + bytes + hashedBytes * stepsPerHashedByte;
}

/**
 * Estimates how many bytes an operation that costs `lookups` reads from the sets in the records `handles`.
 * The handle of a missing key is 0.
 */
export function bytesOfLookups(
  { keyspace: { arena } }: Execution,
  handles: readonly number[],
  lookups: number,
): number {
  let bytes = 0;
  for (const handle of handles)
    if (handle !== 0)
      bytes += itemBytesOf(arena, handle) * Math.min(1, (lookups * mergedPerLookup) / countOf(arena, handle));
  return bytes;
}

/**
 * Converts a cost in lookups to the element count that decides whether a job runs in time slices. A write
 * counts four times, since storing a result takes several times as long as computing it.
 */
export function elementsOfLookups({ command }: Execution, lookups: number): number {
  return command.isWrite ? 4 * lookups : lookups;
}

/** Returns the CPU cost, in the steps of costs.ts, of reading a member and looking it up in `sets` sets. */
export function stepsToLookUp({ length }: Span, sets: number): number {
  return sets * (stepsPerLookup + length * stepsPerHashedByte) + length;
}

/** Whether `lookups` lookups are cheaper than merging sets of these sizes. */
export function isQuicker(lookups: number, counts: readonly number[]): boolean {
  return sumOf(counts) <= fewMembers || lookups <= workOfMerge(counts);
}

export function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

/**
 * Visits each distinct member of several sets or sorted sets, in hash order. Stops and returns false if
 * `visit` returns false. `handleOf` returns the current record handle of a set by its index, or 0 if its key
 * is missing.
 */
export function* eachMerged(
  { keyspace }: Execution,
  sets: number,
  handleOf: (index: number) => number,
  budget: Budget,
  visit: (merge: HashMerge) => boolean,
): Steps<boolean> {
  const merge = new HashMerge();
  for (let i = 0; i < sets; i++) {
    const handle = handleOf(i);
    if (handle === 0) continue;
    const walk = new HashWalk(keyspace, handle, i);
    merge.add(walk);
    // Opening a small set has sorted its members by hash, so count that work.
    const ordered = isTree(keyspace.arena, handle) ? 1 : walk.pack.count;
    if (budget.spend(ordered * stepsPerLookup)) yield;
  }
  const stepsPerMerged = stepsPerElement * (1 + Math.ceil(Math.log2(sets)));
  while (merge.next()) {
    if (!visit(merge)) return false;
    if (budget.spend(merge.found * (stepsPerMerged + merge.read(member).length))) yield;
  }
  return true;
}

const member: Span = new Span();

/** How many members a merge visits in the time of one lookup in a large set. */
const mergedPerLookup = 8;
/**
 * Maximum total number of members for which lookups are always used, since sorting small sets by hash for a
 * merge would cost more.
 */
export const fewMembers = 1_000;
