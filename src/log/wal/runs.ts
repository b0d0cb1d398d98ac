import { assert } from "../../base/assert.ts";
import type { EntryId } from "../../raft/types.ts";

/**
 * Maps each log index to its term and the sequence number of its WAL record. A run is a range of entries of
 * the same term that were written consecutively, so every new term or truncation adds one run. In this
 * example, term 2 overwrites entries 3 to 5, which leaves runs a and b:
 *
 *     WAL records                              resulting log
 *     sequence   1 2 3 4 5 6 7 8 9 …           index   1 2 3 4 5 6
 *     index      1 2 3 4 5 3 4 5 6             run     a a b b b b
 *     term       1 1 1 1 1 2 2 2 2
 *                └a┘ dead  └──b──┘
 */
export class Runs {
  /** The index that was last passed to `reset`. */
  resetIndex = 0;
  /** The first and the last index of the log; first = last + 1 if it is empty. */
  firstIndex = 1;
  lastIndex = 0;

  readonly #indexes: number[] = [];
  readonly #terms: number[] = [];
  readonly #sequences: number[] = [];
  /** Term and index of the entry before `firstIndex`; undefined if unknown after compaction. */
  #before: EntryId | undefined;
  /**
   * Sequence number of the base record (snapshot marker) that the log starts with; 0 if it starts with an
   * ordinary entry.
   */
  #baseSequence = 0;
  /** True until the first record is added; that record may have any index. */
  #isNew = true;

  get isEmpty(): boolean {
    return this.lastIndex < this.firstIndex;
  }

  /** The index that the next entry must have; undefined if any index is allowed. */
  get nextIndex(): number | undefined {
    return this.#isNew ? undefined : this.lastIndex + 1;
  }

  /** The term of the last entry; 0 if unknown. */
  get lastTerm(): number {
    return this.termOf(this.lastIndex) ?? 0;
  }

  termOf(index: number): number | undefined {
    if (index === this.#before?.index) return this.#before.term;
    if (index < this.firstIndex || index > this.lastIndex) return undefined;
    return this.#terms[this.#runOf(index)]!;
  }

  sequenceOf(index: number): number {
    assert(index >= this.firstIndex && index <= this.lastIndex, "the index must be within the log");
    const run = this.#runOf(index);
    return this.#sequences[run]! + index - this.#indexes[run]!;
  }

  /**
   * Sequence number of the record that precedes `index` in the log (the previous entry or the base record); 0
   * if there is none. Recovery needs that record to know where the log continues.
   */
  sequenceBefore(index: number): number {
    return index > this.firstIndex ? this.sequenceOf(index - 1) : this.#baseSequence;
  }

  /** Returns the last index of the run (consecutively written entries of one term) that contains `index`. */
  endOfRun(index: number): number {
    const next = this.#indexes[this.#runOf(index) + 1];
    return next === undefined ? this.lastIndex : next - 1;
  }

  /**
   * The highest index whose record has a sequence number of at most `sequence`; `firstIndex - 1` if there is
   * none.
   */
  indexAt(sequence: number): number {
    let run = this.#sequences.length - 1;
    while (run >= 0 && this.#sequences[run]! > sequence) run--;
    if (run < 0) return this.firstIndex - 1;
    const end = run + 1 < this.#indexes.length ? this.#indexes[run + 1]! - 1 : this.lastIndex;
    const index = this.#indexes[run]! + sequence - this.#sequences[run]!;
    return Math.max(Math.min(end, index), this.firstIndex - 1);
  }

  /** Returns the reason why this entry cannot be appended, or undefined if it can. */
  appendError(id: EntryId): string | undefined {
    if (id.index < 1) return "an entry before the first one";
    if (this.#isNew) return undefined;
    if (id.index > this.lastIndex + 1) return `entry ${id.index} follows entry ${this.lastIndex}`;
    const before = this.termOf(id.index - 1);
    if (before !== undefined && id.term < before) return `term ${id.term} follows term ${before}`;
    return undefined;
  }

  /** Adds an entry that `appendError` has accepted. It replaces any entry with the same or a higher index. */
  add(term: number, index: number, sequence: number): void {
    if (index <= this.lastIndex || this.#isNew) this.#truncate(index);
    this.lastIndex = index;
    const run = this.#terms.length - 1;
    const extendsLastRun =
      run >= 0 &&
      this.#terms[run] === term &&
      this.#sequences[run]! + index - this.#indexes[run]! === sequence;
    if (extendsLastRun) return;
    this.#indexes.push(index);
    this.#terms.push(term);
    this.#sequences.push(sequence);
  }

  /** Empties the log and restarts it after `base`. `sequence` is the sequence number of the base record. */
  reset(base: EntryId, sequence: number): void {
    this.resetIndex = base.index;
    this.#dropRunsFrom(0);
    this.#isNew = false;
    this.#baseSequence = sequence;
    this.#before = { term: base.term, index: base.index };
    this.firstIndex = base.index + 1;
    this.lastIndex = base.index;
  }

  /** Records the term and index of the entry that precedes `firstIndex`. */
  setPrevious(id: EntryId): void {
    assert(id.index === this.firstIndex - 1, "the entry must directly precede the first index");
    this.#before = { term: id.term, index: id.index };
  }

  /** Drops the entries whose records have a sequence number below `sequence`. */
  dropBefore(sequence: number): void {
    const first = this.indexAt(sequence - 1) + 1;
    if (first === this.firstIndex) return;
    const term = this.termOf(first - 1);
    this.#before = term === undefined ? undefined : { term, index: first - 1 };
    const runs = first > this.lastIndex ? this.#indexes.length : this.#runOf(first);
    for (const column of [this.#indexes, this.#terms, this.#sequences]) column.splice(0, runs);
    this.firstIndex = first;
  }

  #truncate(index: number): void {
    let keep = this.#indexes.length;
    while (keep > 0 && this.#indexes[keep - 1]! >= index) keep--;
    this.#dropRunsFrom(keep);
    if (!this.#isNew && index > this.firstIndex) return;
    // The log is now empty, so it restarts at `index`.
    if (index !== this.firstIndex || this.#isNew) {
      this.#before = undefined;
      this.#baseSequence = 0;
    }
    this.firstIndex = index;
    this.#isNew = false;
  }

  #dropRunsFrom(keep: number): void {
    for (const column of [this.#indexes, this.#terms, this.#sequences]) column.length = keep;
  }

  /** Returns the array position of the last run that starts at or before `index`. */
  #runOf(index: number): number {
    let low = 0;
    let high = this.#indexes.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#indexes[middle]! <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
