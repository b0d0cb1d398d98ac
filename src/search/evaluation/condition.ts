import { type Context, type Steps, stepsPerCandidate, stepsPerTest } from "./context.ts";
import type { Visit } from "./reader.ts";
import { ScoreTable } from "./score-table.ts";

/** A part of a query, bound to an index. It can both list candidates and test a single document. */
export interface Condition {
  /** Returns the number of candidates, or any number above `limit`. Its own work is about `limit` at most. */
  estimate(limit: number): Steps<number>;
  /** Visits every match, and possibly other IDs or one several times. The last estimate must have been within its limit. */
  forEachCandidate(visit: Visit): Steps;
  /** Does the work that pays off if `score` is then called `tests` times. It changes no score. */
  prepare(tests: number): Steps;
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
    yield* condition.prepare(ids.size);
    for (const id of ids) {
      test(id);
      if (context.isDue()) yield;
    }
    return;
  }
  // The order of IDs is mostly that of the documents in memory, which avoids cache misses.
  const bits = new Int32Array((index.idLimit >>> 5) + 1);
  yield* condition.forEachCandidate((id) => (bits[id >>> 5]! |= 1 << id));
  yield* condition.prepare(Math.min(candidates, index.documentCount));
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

/** Returns a condition whose candidates are all documents. `score` may test them against `operand`. */
export function scanning(context: Context, score: Condition["score"], operand?: Condition): Condition {
  const { index, meter } = context;
  return {
    estimate: () => known(index.documentCount),
    *forEachCandidate(visit) {
      for (let from = 1; from < index.idLimit; from += idsPerBatch) {
        const to = Math.min(from + idsPerBatch, index.idLimit);
        for (let id = from; id < to; id++) visit(id);
        meter.spend((to - from) * stepsPerListedId);
        if (context.isDue()) yield;
      }
    },
    prepare: (tests) => operand?.prepare(tests) ?? known(undefined),
    score,
  };
}

/** Returns the intersection. The operand with the fewest candidates lists them, and the others only test those. */
export function allOf({ meter }: Context, operands: readonly Condition[]): Condition {
  if (operands.length === 1) return operands[0]!;
  let shortest = operands[0]!;
  return {
    *estimate(limit) {
      let least = limit + 1;
      for (const operand of operands) {
        const count = yield* operand.estimate(least - 1);
        if (count < least) [shortest, least] = [operand, count];
      }
      return least;
    },
    forEachCandidate: (visit) => shortest.forEachCandidate(visit),
    *prepare(tests) {
      for (const operand of operands) yield* operand.prepare(tests);
    },
    score(id) {
      let sum = 0;
      for (const operand of operands) {
        meter.spend(stepsPerTest);
        const score = operand.score(id);
        if (score === noMatch) return noMatch;
        sum += score;
      }
      return sum;
    },
  };
}

/**
 * Returns the union. Testing each document against each of many operands would take quadratic time, so it scores the
 * matches of one operand after the other if those are fewer. Both ways add the scores in the same order.
 */
export function anyOf(context: Context, operands: readonly Condition[]): Condition {
  if (operands.length === 1) return operands[0]!;
  const { index, meter, hold } = context;
  let scores: ScoreTable | undefined;
  function* estimate(limit: number): Steps<number> {
    let sum = 0;
    for (let i = 0; i < operands.length && sum <= limit; i++)
      sum += yield* operands[i]!.estimate(limit - sum);
    return sum;
  }
  return {
    estimate,
    *forEachCandidate(visit) {
      for (const operand of operands) yield* operand.forEachCandidate(visit);
    },
    *prepare(tests) {
      const limit = (tests - testsPerOperand) * (operands.length / testsPerCandidate);
      const candidates =
        operands.length > testsPerCandidate && limit > 0 ? yield* estimate(limit) : undefined;
      if (candidates === undefined || candidates > limit) {
        for (const operand of operands) yield* operand.prepare(tests);
        return;
      }
      const table = new ScoreTable(candidates, index.idLimit, hold);
      const add = (id: number, score: number): void => table.add(id, score);
      for (const operand of operands) yield* forEachScore(context, operand, add);
      scores = table;
    },
    score(id) {
      if (scores !== undefined) return scores.get(id) ?? noMatch;
      meter.spend(operands.length * stepsPerTest);
      let sum = noMatch;
      for (const operand of operands) {
        const score = operand.score(id);
        if (score !== noMatch) sum = Math.max(sum, 0) + score;
      }
      return sum;
    },
  };
}

/** Returns a condition with the same candidates, and another score for those that match. */
export function refined(condition: Condition, rescore: (id: number, score: number) => number): Condition {
  return {
    estimate: (limit) => condition.estimate(limit),
    forEachCandidate: (visit) => condition.forEachCandidate(visit),
    prepare: (tests) => condition.prepare(tests),
    score(id) {
      const score = condition.score(id);
      return score === noMatch ? noMatch : rescore(id, score);
    },
  };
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
const idsPerBatch = 65_536;
const stepsPerListedId = 4;
/** Evaluating an operand alone takes about as long as this many tests, and as many more for each of its candidates. */
const testsPerOperand = 8;
const testsPerCandidate = 4;
