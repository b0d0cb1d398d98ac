import { assert } from "../base/assert.ts";
import { reached } from "../base/reached.ts";
import { decodeConfiguration } from "./configuration.ts";
import { Membership } from "./membership.ts";
import {
  CONFIGURATION,
  type Entry,
  type EntryId,
  type LogIndex,
  type LogView,
  type Restored,
  type Snapshot,
  type Term,
} from "./types.ts";

/** Estimated overhead per entry in bytes: its object, and its header in a message and on disk. */
const entryOverheadBytes = 64;

export function bytesOf(entry: Entry): number {
  return entry.payload.length + entryOverheadBytes;
}

/** A disk write that was handed to the host application but is not yet reported as durable. */
interface PendingWrite {
  readonly number: number;
  /**
   * The last index that this write makes durable. It is lowered if entries of the write are truncated in the
   * meantime.
   */
  lastIndex: LogIndex;
  readonly snapshot: Snapshot | undefined;
}

/**
 * The Raft log: durable entries stored by the host, followed by an in-memory tail that is not yet known to be
 * durable.
 *
 *     snapshot │   view (in the host)      │       tail (in memory)
 *     ─────────┼───────────────────────────┼──────────────┬───────────────┐
 *              firstIndex                  #tailStart     #givenIndex     lastIndex
 *                                           (being written) (not yet in a write)
 *
 * While a snapshot is being installed, it replaces the view, and firstIndex is the index after the snapshot.
 *
 * Invariants:
 * - commitIndex <= lastIndex, and no entry up to commitIndex is ever replaced;
 * - stableIndex <= #givenIndex <= lastIndex. Entries up to stableIndex are durable *and* part of this log: an
 *   entry that was written, truncated and appended again only becomes stable when it is written again;
 * - the whole tail is in memory, so that new entries can be sent while they are being written.
 */
export class Log {
  readonly membership: Membership;
  commitIndex: LogIndex;
  stableIndex: LogIndex;

  readonly #view: LogView;
  #tail: Entry[] = [];
  #tailStart: LogIndex;
  #givenIndex: LogIndex;
  /** The snapshot received from the leader, until the host reports it as durable. */
  #installing: Snapshot | undefined;
  #isSnapshotGiven = false;
  readonly #writes: PendingWrite[] = [];
  /** The highest index up to which the state machine has been allowed to apply entries. */
  #applyIndex: LogIndex;

  constructor({ log, configurations, commitIndex = 0, appliedIndex = 0 }: Restored) {
    this.#view = log;
    this.membership = new Membership(log.snapshot, configurations);
    this.stableIndex = log.lastIndex;
    this.#givenIndex = log.lastIndex;
    this.#tailStart = log.lastIndex + 1;
    this.#applyIndex = Math.max(log.snapshot.index, appliedIndex);
    this.commitIndex = Math.max(this.#applyIndex, commitIndex);
    assert(this.commitIndex <= log.lastIndex, "what is committed is in the log or in the snapshot");
    this.membership.commitTo(this.commitIndex);
  }

  get firstIndex(): LogIndex {
    return this.#installing === undefined ? this.#view.firstIndex : this.#installing.index + 1;
  }

  get lastIndex(): LogIndex {
    return this.#tailStart + this.#tail.length - 1;
  }

  get last(): EntryId {
    const index = this.lastIndex;
    return { term: this.lastTerm, index };
  }

  get lastTerm(): Term {
    const term = this.termOf(this.lastIndex);
    assert(term !== undefined, "the term of the last entry must be known");
    return term;
  }

  get snapshot(): Snapshot {
    return this.#installing ?? this.#view.snapshot;
  }

  /** Returns the term of the entry at `index`, or undefined if it is compacted or past the end of the log. */
  termOf(index: LogIndex): Term | undefined {
    if (index >= this.#tailStart) return this.#tail[index - this.#tailStart]?.term;
    if (index === 0) return 0;
    if (this.#installing !== undefined)
      return index === this.#installing.index ? this.#installing.term : undefined;
    return this.#view.termOf(index);
  }

  has(id: EntryId): boolean {
    return this.termOf(id.index) === id.term;
  }

  /** Whether a log that ends with `last` is at least as up to date as this one (Raft paper 5.4.1). */
  isCoveredBy(last: EntryId): boolean {
    const term = this.lastTerm;
    return last.term > term || (last.term === term && last.index >= this.lastIndex);
  }

  /**
   * Returns entries starting at `from`: at least one and otherwise up to `bytesMax`, or none if `from` is
   * past the end. Returns undefined if the host must first load them from disk.
   */
  entries(from: LogIndex, bytesMax: number): readonly Entry[] | undefined {
    assert(from >= this.firstIndex, "compacted entries must not be requested");
    if (from >= this.#tailStart) return sliceByBytes(bytesMax, this.#tail, from - this.#tailStart);
    const kept = this.#view.entries(from, bytesMax);
    if (kept === undefined) return undefined;
    assert(kept[0]?.index === from, "LogView.entries must start at the requested index");
    // Drop the host's entries that overlap the in-memory tail. They were truncated, or are not yet reported
    // as durable.
    return kept.at(-1)!.index < this.#tailStart ? kept : kept.slice(0, this.#tailStart - from);
  }

  /**
   * Finds the last entry that could match another log, which has an entry of `term` at `index`. Skips all
   * entries of later terms in one step. Both logs are known to match up to `floor`.
   */
  lastShared(index: LogIndex, term: Term, floor: LogIndex): EntryId {
    let at = Math.min(index, this.lastIndex);
    let localTerm = this.termOf(at);
    while (localTerm !== undefined && localTerm > term && at > floor) localTerm = this.termOf(--at);
    return { index: at, term: localTerm ?? 0 };
  }

  /** Appends one entry, either proposed locally or received from the leader. */
  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "entry indexes must be consecutive");
    assert(entry.term >= this.lastTerm, "terms must not decrease along the log");
    this.#push(entry);
  }

  /**
   * Merges entries from the leader, whose predecessor must match this log. Only conflicting entries are
   * truncated, so that a delayed message cannot remove entries from a newer one (Raft paper 5.3, fig. 2,
   * AppendEntries rule 3). Returns false, and changes nothing, if a committed entry would be truncated.
   */
  merge(entries: readonly Entry[]): boolean {
    if (entries.some((entry) => this.#contradictsCommitted(entry))) return false;
    const start = entries.findIndex((entry) => entry.index > this.commitIndex && !this.has(entry));
    if (start < 0) {
      if (entries.length > 0) reached("append-repeated");
      return true;
    }
    this.#truncateFrom(entries[start]!.index);
    for (let i = start; i < entries.length; i++) this.append(entries[i]!);
    return true;
  }

  /** Whether the leader's entry conflicts with the entry committed at the same index. */
  #contradictsCommitted({ index, term }: EntryId): boolean {
    if (index > this.commitIndex) return false;
    const localTerm = this.termOf(index);
    return localTerm === undefined ? term > this.snapshot.term : localTerm !== term;
  }

  /**
   * Whether this log contains the entry that precedes the leader's new entries. A compacted entry is
   * committed, so it always matches.
   */
  canFollow(previous: EntryId): boolean {
    if (previous.index < this.firstIndex - 1) reached("append-before-snapshot");
    return previous.index < this.firstIndex ? previous.index <= this.commitIndex : this.has(previous);
  }

  /** Commits all entries up to `index`. Does nothing if they are committed already. */
  commitTo(index: LogIndex): void {
    if (index <= this.commitIndex) return;
    assert(index <= this.lastIndex, "only what is in the log is committed");
    if (index > this.stableIndex) reached("committed-before-durable");
    this.commitIndex = index;
    this.membership.commitTo(index);
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: Snapshot): void {
    assert(snapshot.index > this.commitIndex, "a snapshot must be ahead of the commit index");
    if (this.lastIndex >= snapshot.index) reached("snapshot-installed-over-conflict");
    else if (this.lastIndex > this.commitIndex) reached("snapshot-installed-over-tail");
    this.#unstableFrom(this.commitIndex + 1);
    this.#tail = [];
    this.#tailStart = snapshot.index + 1;
    this.#givenIndex = snapshot.index;
    this.#installing = snapshot;
    this.#isSnapshotGiven = false;
    this.commitIndex = snapshot.index;
    this.membership.restore(snapshot);
  }

  /** Whether there are entries or a snapshot that have not yet been passed to the host for writing. */
  get isDirty(): boolean {
    return this.lastIndex > this.#givenIndex || (this.#installing !== undefined && !this.#isSnapshotGiven);
  }

  /** Hands the unwritten entries and any pending snapshot to the write with this sequence number. */
  takeForWrite(number: number): { snapshot: Snapshot | undefined; entries: readonly Entry[] } {
    const snapshot = this.#isSnapshotGiven ? undefined : this.#installing;
    const entries = this.#tail.slice(this.#givenIndex + 1 - this.#tailStart);
    this.#isSnapshotGiven = this.#installing !== undefined;
    this.#givenIndex = this.lastIndex;
    this.#writes.push({ number, lastIndex: this.lastIndex, snapshot });
    return { snapshot, entries };
  }

  /** Records that all writes up to and including this one are durable. */
  written(number: number): void {
    while (this.#writes.length > 0 && this.#writes[0]!.number <= number) {
      const { snapshot, lastIndex } = this.#writes.shift()!;
      if (snapshot !== undefined) this.#installed(snapshot);
      this.stableIndex = Math.max(this.stableIndex, lastIndex);
    }
    const stable = this.stableIndex + 1 - this.#tailStart;
    if (stable <= 0) return;
    const last = this.#tail[stable - 1]!;
    this.#tail = stable === this.#tail.length ? [] : this.#tail.slice(stable);
    this.#tailStart = this.stableIndex + 1;
    assert(
      this.#view.termOf(last.index) === last.term,
      "LogView must contain the entries reported as durable",
    );
  }

  /** The highest index that may be applied: committed, and durable on this member. It never decreases. */
  get applyIndex(): LogIndex {
    if (this.#installing === undefined)
      this.#applyIndex = Math.max(this.#applyIndex, Math.min(this.commitIndex, this.stableIndex));
    return this.#applyIndex;
  }

  #installed(snapshot: Snapshot): void {
    // A newer snapshot may have arrived meanwhile and still needs to be written.
    if (snapshot === this.#installing) this.#installing = undefined;
    else reached("newer-snapshot-while-installing");
    this.#applyIndex = Math.max(this.#applyIndex, snapshot.index);
  }

  #push(entry: Entry): void {
    this.#tail.push(entry);
    if (entry.kind === CONFIGURATION) this.membership.append(entry.index, decodeConfiguration(entry.payload));
  }

  #truncateFrom(index: LogIndex): void {
    if (index > this.lastIndex) return;
    assert(index > this.commitIndex, "what is committed is never truncated");
    reached("entries-replaced");
    if (index >= this.#tailStart) this.#tail = this.#tail.slice(0, index - this.#tailStart);
    else {
      reached("durable-entries-replaced");
      this.#tail = [];
      this.#tailStart = index;
    }
    this.#givenIndex = Math.min(this.#givenIndex, index - 1);
    this.#unstableFrom(index);
    this.membership.truncateFrom(index);
  }

  /**
   * Marks entries from `index` onward as no longer stable, whether they are already written or still being
   * written.
   */
  #unstableFrom(index: LogIndex): void {
    this.stableIndex = Math.min(this.stableIndex, index - 1);
    if (this.#writes.some(({ lastIndex }) => lastIndex >= index)) reached("entry-replaced-while-written");
    for (const write of this.#writes) write.lastIndex = Math.min(write.lastIndex, index - 1);
  }
}

function sliceByBytes(bytesMax: number, entries: readonly Entry[], start: number): readonly Entry[] {
  let end = start;
  let bytes = 0;
  while (end < entries.length) {
    bytes += bytesOf(entries[end]!);
    if (bytes > bytesMax && end > start) break;
    end++;
  }
  return entries.slice(start, end);
}
