import type { Configuration } from "./configuration.ts";

/**
 * The cache of configurations that need no further search. If two configurations differ only in their
 * linearized unknown writes, the one with a subset can reach everything that the other can, since the
 * remaining writes may still be added. A configuration therefore counts as visited if one with a subset of
 * its unknown writes was.
 */
export class Memory {
  size = 0;
  bytes = 0;
  /** The number of set comparisons so far, a measure of the cost of all lookups. */
  comparisons = 0;
  /** The visited sets of unknown writes, by the cache key of the rest of the configuration. */
  readonly #sets: Map<string, bigint[]> = new Map();

  /** Adds a configuration. Returns false if it counts as already visited. */
  add(configuration: Configuration): boolean {
    const { optionals, isOptionalLast } = configuration;
    const name = configuration.name();
    const free = this.#sets.get(name) ?? [];
    if (this.#holdsSubset(free, optionals)) return false;
    // Fewer moves are tried after an unknown write, so a failure there says nothing about other
    // configurations.
    const place = isOptionalLast ? `${name}?` : name;
    const sets = isOptionalLast ? (this.#sets.get(place) ?? []) : free;
    if (isOptionalLast && this.#holdsSubset(sets, optionals)) return false;
    if (sets.length === 0) this.bytes += place.length;
    sets.push(optionals);
    this.#sets.set(place, sets);
    this.size++;
    return true;
  }

  #holdsSubset(sets: readonly bigint[], set: bigint): boolean {
    this.comparisons += sets.length;
    const others = ~set;
    return sets.some((known) => (known & others) === 0n);
  }
}
