import { limits } from "../../base/limits.ts";
import type { LogIndex } from "../../raft/types.ts";

/** Replication lag: the part of the leader's log that a member has not applied yet. */
export interface Lag {
  readonly entries: number;
  /** Total payload bytes of the missing entries. */
  readonly bytes: number;
  /** Upper bound on the age of the oldest missing entry. */
  readonly ms: number;
}

/** A sample of the end of the log. It is recorded only if the log has grown since the previous sample. */
interface LogSample {
  readonly index: LogIndex;
  /** Total payload bytes up to this entry. */
  readonly bytes: number;
  /** Time of the previous sample. The new entries are not older than that. */
  readonly sinceMs: number;
  readonly atMs: number;
}

/**
 * Records when the log grew, to express a member's replication lag in bytes and milliseconds. The log is
 * sampled once per tick, so the cost does not depend on the write rate. Older samples (marks) are merged, so
 * they are less precise:
 *
 *     marks    ─┼───────┼───┼──┼─┼┼┼
 *              old                now
 */
export class LagHistory {
  #marks: LogSample[] = [];
  /** The first sample. Nothing is known about the time before it. */
  #first: LogSample | undefined;
  #sampledMs = 0;

  /** Records the end of the log, and the payload bytes appended since it was opened. */
  sample(nowMs: number, index: LogIndex, bytes: number): void {
    this.#first ??= { index, bytes, sinceMs: nowMs, atMs: nowMs };
    const last = this.#marks.at(-1) ?? this.#first;
    if (index < last.index) this.#truncate(index);
    if (index > last.index) this.#marks.push({ index, bytes, sinceMs: this.#sampledMs, atMs: nowMs });
    if (this.#marks.length > limits.lagMarks) this.#compact(nowMs);
    this.#sampledMs = nowMs;
  }

  /** Returns the lag of a member that has applied entry `index`, when the leader's log ends at `last`. */
  lagAt(index: LogIndex, last: LogIndex, nowMs: number): Lag {
    const entries = Math.max(0, last - index);
    const at = this.#markAfter(index);
    const mark = this.#marks[at];
    if (entries === 0 || this.#first === undefined) return { entries, bytes: 0, ms: 0 };
    // The missing entries were appended after the last sample.
    if (mark === undefined) return { entries, bytes: 0, ms: Math.ceil(nowMs - this.#sampledMs) };
    const before = this.#marks[at - 1] ?? this.#first;
    const bytesEach = (mark.bytes - before.bytes) / Math.max(1, mark.index - before.index);
    const newest = this.#marks.at(-1)!;
    const bytes = Math.round(newest.bytes - mark.bytes + (mark.index - index) * bytesEach);
    return { entries, bytes, ms: Math.ceil(nowMs - mark.sinceMs) };
  }

  /** Returns the position in `#marks` of the first mark after entry `index`. */
  #markAfter(index: LogIndex): number {
    let [from, to] = [0, this.#marks.length];
    while (from < to) {
      const middle = (from + to) >> 1;
      if (this.#marks[middle]!.index > index) to = middle;
      else from = middle + 1;
    }
    return from;
  }

  /** Drops the marks after `index`, where the log was truncated. */
  #truncate(index: LogIndex): void {
    this.#marks.length = this.#markAfter(index);
    if (this.#first!.index > index) this.#first = undefined;
  }

  /** Merges marks that are close together relative to their age. If that is not enough, drops the oldest. */
  #compact(nowMs: number): void {
    const kept: LogSample[] = [];
    for (const mark of this.#marks) {
      const before = kept.at(-1);
      const isClose = before !== undefined && mark.atMs - before.sinceMs <= (nowMs - mark.atMs) * coarseness;
      if (isClose) kept[kept.length - 1] = { ...mark, sinceMs: before.sinceMs };
      else kept.push(mark);
    }
    this.#marks = kept.slice(-thinnedMarks);
  }
}

/**
 * Maximum time span of a merged mark, as a fraction of its age. It bounds the overestimate of the lag in ms.
 */
const coarseness = 1 / 16;
/** Maximum number of marks left after merging. It is below `limits.lagMarks` so that merging runs rarely. */
const thinnedMarks = limits.lagMarks * 0.75;
