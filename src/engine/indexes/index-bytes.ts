import { wasteBytesMin } from "../storage/memory/waste.ts";
import type { SearchIndex } from "./search-index.ts";

/** The memory of all indexes, as running totals, because each write may need them. */
export class IndexBytes {
  resident = 0;
  /** The part of `resident` that holds marks. */
  marks = 0;
  /** The indexes with garbage, or with enough gaps for defragmentation to start. */
  readonly fragmented: Set<SearchIndex> = new Set();
  #gaps = 0;
  /** The part of `#gaps` that is too small, in each index, for defragmentation to release it. */
  #keptGaps = 0;

  /**
   * The part of `resident` that does not count toward maxmemory, because it is free and can be released. The gaps that
   * are kept, with `otherKeptBytes`, count beyond those of one index.
   */
  gapsWith(otherKeptBytes: number): number {
    return this.#gaps - this.#keptGaps + Math.min(this.#keptGaps + otherKeptBytes, keptGapBytesMax);
  }

  /** Adds an index to the totals after it has changed, or with a `sign` of -1 subtracts it before. */
  count(index: SearchIndex, sign: 1 | -1): void {
    const { gapBytes } = index;
    this.resident += sign * index.residentBytes;
    this.marks += sign * index.marks.usedBytes;
    this.#gaps += sign * gapBytes;
    this.#keptGaps += sign * Math.min(gapBytes, keptGapBytesMax);
    if (sign > 0 && (gapBytes >= wasteBytesMin || index.hasGarbage)) this.fragmented.add(index);
    else if (sign > 0) this.fragmented.delete(index);
  }
}

/** An index has three arenas. */
const keptGapBytesMax = 3 * wasteBytesMin;
