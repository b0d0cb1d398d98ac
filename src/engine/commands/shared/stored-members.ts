import { viewOf } from "../../../base/words.ts";
import { stepsPerBuiltByte, stepsPerBuiltElement, stepsPerChange } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import { type Budget, forEachIndex, type Steps } from "../../executor/long/budget.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import { setScore } from "../../storage/trees/scores.ts";
import type { TreeBuilder } from "../../storage/trees/tree-builder.ts";
import { List } from "../../structures/collections/list.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { NewCollection } from "../../structures/collections/new-collection.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import type { GatheredMembers } from "../set/gathered-members.ts";
import type { ScoredMembers } from "../sorted-set/scored-members.ts";
import { findKey } from "./lookup.ts";
import { removeRecord } from "./values.ts";

/**
 * Stores `members` as a new set under the key in argument `key`, replacing its value. If `members` is empty,
 * the key is deleted. A small result is added member by member. A large one is built as a separate tree,
 * yielding between time slices, and replaces the value at the end.
 */

export function* storeSet(
  x: Execution,
  key: number,
  members: GatheredMembers,
  budget: Budget,
  deadline: number,
  areDistinct: boolean,
): Steps {
  const { count } = members;
  if (isLargeResult(count, members.bytes)) {
    const made = yield* buildSet(x, members, yield* members.orderByHash(budget), budget);
    made.put(x, key, encodings.set, deadline);
  } else if (openNewOrDelete(x, key, set, count, deadline)) {
    set.elements.expect(members.bytes + count);
    for (let i = 0; i < count; i++)
      if (areDistinct) set.addAbsent(members.read(i, member));
      else set.add(members.read(i, member));
  }
}

export function* storeSortedSet(
  x: Execution,
  key: number,
  members: ScoredMembers,
  budget: Budget,
  deadline: number = 0,
): Steps {
  const { count, scores } = members;
  const order = yield* members.order(budget);
  if (isLargeResult(count, members.bytes)) {
    const made = yield* buildSortedSet(x, members, order, yield* members.orderByHash(budget), budget);
    made.put(x, key, encodings.zset, deadline);
  } else if (openNewOrDelete(x, key, sorted, count, deadline)) {
    sorted.elements.expect(members.bytes + count * 9);
    for (const i of order) sorted.append(members.read(i, member), scores[i]!);
  }
}

/** Like `storeSet`, for a hash that is too large for the compact encoding. */
export function* storeHash(
  x: Execution,
  key: number,
  fields: GatheredMembers,
  values: GatheredMembers,
  budget: Budget,
  deadline: number,
): Steps {
  const order = yield* fields.orderByHash(budget);
  const made = yield* buildHash(x, fields, values, order, budget);
  made.put(x, key, encodings.hash, deadline);
}

/** Like `storeSet`, for a list. `read` reads the element at an index. */
export function* storeList(
  x: Execution,
  key: number,
  count: number,
  read: (index: number, into: Span) => void,
  budget: Budget,
  deadline: number = 0,
): Steps {
  let bytes = 0;
  for (let i = 0; i < count && !isLargeResult(count, bytes); i++) {
    read(i, member);
    bytes += member.length;
  }
  if (isLargeResult(count, bytes)) {
    const made = new NewCollection(x.keyspace, kinds.list);
    yield* forEachIndex(count, budget, (i) => {
      read(i, item.key);
      return add(made.elements, item);
    });
    made.put(x, key, encodings.list, deadline);
  } else if (openNewOrDelete(x, key, list, count, deadline)) {
    for (let i = 0; i < count; i++) {
      read(i, member);
      list.insert(i, member);
    }
  }
}

/** Builds a large set from the members at the indexes in `byHash`, which are in hash order. */
export function* buildSet(
  x: Execution,
  members: GatheredMembers,
  byHash: Uint32Array,
  budget: Budget,
): Steps<NewCollection> {
  const made = new NewCollection(x.keyspace, kinds.set);
  yield* forEachInOrder(byHash, [members], budget, (index) => {
    members.read(index, item.key);
    item.high = members.hashes[index]!;
    return add(made.elements, item);
  });
  return made;
}

/** Like `buildSet`, for a hash. `values` has the value of each field at the same index. */
export function* buildHash(
  x: Execution,
  fields: GatheredMembers,
  values: GatheredMembers,
  byHash: Uint32Array,
  budget: Budget,
): Steps<NewCollection> {
  const made = new NewCollection(x.keyspace, kinds.hash);
  const pair = new Item();
  yield* forEachInOrder(byHash, [fields, values], budget, (index) => {
    fields.read(index, pair.key);
    values.read(index, pair.value);
    pair.high = fields.hashes[index]!;
    return add(made.elements, pair) + pair.value.length;
  });
  return made;
}

/** Like `buildSet`, for a sorted set. `byScore` and `byHash` hold the same indexes in these two orders. */
export function* buildSortedSet(
  x: Execution,
  members: ScoredMembers,
  byScore: Uint32Array,
  byHash: Uint32Array,
  budget: Budget,
): Steps<NewCollection> {
  const { scores, hashes } = members;
  const made = new NewCollection(x.keyspace, kinds.zset);
  yield* forEachInOrder(byScore, [members], budget, (index) => {
    members.read(index, item.key);
    setScore(item, scores[index]!);
    return add(made.elements, item);
  });
  yield;
  yield* forEachInOrder(byHash, [members], budget, (index) => {
    members.read(index, item.key);
    setScore(item, scores[index]!);
    scoreView.setInt32(0, item.high, true);
    scoreView.setInt32(4, item.low, true);
    item.high = hashes[index]!;
    return add(made.members, item);
  });
  return made;
}

/**
 * Like `forEachIndex`, for the indexes in `order`. Their data in `sources` is scattered in memory, so each visit
 * would wait for several cache misses in turn. Prefetching a block of them lets the CPU overlap the misses.
 */
function forEachInOrder(
  order: Uint32Array,
  sources: readonly GatheredMembers[],
  budget: Budget,
  visit: (index: number) => number,
): Steps {
  return forEachIndex(order.length, budget, (i) => {
    if (i % prefetchedCount === 0)
      for (const source of sources) prefetched[0]! ^= source.prefetch(order.subarray(i, i + prefetchedCount));
    return visit(order[i]!);
  });
}

const prefetchedCount = 128;
/** Receives the prefetched data, so that the compiler does not remove the reads. */
const prefetched: Int32Array = new Int32Array(1);

/** Adds an item to a tree that is being built, and returns the CPU cost in the steps of costs.ts. */
function add(tree: TreeBuilder, added: Item): number {
  tree.add(added);
  return stepsPerBuiltElement + added.key.length * stepsPerBuiltByte;
}

/** Whether a result has too many elements or bytes for the compact encodings of Redis. */
function isLargeResult(count: number, bytes: number): boolean {
  return count > compactElementsMax || bytes > compactElementsMax * compactElementBytesMax;
}

/**
 * Creates an empty collection under the key in argument `key`, for the caller to fill with `count` elements.
 * If `count` is 0, deletes the key instead and returns false.
 */
function openNewOrDelete(
  x: Execution,
  key: number,
  { elements }: List | MemberSet | SortedSet,
  count: number,
  deadline: number,
): boolean {
  x.work += count * stepsPerChange;
  const old = count === 0 ? findKey(x, key) : 0;
  if (old !== 0) removeRecord(x, old);
  elements.openNew(x, key, deadline);
  return count > 0;
}

/** The maximum number of elements in a compact encoding. It equals the Redis limit for an intset. */
const compactElementsMax = 512;
/** The maximum length in bytes of an element that Redis keeps in a compact encoding. */
const compactElementBytesMax = 64;
/**
 * Maps each collection type to the encoding ID (storage/trees/head.ts) of its large form, which OBJECT
 * ENCODING reports by name.
 */
export const encodings = { list: 0, set: 2, hash: 1, zset: 1 } as const;

// Reusable scratch objects. They hold no state across a yield, when another command may use them.
const set: MemberSet = new MemberSet();
const sorted: SortedSet = new SortedSet();
const list: List = new List();
const member: Span = new Span();
const item: Item = new Item();
const score: Buffer = Buffer.alloc(8);
const scoreView: DataView = viewOf(score);
item.value.set(score, 0, 8, scoreView);
