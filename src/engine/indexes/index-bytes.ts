import type { SearchIndex } from "./search-index.ts";

/** The memory of all indexes, as running totals, because each write may need them. */
export class IndexBytes {
  resident = 0;
  /** The part of `resident` that holds marks. */
  marks = 0;
  /** The indexes that have kept documents for queries that have ended. */
  readonly withGarbage: Set<SearchIndex> = new Set();

  /** Adds an index to the totals after it has changed, or with a `sign` of -1 subtracts it before. */
  count(index: SearchIndex, sign: 1 | -1): void {
    this.resident += sign * index.residentBytes;
    this.marks += sign * index.marks.usedBytes;
    if (sign > 0 && index.hasGarbage) this.withGarbage.add(index);
    else if (sign > 0) this.withGarbage.delete(index);
  }
}
