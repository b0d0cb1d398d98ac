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

function* sort(order: Uint32Array, items: SortKeys, budget: Budget): Steps {
  const words = new Uint32Array(order.length);
  const sorting: Sorting = { order, words, order2: new Uint32Array(0), words2: new Uint32Array(0) };
  // A stack of ranges whose keys are equal so far. Each takes three numbers: start, end, and the position of
  // the next word to compare.
  const runs = [0, order.length, 0];
  while (runs.length > 0) {
    const position = runs.pop()!;
    const to = runs.pop()!;
    const from = runs.pop()!;
    if (to - from <= insertionSortMax) {
      // Insertion sort.
      for (let i = from + 1; i < to; i++) {
        const moving = order[i]!;
        let at = i;
        for (; at > from; at--) {
          const compared = compare(items, order[at - 1]!, moving, position);
          if (budget.spend(Math.abs(compared) * 2 * stepsPerRadixWord)) yield;
          if (compared < 0) break;
          order[at] = order[at - 1]!;
        }
        order[at] = moving;
      }
    } else {
      const first = items.wordAt(order[from]!, position);
      let differing = 0;
      let isSorted = true;
      for (let i = from; i < to; i++) {
        const word = items.wordAt(order[i]!, position);
        words[i] = word;
        differing |= word ^ first;
        if (i > from && words[i - 1]! > word) isSorted = false;
        if (budget.spend(stepsPerRadixWord)) yield;
      }
      if (!isSorted) yield* sortRun(sorting, from, to, differing, budget);
      for (let start = from; start < to; ) {
        const word = words[start]!;
        let end = start + 1;
        while (end < to && words[end] === word) end++;
        if (end - start > 1 && (word !== 0 || position < items.minWords)) runs.push(start, end, position + 1);
        start = end;
      }
    }
  }
}

interface Sorting {
  readonly order: Uint32Array;
  /** The current word of each item in `order`, at the same position. */
  readonly words: Uint32Array;
  /** Scratch arrays for one pass of the radix sort. */
  order2: Uint32Array;
  words2: Uint32Array;
}

/**
 * Sorts the range [from, to) by its current words, with a least-significant-digit radix sort. `differing` is
 * a mask of the bits that vary among these words; digits without such bits are skipped.
 */
function* sortRun(sorting: Sorting, from: number, to: number, differing: number, budget: Budget): Steps {
  const { order, words } = sorting;
  const length = to - from;
  if (sorting.order2.length < length) {
    sorting.order2 = new Uint32Array(length);
    sorting.words2 = new Uint32Array(length);
  }
  const { order2, words2 } = sorting;
  const bits = length < 4_096 ? 8 : 11;
  const mask = (1 << bits) - 1;
  const bucketOffsets = new Uint32Array(mask + 1);
  for (let shift = 0; shift < 32; shift += bits) {
    if (((differing >>> shift) & mask) === 0) continue;
    if (budget.spend(bucketOffsets.length * stepsPerRadixBucket)) yield;
    bucketOffsets.fill(0);
    for (let i = from; i < to; i++) bucketOffsets[(words[i]! >>> shift) & mask]!++;
    let sum = 0;
    for (let digit = 0; digit <= mask; digit++) {
      const count = bucketOffsets[digit]!;
      bucketOffsets[digit] = sum;
      sum += count;
    }
    for (let i = from; i < to; i++) {
      const word = words[i]!;
      const position = bucketOffsets[(word >>> shift) & mask]!++;
      words2[position] = word;
      order2[position] = order[i]!;
      if (budget.spend(stepsPerRadixMove)) yield;
    }
    words.set(words2.subarray(0, length), from);
    order.set(order2.subarray(0, length), from);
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
