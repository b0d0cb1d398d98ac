import type { Context } from "./context.ts";

/** Sums scores by document, in a map for a few of an index's documents, and in an array for many. */
export class ScoreTable {
  readonly #sums: Map<number, number> | Float64Array;

  /** At most `count` documents get a score, and their IDs are below `idLimit`. */
  constructor(count: number, idLimit: number, hold: Context["hold"]) {
    const [mapBytes, arrayBytes] = [count * mapEntryBytes, idLimit * 8];
    hold(Math.min(mapBytes, arrayBytes));
    this.#sums = mapBytes < arrayBytes ? new Map() : new Float64Array(idLimit).fill(Number.NaN);
  }

  get(id: number): number | undefined {
    const sums = this.#sums;
    if (sums instanceof Map) return sums.get(id);
    return Number.isNaN(sums[id]) ? undefined : sums[id];
  }

  add(id: number, score: number): void {
    const sum = (this.get(id) ?? 0) + score;
    if (this.#sums instanceof Map) this.#sums.set(id, sum);
    else this.#sums[id] = sum;
  }
}

const mapEntryBytes = 64;
