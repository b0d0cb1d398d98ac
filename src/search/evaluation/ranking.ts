import type { Context } from "./condition.ts";

/** What a match is ordered by. All values of one ranking have the same type, or are undefined. */
export type RankValue = number | string | undefined;

export interface Ranked {
  id: number;
  score: number;
  value: RankValue;
}

/** Keeps the first `count` matches in the order of README.md, with memory for about twice that many. */
export class Ranking {
  readonly #context: Context;
  readonly #count: number;
  readonly #direction: number;
  readonly #kept: Ranked[] = [];
  /** The last of the first `count` matches when they were last sorted. A match that follows it is dropped at once. */
  #last: Ranked | undefined;
  readonly #offered: Ranked = { id: 0, score: 0, value: undefined };

  constructor(context: Context, count: number, isDescending: boolean) {
    this.#context = context;
    this.#count = count;
    this.#direction = isDescending ? -1 : 1;
  }

  add(id: number, score: number, value: RankValue): void {
    if (this.#count === 0) return;
    if (this.#last !== undefined) {
      this.#offered.id = id;
      this.#offered.value = value;
      if (this.#compare(this.#offered, this.#last) > 0) return;
    }
    this.#context.hold(bytesOf(value));
    if (this.#kept.push({ id, score, value }) >= 2 * this.#count + batchMin) this.sorted();
  }

  sorted(): readonly Ranked[] {
    const kept = this.#kept.sort(this.#compare);
    for (const { value } of kept.splice(this.#count)) this.#context.hold(-bytesOf(value));
    this.#last = kept[this.#count - 1];
    return kept;
  }

  readonly #compare = (a: Ranked, b: Ranked): number => {
    const { index, meter } = this.#context;
    meter.spend(stepsPerComparison);
    if (a.value !== b.value) {
      if (a.value === undefined || b.value === undefined) return a.value === undefined ? 1 : -1;
      return a.value < b.value ? -this.#direction : this.#direction;
    }
    const age = index.revisionOf(a.id) - index.revisionOf(b.id);
    return this.#direction * (age || index.compareKeys(a.id, b.id));
  };
}

function bytesOf(value: RankValue): number {
  return rankedBytes + (typeof value === "string" ? value.length : 0);
}

const rankedBytes = 100;
const stepsPerComparison = 40;
/** The fewest matches that are worth sorting. */
const batchMin = 64;
