import type { Meter } from "../../base/meter.ts";
import type { IndexReader, Visit } from "./reader.ts";

/** A part of a query, bound to an index. It can both list candidates and test a single document. */
export interface Condition {
  /** Returns the number of candidates, or any number above `limit`. Its own work is about `limit` at most. */
  estimate(limit: number): number;
  /** Visits every match, and possibly other documents or one several times. The last estimate must have been within its limit. */
  forEachCandidate(visit: Visit): void;
  /** Returns the score of a document, or `noMatch`. */
  score(id: number): number;
}

export const noMatch = -1;

/** What the conditions of one query share. */
export interface Context {
  readonly index: IndexReader;
  readonly meter: Meter;
  /** Counts temporary memory of the query, or its release if `bytes` is negative. Throws above the limit. */
  hold(bytes: number): void;
}

/** Steps (engine/costs.ts) to fetch a candidate, to test one condition on it, and to read a term from the dictionary. */
export const stepsPerCandidate = 60;
export const stepsPerTest = 25;
export const stepsPerTerm = 200;
/** Steps to open a document, and to split one of its bytes into words. */
export const stepsPerDocument = 600;
export const stepsPerTextByte = 12;

/** Returns a condition whose candidates are all documents. */
export function scanning({ index }: Context, score: Condition["score"]): Condition {
  return {
    estimate: () => index.documentCount,
    forEachCandidate: (visit) => index.forEachDocument(visit),
    score,
  };
}

/** Returns the intersection. The operand with the fewest candidates lists them, and the others only test those. */
export function allOf({ meter }: Context, operands: readonly Condition[]): Condition {
  let shortest = operands[0]!;
  return {
    estimate(limit) {
      let least = limit + 1;
      for (const operand of operands) {
        const count = operand.estimate(least - 1);
        if (count < least) [shortest, least] = [operand, count];
      }
      return least;
    },
    forEachCandidate: (visit) => shortest.forEachCandidate(visit),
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

/** Returns the union. */
export function anyOf({ meter }: Context, operands: readonly Condition[]): Condition {
  if (operands.length === 1) return operands[0]!;
  return {
    estimate(limit) {
      let sum = 0;
      for (let i = 0; i < operands.length && sum <= limit; i++) sum += operands[i]!.estimate(limit - sum);
      return sum;
    },
    forEachCandidate(visit) {
      for (const operand of operands) operand.forEachCandidate(visit);
    },
    score(id) {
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
    score(id) {
      const score = condition.score(id);
      return score === noMatch ? noMatch : rescore(id, score);
    },
  };
}
