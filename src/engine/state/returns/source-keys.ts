import { type ApplyContext, hasExpired } from "../../storage/keys/apply-context.ts";
import type { Span } from "../../storage/trees/item.ts";

/** Consecutive pops from one key that share an expiry time. */
export interface PopRange {
  /** The number of the first pop. The range ends where the next one begins. */
  readonly since: number;
  /** How many of its pops are still recorded. */
  readonly pops: number;
  /** The expiry time (storage/keys/deadline.ts) that the key would have if it still held the elements; 0 for none. */
  readonly deadline: number;
}

/** Stores the ranges of each key, in ascending order. */
export interface PopRanges {
  readonly isEmpty: boolean;
  get(db: number, key: Span): readonly PopRange[];
  /** Removes the key if `ranges` is empty. */
  set(db: number, key: Span, ranges: readonly PopRange[]): void;
  clearDatabase(db: number): void;
}

/** Beyond this many ranges of one key, further pops join the last one. */
const rangesMax = 64;

/**
 * The lists and sorted sets whose popped elements may be put back. A pop usually removes its key, so a later DEL or
 * EXPIRE is recorded here. Pops are identified by ascending numbers, such as their revisions.
 */
export class SourceKeys {
  readonly #ranges: PopRanges;
  readonly #context: ApplyContext;

  constructor(ranges: PopRanges, context: ApplyContext) {
    this.#ranges = ranges;
    this.#context = context;
  }

  /** Records a pop from a key that had this expiry time. Before `introducedIn.guardedReturns`, `limit` is 1. */
  add(db: number, key: Span, pop: number, deadline: number, limit: number = rangesMax): void {
    const ranges = [...this.#ranges.get(db, key)];
    while (ranges.length > 0 && !this.#isLive(ranges[0]!)) ranges.shift();
    const last = ranges.at(-1);
    if (last !== undefined && this.#isLive(last) && (last.deadline === deadline || ranges.length >= limit))
      ranges[ranges.length - 1] = { ...last, pops: last.pops + 1, deadline: deadline || last.deadline };
    else ranges.push({ since: pop, pops: 1, deadline });
    this.#ranges.set(db, key, ranges);
  }

  /** Forgets a pop. */
  remove(db: number, key: Span, pop: number): void {
    const ranges = this.#ranges.get(db, key);
    const at = ranges.findLastIndex(({ since }) => since <= pop);
    if (at < 0) return;
    const range = ranges[at]!;
    const rest = range.pops > 1 ? [{ ...range, pops: range.pops - 1 }] : [];
    this.#ranges.set(db, key, ranges.toSpliced(at, 1, ...rest));
  }

  /** Returns the expiry time for the elements of a pop, or undefined if their key was deleted or has expired since. */
  deadlineOf(db: number, key: Span, pop: number): number | undefined {
    const range = this.#ranges.get(db, key).findLast(({ since }) => since <= pop);
    return range !== undefined && this.#isLive(range) ? range.deadline : undefined;
  }

  /** Applies a command such as EXPIRE. `change` maps the old expiry time to the new one. */
  changeDeadline(db: number, key: Span, change: (deadline: number) => number): void {
    const changed: PopRange[] = [];
    for (const range of this.#ranges.get(db, key)) {
      const deadline = this.#isLive(range) ? change(range.deadline) : range.deadline;
      const last = changed.at(-1);
      if (last?.deadline === deadline)
        changed[changed.length - 1] = { ...last, pops: last.pops + range.pops };
      else changed.push({ ...range, deadline });
    }
    if (changed.length > 0) this.#ranges.set(db, key, changed);
  }

  #isLive({ deadline }: PopRange): boolean {
    return !hasExpired(this.#context, deadline);
  }
}
