import { stepsPerRadixBucket, stepsPerRadixMove, stepsPerRadixWord } from "../../costs.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";

/**
 * Provides the sort key of each item, by index. A key is a sequence of 32-bit words, compared
 * lexicographically.
 */
export interface SortKeys {
  /** The minimum number of words in a sort key. After these, a word of 0 marks the end of the key. */
  readonly minWords: number;
  wordAt(index: number, place: number): number;
}

/** Sort keys that are all equal, so that the items stay in index order. */
export const unordered: SortKeys = { minWords: 0, wordAt: () => 0 };

/** Returns the indexes below `count`, sorted by the keys of their items. It is a stable radix sort. */
export function* sortByWords(
  count: number,
  items: SortKeys,
  budget: Budget,
  isDescending: boolean = false,
): Steps<Uint32Array> {
  const order = new Uint32Array(count);
  for (let i = 0; i < count; i++) order[i] = isDescending ? count - 1 - i : i;
  yield* sort(order, items, budget);
  return isDescending ? order.reverse() : order;
}

/**
 * Sorts `order` in place. The loops over all items are in plain functions, which V8 optimizes sooner and
 * better than generators.
 */
function* sort(order: Uint32Array, items: SortKeys, budget: Budget): Steps {
  const isShort = order.length <= shortLengthMax;
  const scratch = isShort ? (spare ?? scratchOf(shortLengthMax)) : scratchOf(order.length);
  if (isShort) spare = undefined;
  const sorting: Sorting = { items, order, scratch, words: scratch.words };
  const { words } = scratch;
  // A stack of ranges whose keys are equal so far. Each takes three numbers: start, end, and the position of
  // the next word to compare.
  const runs = [0, order.length, 0];
  while (runs.length > 0) {
    const position = runs.pop()!;
    const to = runs.pop()!;
    const from = runs.pop()!;
    if (to - from <= insertionSortMax) {
      readWords(sorting, from, to, position);
      for (let i = from + 1; i < to; i++) if (budget.spend(insert(sorting, from, i, position))) yield;
      continue;
    }
    for (let start = from; start < to;) {
      const count = Math.min(to - start, budget.countUntilSpent(stepsPerRadixWord));
      readWords(sorting, start, start + count, position);
      start += count;
      if (budget.spend(count * stepsPerRadixWord)) yield;
    }
    if (!isAscending(words, from, to)) yield* sortRun(sorting, from, to, budget);
    pushEqualRuns(sorting, from, to, position, runs);
  }
  if (isShort) spare = scratch;
}

interface Sorting {
  readonly items: SortKeys;
  readonly order: Uint32Array;
  /** The current word of each item in `order`, at the same position. */
  readonly words: Uint32Array;
  readonly scratch: Scratch;
}

/** The working memory of a sort. */
interface Scratch {
  readonly words: Uint32Array;
  /** The targets of one pass of the radix sort, which grow as needed. */
  order2: Uint32Array;
  words2: Uint32Array;
  bucketOffsets: Uint32Array;
}

function scratchOf(length: number): Scratch {
  return { words: new Uint32Array(length), order2: noWords, words2: noWords, bucketOffsets: noWords };
}

/** Allocating the arrays would take as long as a sort of up to this many items, so such sorts reuse `spare`. */
const shortLengthMax = 1_024;
let spare: Scratch | undefined;

function readWords({ items, order, words }: Sorting, from: number, to: number, position: number): void {
  for (let i = from; i < to; i++) words[i] = items.wordAt(order[i]!, position);
}

/**
 * Moves the item at `to` to its place in the sorted range [from, to), and returns the CPU cost, in the steps
 * of costs.ts.
 */
function insert({ items, order, words }: Sorting, from: number, to: number, position: number): number {
  const moving = order[to]!;
  const word = words[to]!;
  let comparedWords = 0;
  let at = to;
  for (; at > from; at--) {
    const before = words[at - 1]!;
    const compared =
      before === word ? compare(items, order[at - 1]!, moving, position) : before > word ? 1 : -1;
    comparedWords += Math.abs(compared);
    if (compared < 0) break;
    order[at] = order[at - 1]!;
    words[at] = before;
  }
  order[at] = moving;
  words[at] = word;
  return comparedWords * 2 * stepsPerRadixWord;
}

function isAscending(words: Uint32Array, from: number, to: number): boolean {
  for (let i = from + 1; i < to; i++) if (words[i - 1]! > words[i]!) return false;
  return true;
}

/** Adds the ranges within [from, to) that have equal words, and whose keys continue, to `runs`. */
function pushEqualRuns(sorting: Sorting, from: number, to: number, position: number, runs: number[]): void {
  const { words, items } = sorting;
  for (let start = from; start < to;) {
    const word = words[start]!;
    let end = start + 1;
    while (end < to && words[end] === word) end++;
    if (end - start > 1 && (word !== 0 || position < items.minWords)) runs.push(start, end, position + 1);
    start = end;
  }
}

/**
 * Sorts the range [from, to) by its current words, with a least-significant-digit radix sort. Digits that are
 * the same in all words are skipped.
 */
function* sortRun(sorting: Sorting, from: number, to: number, budget: Budget): Steps {
  const { order, words, scratch } = sorting;
  const length = to - from;
  if (scratch.order2.length < length) {
    scratch.order2 = new Uint32Array(length);
    scratch.words2 = new Uint32Array(length);
  }
  const differing = differingBits(words, from, to);
  const bits = length < 4_096 ? 8 : 11;
  if (scratch.bucketOffsets.length !== 1 << bits) scratch.bucketOffsets = new Uint32Array(1 << bits);
  const { bucketOffsets } = scratch;
  for (let shift = 0; shift < 32; shift += bits) {
    if (((differing >>> shift) & (bucketOffsets.length - 1)) === 0) continue;
    if (budget.spend(bucketOffsets.length * stepsPerRadixBucket)) yield;
    placeBuckets(words, from, to, shift, bucketOffsets);
    for (let start = from; start < to;) {
      const count = Math.min(to - start, budget.countUntilSpent(stepsPerRadixMove));
      moveToBuckets(sorting, start, start + count, shift, bucketOffsets);
      start += count;
      if (budget.spend(count * stepsPerRadixMove)) yield;
    }
    words.set(scratch.words2.subarray(0, length), from);
    order.set(scratch.order2.subarray(0, length), from);
  }
}

/** Returns a mask of the bits that vary among the words in [from, to). */
function differingBits(words: Uint32Array, from: number, to: number): number {
  let differing = 0;
  for (let i = from + 1; i < to; i++) differing |= words[i]! ^ words[from]!;
  return differing;
}

/** Sets `offsets` to the start of each bucket, for the digit at bit `shift` of the words in [from, to). */
function placeBuckets(
  words: Uint32Array,
  from: number,
  to: number,
  shift: number,
  offsets: Uint32Array,
): void {
  const mask = offsets.length - 1;
  offsets.fill(0);
  for (let i = from; i < to; i++) offsets[(words[i]! >>> shift) & mask]!++;
  let sum = 0;
  for (let digit = 0; digit <= mask; digit++) {
    const count = offsets[digit]!;
    offsets[digit] = sum;
    sum += count;
  }
}

/** Appends the items in [from, to) to their buckets in the scratch arrays. */
function moveToBuckets(
  sorting: Sorting,
  from: number,
  to: number,
  shift: number,
  offsets: Uint32Array,
): void {
  const { order, words } = sorting;
  const { order2, words2 } = sorting.scratch;
  const mask = offsets.length - 1;
  for (let i = from; i < to; i++) {
    const word = words[i]!;
    const position = offsets[(word >>> shift) & mask]!++;
    words2[position] = word;
    order2[position] = order[i]!;
  }
}

/**
 * Compares two items from word `from` on. Returns the number of words compared, negated unless `one` sorts
 * after `other`.
 */
function compare(items: SortKeys, one: number, other: number, from: number): number {
  for (let position = from; ; position++) {
    const word = items.wordAt(one, position);
    const otherWord = items.wordAt(other, position);
    if (word > otherWord) return position - from + 1;
    if (word < otherWord || (word === 0 && position >= items.minWords)) return from - position - 1;
  }
}

/**
 * Maximum number of items that are sorted by insertion sort, which has a lower fixed cost than the radix
 * sort.
 */
const insertionSortMax = 16;
const noWords: Uint32Array = new Uint32Array(0);
