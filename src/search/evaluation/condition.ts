import { type Context, type Steps, stepsPerCandidate } from "./context.ts";
import type { Visit } from "./reader.ts";

/**
 * A part of a query, bound to an index. It can both list candidates and test a single document. Conditions are classes,
 * because V8 takes microseconds for the first call of each new generator function.
 */
export interface Condition {
  /** Returns the number of candidates, or any number above `limit`. Its own work is about `limit` at most. */
  estimate(limit: number): Steps<number>;
  /** Visits every match, and possibly other IDs or one several times. The last estimate must have been within its limit. */
  forEachCandidate(visit: Visit): Steps;
  /** Does the work that pays off if `score` is then called `tests` times. It changes no score. */
  prepare?(tests: number): Steps;
  /** Returns the score of a document, or `noMatch`. */
  score(id: number): number;
}

export const noMatch = -1;

/** Visits each document that satisfies a condition once, in no particular order. */
export function* forEachScore(
  context: Context,
  condition: Condition,
  visit: (id: number, score: number) => void,
): Steps {
  const { index, meter } = context;
  // Raising the limit in steps keeps an expensive estimate from running while another operand has fewer candidates.
  let limit = firstLimit;
  let candidates = yield* condition.estimate(limit);
  for (; candidates > limit; candidates = yield* condition.estimate(limit)) limit *= limitFactor;
  const test = (id: number): void => {
    meter.spend(stepsPerCandidate);
    const score = index.has(id) ? condition.score(id) : noMatch;
    if (score !== noMatch) visit(id, score);
  };
  if (candidates * idsPerSetEntry < index.idLimit) {
    const ids = new Set<number>();
    yield* condition.forEachCandidate((id) => ids.add(id));
    if (condition.prepare) yield* condition.prepare(ids.size);
    for (const id of ids) {
      test(id);
      if (context.isDue()) yield;
    }
    return;
  }
  // The order of IDs is mostly that of the documents in memory, which avoids cache misses.
  const bits = new Int32Array((index.idLimit >>> 5) + 1);
  yield* condition.forEachCandidate((id) => (bits[id >>> 5]! |= 1 << id));
  if (condition.prepare) yield* condition.prepare(Math.min(candidates, index.documentCount));
  for (let word = 0; word < bits.length;) {
    word = takeUntilDue(context, bits, word, test);
    if (word < bits.length) yield;
  }
}

/** Visits and clears the bits from a word on, for one slice. Returns the word from which to continue. */
function takeUntilDue(context: Context, bits: Int32Array, from: number, visit: Visit): number {
  for (let word = from; word < bits.length; word++)
    for (let rest = bits[word]!; rest !== 0;) {
      visit(32 * word + 31 - Math.clz32(rest & -rest));
      rest &= rest - 1;
      if (!context.isDue()) continue;
      bits[word] = rest;
      return word;
    }
  return bits.length;
}

/** Returns a computation that has no work. */
// biome-ignore lint/correctness/useYield: the result is already known.
export function* known<Result>(result: Result): Steps<Result> {
  return result;
}

const firstLimit = 64;
const limitFactor = 8;
/** Adding an ID to a set takes about as long as clearing the bits of this many. */
const idsPerSetEntry = 256;
