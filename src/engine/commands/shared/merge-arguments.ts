/**
 * Adds very many elements to a large set, hash or sorted set at once. The stored elements and the arguments
 * are sorted together, and new trees are built from them. This is several times faster than a search per
 * element, and has the same result.
 */
import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";
import { Budget, withoutPauses } from "../../executor/long/budget.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";
import { typesByKind } from "../../types/index.ts";
import { GatheredMembers, stepsToGather } from "../set/gathered-members.ts";
import { ScoredMembers } from "../sorted-set/scored-members.ts";
import { readArgument } from "./arguments.ts";
import { buildHash, buildSet, buildSortedSet, encodings } from "./stored-members.ts";

/**
 * Whether the remaining elements of a command, at argument `first` and every `step` arguments after it,
 * should be merged into the collection. A handler adds elements one by one until this returns true. By then
 * the key exists and has its final encoding. A command that changes nothing never merges.
 */
export function shouldMerge(x: Execution, elements: Elements, first: number, step: number): boolean {
  return (
    shouldRebuild(x, elements, (x.args.count - first) / step) &&
    x.changed &&
    // A hash that has had field TTLs has another encoding.
    elements.encoding === encodings[typesByKind[elements.kind].name as keyof typeof encodings]
  );
}

/** Whether building a new tree for a collection is cheaper than `changes` searches in the old one. */
export function shouldRebuild(x: Execution, { isTree, count, bytes }: Elements, changes: number): boolean {
  return (
    changes >= limits.rebuildChangesMin &&
    isTree &&
    count <= changes * copiedElementsPerChange &&
    bytes <= changes * copiedBytesPerChange &&
    x.state.rules.bulkWrites
  );
}

/**
 * A rebuild copies the stored elements. It pays off up to this many stored elements and bytes per change. Both
 * values affect a command's estimated CPU cost, which must be equal on all cluster members, so changing them
 * requires a new engine version.
 */
const copiedElementsPerChange = 3;
const copiedBytesPerChange = 256;

/** Adds the members in the arguments from `first` on to a set, and returns how many are new. */
export function mergeMembers(x: Execution, elements: Elements, first: number): number {
  const storedCount = elements.count;
  const budget = new Budget(x);
  const members = new GatheredMembers();
  gather(x, elements, members, first, 1, () => {});
  const byHash = distinctByHash(members, budget, () => false);
  elements.replaceAll(withoutPauses(buildSet(x, members, byHash, budget)));
  return elements.count - storedCount;
}

/** Sets the field-value pairs in the arguments from `first` on in a hash, and returns how many are new. */
export function mergeFields(x: Execution, elements: Elements, first: number): number {
  const storedCount = elements.count;
  const budget = new Budget(x);
  const fields = new GatheredMembers();
  const values = new GatheredMembers();
  gather(x, elements, fields, first, 2, () => {
    elements.pack.readValue(elements.pack.at, span);
    values.add(span);
  });
  x.work += values.bytes;
  values.reserve(fields.count);
  for (let at = first + 1; at < x.args.count; at += 2) values.borrow(x.args, at);
  const byHash = distinctByHash(fields, budget, () => true);
  elements.replaceAll(withoutPauses(buildHash(x, fields, values, byHash, budget)));
  return elements.count - storedCount;
}

/**
 * Adds the members at argument `first` and every `step` arguments after it to a sorted set, with the scores in
 * `given`. Returns how many are new, and how many times the score of a member was changed.
 */
export function mergeScoredMembers(
  x: Execution,
  zset: SortedSet,
  given: Float64Array,
  first: number,
  step: number,
  allowsUpdate: (old: number, score: number) => boolean,
): { readonly added: number; readonly updated: number } {
  const { elements, count: storedCount } = zset;
  const budget = new Budget(x);
  const members = new ScoredMembers();
  gather(x, elements, members, first, step, (index) => {
    zset.readScore();
    members.scores[index] = zset.score;
  });
  const { scores, count } = members;
  scores.set(given.subarray(0, count - storedCount), storedCount);
  const isOmitted = new Uint8Array(count);
  let updated = 0;
  const byHash = distinctByHash(members, budget, (kept, later) => {
    const isUpdate = scores[later] !== scores[kept] && allowsUpdate(scores[kept]!, scores[later]!);
    isOmitted[isUpdate ? kept : later] = 1;
    if (isUpdate) updated++;
    return isUpdate;
  });
  const byScore = withoutPauses(members.order(budget));
  let length = 0;
  for (let i = 0; i < count; i++) if (isOmitted[byScore[i]!] === 0) byScore[length++] = byScore[i]!;
  elements.replaceAll(withoutPauses(buildSortedSet(x, members, byScore.subarray(0, length), byHash, budget)));
  return { added: elements.count - storedCount, updated };
}

/**
 * Copies the keys of the stored elements into `members` with their hashes, followed by argument `first` and
 * every `step`-th after it. Calls `visit` with the cursor on each stored element.
 */
function gather(
  x: Execution,
  elements: Elements,
  members: GatheredMembers,
  first: number,
  step: number,
  visit: (index: number) => void,
): void {
  const add = (): void => {
    members.add(span, elements.hashOf(span));
    x.work += stepsToGather(span);
  };
  members.reserve(elements.count + Math.ceil((x.args.count - first) / step));
  for (elements.seekRank(0); elements.isAtElement; elements.forward()) {
    visit(members.count);
    elements.pack.readKey(elements.pack.at, span);
    add();
  }
  for (let at = first; at < x.args.count; at += step) {
    readArgument(x, at, span);
    add();
  }
}

/**
 * Returns one index per distinct member, in hash order. For each repetition of a member, in the order in which
 * they were added, `replaces` decides whether it takes the place of the occurrence kept so far.
 */
function distinctByHash(
  members: GatheredMembers,
  budget: Budget,
  replaces: (kept: number, later: number) => boolean,
): Uint32Array {
  const { hashes } = members;
  const order = withoutPauses(members.orderByHash(budget));
  let last = 0;
  for (let i = 1; i < order.length; i++) {
    const index = order[i]!;
    const kept = order[last]!;
    if (hashes[index] !== hashes[kept] || !members.is(kept, members.read(index, span))) order[++last] = index;
    else if (replaces(kept, index)) order[last] = index;
  }
  return order.subarray(0, last + 1);
}

const span: Span = new Span();
