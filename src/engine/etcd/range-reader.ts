import { limits } from "../../base/limits.ts";
import { type Spend, stepsPerScannedChange, stepsPerShortElement } from "../costs.ts";
import { Budget, type Steps } from "../executor/long/budget.ts";
import {
  countRecords,
  countWithoutScan,
  forEachKey,
  forEachKeyAt,
  isScanFaster,
  type KeyRange,
  type VisitKey,
} from "../state/history/key-range.ts";
import type { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import type { Span } from "../storage/trees/item.ts";
import { compacted } from "./fault.ts";

/** Thrown if keys changed during a read of the current revision, and the history lacks their old versions. */
export class ReadOvertaken extends Error {}

/**
 * Reads keys as of one revision, in time slices. If writes run between the slices, it reads the remaining
 * keys from the MVCC history.
 */
export class RangeReader {
  readonly budget: Budget;
  readonly spend: Spend;
  /**
   * Whether the history shows the same keys as the current state did when the read began. It does not if
   * expired keys awaited removal, because only reads of the current state omit them.
   */
  mayUseHistory = true;
  /** The number of keys that `forEach` has examined and omitted, such as expired ones. */
  skippedKeys = 0;
  readonly #state: State;
  /** The past revision to read, or 0 for the state at the creation of this reader. */
  readonly #revision: number;
  readonly #startRevision: number;

  constructor(state: State, revision: number, spend: Spend, budget: Budget) {
    this.#state = state;
    this.#revision = revision;
    this.#startRevision = state.revision;
    this.spend = spend;
    this.budget = budget;
  }

  /**
   * Visits the keys of a range in order until `visit` returns false. Only the current revision can be read
   * with `isReversed`. Throws ReadOvertaken, or EtcdFault if a past revision is compacted meanwhile.
   */
  *forEach(range: KeyRange, isReversed: boolean, visit: VisitKey): Steps {
    const { budget, spend } = this;
    const state = this.#state;
    let rest: KeyRange | undefined = range;
    const charge = (key: Span, valueSteps: number): boolean => {
      if (!budget.spend(stepsPerKeyRead + key.length + valueSteps)) return true;
      const last = key.copy();
      rest = isReversed ? { from: range.from, to: last } : { from: keyAfter(last), to: range.to };
      return false;
    };
    const visitUntilSpent: VisitKey = (key, version) => {
      this.#checkValue(version);
      const { value } = version;
      return visit(key, version) && charge(key, value.storedLength + value.stepsToFormat());
    };
    const skip = (key: Span): boolean => {
      this.skippedKeys++;
      return charge(key, 0);
    };
    for (;;) {
      const part: KeyRange = rest;
      rest = undefined;
      const keyspace = state.etcdKeyspace;
      const revision = this.#pastRevision();
      if (revision === 0 || (isReversed && !state.history.hasChangesAfter(keyspace.db, revision)))
        forEachKey(keyspace, part, isReversed, visitUntilSpent, spend, skip);
      else if (isReversed) throw new ReadOvertaken();
      else forEachKeyAt(keyspace, state.history, part, revision, visitUntilSpent, { spend, skip });
      if (rest === undefined) return;
      yield;
    }
  }

  /** Counts the keys of a range. Throws like `forEach`. */
  *count(range: KeyRange): Steps<number> {
    const known =
      this.#revision === 0
        ? countWithoutScan(this.#state.etcdKeyspace, range, this.spend)
        : yield* this.#countFromChanges(range);
    if (known !== undefined) return known;
    let count = 0;
    yield* this.forEach(range, false, () => ++count > 0);
    return count;
  }

  /** Reads a key that `forEach` has visited. Throws like `forEach`. */
  read(key: Span, into: KeyVersion): void {
    const keyspace = this.#state.etcdKeyspace;
    const revision = this.#pastRevision();
    if (revision === 0) into.readRecord(keyspace, keyspace.locate(key.bytes, key.from, key.to));
    else this.#state.history.readAt(keyspace, key, revision, into, this.spend);
    this.#checkValue(into);
  }

  /**
   * Counts the keys of a range at the past revision from their current number and the changes since then.
   * Returns undefined if visiting the keys is faster.
   */
  *#countFromChanges(range: KeyRange): Steps<number | undefined> {
    const { budget } = this;
    const { history, etcdKeyspace } = this.#state;
    const changes = history.of(etcdKeyspace.db);
    let count = countRecords(etcdKeyspace, range);
    let position = changes.journal.seek(this.#revision + 1);
    // Changes that are appended between the slices are not in `count`, so they are not scanned.
    const end = changes.journal.tail;
    if (!isScanFaster(end - position, count)) return undefined;
    this.spend((end - position) * stepsPerScannedChange);
    while (position < end) {
      const scanned = Math.min(end - position, budget.countUntilSpent(stepsPerScannedChange));
      count -= changes.growth(position, scanned, range.from, range.to);
      position += scanned;
      if (budget.spend(scanned * stepsPerScannedChange)) yield;
      if (!isInHistory(this.#state, this.#revision)) throw compacted();
    }
    return count;
  }

  /** A read of the current revision must not fail as compacted, so it starts again if the history lacks a value. */
  #checkValue({ isValueOmitted }: KeyVersion): void {
    if (isValueOmitted && this.#revision === 0) throw new ReadOvertaken();
  }

  /** Returns the revision to read from the history, or 0 if the current keys are still the wanted ones. */
  #pastRevision(): number {
    const state = this.#state;
    if (state.revision === this.#startRevision && this.#revision === 0) return 0;
    const revision = this.#revision || this.#startRevision;
    if (this.#revision === 0 && !(this.mayUseHistory && isInHistory(state, revision)))
      throw new ReadOvertaken();
    if (!isInHistory(state, revision)) throw compacted();
    return revision;
  }
}

/** Whether the history can be read at a past revision. */
export function isInHistory({ history, etcdDatabase }: State, revision: number): boolean {
  return history.isKept(etcdDatabase) && revision >= history.oldest(etcdDatabase);
}

/** Returns the first key that sorts after `key`. */
export function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, zero]);
}

/** Returns the budget of one time slice of an etcd request, which is `scale` times the usual one. */
export function sliceBudget(scale: number = 1): Budget {
  return new Budget({ work: 0 }, scale * limits.etcdElementsPerSlice);
}

/** The cost of finding and encoding a key, apart from its bytes. */
export const stepsPerKeyRead: number = 2 * stepsPerShortElement;
const zero: Buffer = Buffer.alloc(1);
