interface Counter {
  /** The weight that was added since the key got this counter. */
  weight: number;
  /** An upper bound of the weight that the key had before that. */
  readonly error: number;
}

/**
 * Finds the keys with the largest total weight in bounded memory, with the Space-Saving algorithm. When all counters
 * are in use, the lower half is dropped at once. A reported weight is never too high, and is too low by at most
 * 2 / `capacity` of the total weight.
 */
export class TopKeys {
  total = 0;
  readonly #capacity: number;
  readonly #counters = new Map<string, Counter>();
  /** An upper bound of the weight of each key that has no counter. */
  #floor = 0;

  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  add(key: string, weight: number): void {
    this.total += weight;
    const counter = this.#counters.get(key);
    if (counter !== undefined) counter.weight += weight;
    else {
      if (this.#counters.size >= this.#capacity) this.#dropLowerHalf();
      this.#counters.set(key, { weight, error: this.#floor });
    }
  }

  /** Returns up to `count` keys with their weights, the largest first. */
  top(count: number): (readonly [key: string, weight: number])[] {
    const all = Array.from(this.#counters, ([key, { weight }]) => [key, weight] as const);
    return all.sort((a, b) => b[1] - a[1]).slice(0, count);
  }

  #dropLowerHalf(): void {
    const bounds = Float64Array.from(this.#counters.values(), ({ weight, error }) => weight + error);
    this.#floor = bounds.sort()[bounds.length >> 1]!;
    for (const [key, { weight, error }] of this.#counters)
      if (weight + error <= this.#floor) this.#counters.delete(key);
  }
}
