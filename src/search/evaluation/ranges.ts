import type { Field } from "../schema.ts";
import { type Condition, known, noMatch } from "./condition.ts";
import { type Context, type Steps, stepsPerTerm, stepsPerTest } from "./context.ts";
import type { Visit } from "./reader.ts";

type Range = readonly [min: number, max: number];
type Test = (view: DataView, at: number) => boolean;

/** Matches a document if a test accepts one of the stored values of a NUMERIC or GEO field. */
export class RangeCondition implements Condition {
  readonly #context: Context;
  readonly #field: Field;
  readonly #ranges: readonly Range[];
  readonly #score: number;
  readonly #test: Test;
  readonly #count: number;

  /** `ranges` cover all matches. */
  constructor(context: Context, field: Field, ranges: readonly Range[], score: number, test: Test) {
    context.meter.spend(ranges.length * 4 * stepsPerTerm);
    context.hold(ranges.length * rangeBytes);
    this.#context = context;
    this.#field = field;
    this.#ranges = ranges;
    this.#score = score;
    this.#test = test;
    this.#count = ranges.reduce((sum, [min, max]) => sum + context.index.countInRange(field, min, max), 0);
  }

  estimate(): Steps<number> {
    return known(this.#count);
  }

  *forEachCandidate(visit: Visit): Steps {
    const { index, meter, isDue } = this.#context;
    for (const [min, max] of this.#ranges) {
      meter.spend(4 * stepsPerTerm);
      for (const visited of index.forEachInRange(this.#field, min, max, visit)) {
        meter.spend(visited * stepsPerTest);
        if (isDue()) yield;
      }
    }
  }

  score(id: number): number {
    const { index, meter } = this.#context;
    const stored = index.storedOf(id, this.#field);
    if (stored === undefined) return noMatch;
    meter.spend(stored.to - stored.from);
    const valueBytes = this.#field.type === "GEO" ? 16 : 8;
    for (let at = stored.from; at < stored.to; at += valueBytes)
      if (this.#test(stored.view, at)) return this.#score;
    return noMatch;
  }
}

const rangeBytes = 80;
