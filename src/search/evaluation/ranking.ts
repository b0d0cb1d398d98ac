import type { Context, Steps } from "./context.ts";
import { FirstItems } from "./sorting.ts";

/** What a match is ordered by. All values of one ranking have the same type, or are undefined. */
export type RankValue = number | string | undefined;

export interface Ranked {
  id: number;
  score: number;
  value: RankValue;
}

/** Keeps the first `count` matches in the order of README.md. */
export class Ranking {
  readonly #context: Context;
  readonly #direction: number;
  readonly #kept: FirstItems<Ranked>;
  /** The match that was dropped last. Its object is used for the next one. */
  #spare: Ranked | undefined;

  constructor(context: Context, count: number, isDescending: boolean) {
    this.#context = context;
    this.#direction = isDescending ? -1 : 1;
    this.#kept = new FirstItems(count, this.#compare);
  }

  add(id: number, score: number, value: RankValue): void {
    const match = this.#spare ?? { id, score, value };
    match.id = id;
    match.score = score;
    match.value = value;
    const dropped = this.#kept.add(match);
    this.#spare = dropped;
    if (dropped !== match) this.#context.hold(bytesOf(match) - (dropped ? bytesOf(dropped) : 0));
  }

  sorted(): Steps<Ranked[]> {
    return this.#kept.sorted(this.#context);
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

function bytesOf({ value }: Ranked): number {
  return rankedBytes + (typeof value === "string" ? value.length : 0);
}

const rankedBytes = 100;
const stepsPerComparison = 40;
