import { stepsPerRadixBucket, stepsPerRadixMove, stepsPerRadixWord } from "../../costs.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";

/**
 * Things with numbers from 0 on that are ordered by words of 32 bits: by the first word, where that is the same by the second one,
 * and so on.
 */
export interface Worded {
  /** How many words each thing has at least. Behind them, a word of 0 says that there are no more. */
  readonly leastWords: number;
  wordAt(index: number, place: number): number;
}

/** Things that stay in the order of their numbers. */
export const unordered: Worded = { leastWords: 0, wordAt: () => 0 };

/**
 * Gives the numbers below `count` in the order of their things. Equal ones stay in the order of their numbers.
 */
export function* sortByWords(
  count: number,
  things: Worded,
  budget: Budget,
  isDescending: boolean = false,
): Steps<Uint32Array> {
  const order = new Uint32Array(count);
  for (let i = 0; i < count; i++) order[i] = isDescending ? count - 1 - i : i;
  yield* sort(order, things, budget);
  return isDescending ? order.reverse() : order;
}

function* sort(order: Uint32Array, things: Worded, budget: Budget): Steps {
  const words = new Uint32Array(order.length);
  const sorting: Sorting = { order, words, order2: new Uint32Array(0), words2: new Uint32Array(0) };
  // Runs of things that are the same up to a place: where each begins and ends, and that place.
  const runs = [0, order.length, 0];
  while (runs.length > 0) {
    const place = runs.pop()!;
    const to = runs.pop()!;
    const from = runs.pop()!;
    if (to - from <= few) {
      // Each thing is put in its place among those before it.
      for (let i = from + 1; i < to; i++) {
        const moving = order[i]!;
        let at = i;
        for (; at > from; at--) {
          const compared = compare(things, order[at - 1]!, moving, place);
          if (budget.spend(Math.abs(compared) * 2 * stepsPerRadixWord)) yield;
          if (compared < 0) break;
          order[at] = order[at - 1]!;
        }
        order[at] = moving;
      }
    } else {
      const first = things.wordAt(order[from]!, place);
      let differing = 0;
      let isSorted = true;
      for (let i = from; i < to; i++) {
        const word = things.wordAt(order[i]!, place);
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
        if (end - start > 1 && (word !== 0 || place < things.leastWords)) runs.push(start, end, place + 1);
        start = end;
      }
    }
  }
}

interface Sorting {
  readonly order: Uint32Array;
  /** The word of each thing in `order`, in the same place. */
  readonly words: Uint32Array;
  /** Room for what is being sorted. */
  order2: Uint32Array;
  words2: Uint32Array;
}

/** Sorts a run by its words: by some bits at a time, the lowest first. `differing` are the bits that are not the same in all. */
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
  const places = new Uint32Array(mask + 1);
  for (let shift = 0; shift < 32; shift += bits) {
    if (((differing >>> shift) & mask) === 0) continue;
    if (budget.spend(places.length * stepsPerRadixBucket)) yield;
    places.fill(0);
    for (let i = from; i < to; i++) places[(words[i]! >>> shift) & mask]!++;
    let sum = 0;
    for (let digit = 0; digit <= mask; digit++) {
      const count = places[digit]!;
      places[digit] = sum;
      sum += count;
    }
    for (let i = from; i < to; i++) {
      const word = words[i]!;
      const place = places[(word >>> shift) & mask]!++;
      words2[place] = word;
      order2[place] = order[i]!;
      if (budget.spend(stepsPerRadixMove)) yield;
    }
    words.set(words2.subarray(0, length), from);
    order.set(order2.subarray(0, length), from);
  }
}

/** Returns how many words of two things it has compared: as a negative number unless the first thing comes after the other one. */
function compare(things: Worded, one: number, other: number, from: number): number {
  for (let place = from; ; place++) {
    const word = things.wordAt(one, place);
    const otherWord = things.wordAt(other, place);
    if (word > otherWord) return place - from + 1;
    if (word < otherWord || (word === 0 && place >= things.leastWords)) return from - place - 1;
  }
}

/** Up to so many things, each is put in its place one by one: sorting by words costs more to begin. */
const few = 16;
