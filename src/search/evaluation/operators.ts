import { type Condition, forEachScore, known, noMatch } from "./condition.ts";
import { type Context, type Steps, stepsPerTest } from "./context.ts";
import type { Visit } from "./reader.ts";
import { ScoreTable } from "./score-table.ts";

export function allOf(context: Context, operands: readonly Condition[]): Condition {
  return operands.length === 1 ? operands[0]! : new Intersection(context, operands);
}

export function anyOf(context: Context, operands: readonly Condition[]): Condition {
  return operands.length === 1 ? operands[0]! : new Union(context, operands);
}

/** A condition whose candidates are all documents. `score` may test them against `operand`. */
export class FullScan implements Condition {
  readonly score: Condition["score"];
  readonly #context: Context;
  readonly #operand: Condition | undefined;

  constructor(context: Context, score: Condition["score"], operand?: Condition) {
    this.score = score;
    this.#context = context;
    this.#operand = operand;
  }

  estimate(): Steps<number> {
    return known(this.#context.index.documentCount);
  }

  *forEachCandidate(visit: Visit): Steps {
    const { index, meter, isDue } = this.#context;
    for (let from = 1; from < index.idLimit; from += idsPerBatch) {
      const to = Math.min(from + idsPerBatch, index.idLimit);
      for (let id = from; id < to; id++) visit(id);
      meter.spend((to - from) * stepsPerListedId);
      if (isDue()) yield;
    }
  }

  *prepare(tests: number): Steps {
    if (this.#operand?.prepare) yield* this.#operand.prepare(tests);
  }
}

/** A condition with the candidates of another, and a new score for its matches. */
export class Refined implements Condition {
  readonly #operand: Condition;
  readonly #rescore: (id: number, score: number) => number;

  constructor(operand: Condition, rescore: (id: number, score: number) => number) {
    this.#operand = operand;
    this.#rescore = rescore;
  }

  estimate(limit: number): Steps<number> {
    return this.#operand.estimate(limit);
  }

  forEachCandidate(visit: Visit): Steps {
    return this.#operand.forEachCandidate(visit);
  }

  *prepare(tests: number): Steps {
    if (this.#operand.prepare) yield* this.#operand.prepare(tests);
  }

  score(id: number): number {
    const score = this.#operand.score(id);
    return score === noMatch ? noMatch : this.#rescore(id, score);
  }
}

/** The operand with the fewest candidates lists them, and the others only test those. */
class Intersection implements Condition {
  readonly #context: Context;
  readonly #operands: readonly Condition[];
  #shortest: Condition;

  constructor(context: Context, operands: readonly Condition[]) {
    this.#context = context;
    this.#operands = operands;
    this.#shortest = operands[0]!;
  }

  *estimate(limit: number): Steps<number> {
    let least = limit + 1;
    for (const operand of this.#operands) {
      const count = yield* operand.estimate(least - 1);
      if (count >= least) continue;
      this.#shortest = operand;
      least = count;
    }
    return least;
  }

  forEachCandidate(visit: Visit): Steps {
    return this.#shortest.forEachCandidate(visit);
  }

  *prepare(tests: number): Steps {
    for (const operand of this.#operands) if (operand.prepare) yield* operand.prepare(tests);
  }

  score(id: number): number {
    let sum = 0;
    for (const operand of this.#operands) {
      this.#context.meter.spend(stepsPerTest);
      const score = operand.score(id);
      if (score === noMatch) return noMatch;
      sum += score;
    }
    return sum;
  }
}

/**
 * Testing each document against each of many operands would take quadratic time. So a union scores the matches of one
 * operand after the other, if those are fewer than the tests. Both ways add the scores in the same order.
 */
class Union implements Condition {
  readonly #context: Context;
  readonly #operands: readonly Condition[];
  #scores: ScoreTable | undefined;

  constructor(context: Context, operands: readonly Condition[]) {
    this.#context = context;
    this.#operands = operands;
  }

  *estimate(limit: number): Steps<number> {
    let sum = 0;
    for (const operand of this.#operands) {
      if (sum > limit) break;
      sum += yield* operand.estimate(limit - sum);
    }
    return sum;
  }

  *forEachCandidate(visit: Visit): Steps {
    for (const operand of this.#operands) yield* operand.forEachCandidate(visit);
  }

  *prepare(tests: number): Steps {
    const context = this.#context;
    const operands = this.#operands;
    const limit = ((tests - testsPerOperand) * operands.length) / testsPerCandidate;
    const mayPayOff = operands.length > testsPerCandidate && limit > 0;
    const candidates = mayPayOff ? yield* this.estimate(limit) : Number.POSITIVE_INFINITY;
    if (candidates > limit) {
      for (const operand of operands) if (operand.prepare) yield* operand.prepare(tests);
      return;
    }
    const scores = new ScoreTable(candidates, context.index.idLimit, context.hold);
    const add = (id: number, score: number): void => scores.add(id, score);
    for (const operand of operands) yield* forEachScore(context, operand, add);
    this.#scores = scores;
  }

  score(id: number): number {
    if (this.#scores !== undefined) return this.#scores.get(id) ?? noMatch;
    this.#context.meter.spend(this.#operands.length * stepsPerTest);
    let sum = noMatch;
    for (const operand of this.#operands) {
      const score = operand.score(id);
      if (score !== noMatch) sum = Math.max(sum, 0) + score;
    }
    return sum;
  }
}

const idsPerBatch = 65_536;
const stepsPerListedId = 4;
/** Evaluating an operand alone takes about as long as this many tests, and as many more for each of its candidates. */
const testsPerOperand = 8;
const testsPerCandidate = 4;
