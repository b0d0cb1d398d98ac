import { limits } from "../../base/limits.ts";
import type { LogIndex } from "../../raft/types.ts";

/** The value of `ReplayCost.totalMs` when an entry had been applied. */
interface Sample {
  readonly index: LogIndex;
  readonly totalMs: number;
}

/** The number of samples per `ReplayCost.limitMs` of work, and in total. */
const samplesPerLimit = 32;
const samplesMax = 1_024;
/** The part of the limit after which a snapshot begins. The rest is for the entries applied while it is written. */
const snapshotShare = 0.6;

/**
 * Measures how long this member took to apply log entries, as an estimate of how long a replay of them takes.
 * Their size is no such estimate: a script call of 100 bytes can run for seconds.
 */
export class ReplayCost {
  /** The time spent applying entries since the process started. */
  totalMs = 0;
  /** How long the newest snapshot takes to load. It is estimated unless this process has loaded it. */
  loadMs = 0;
  /** The part of `totalMs` that the newest snapshot covers. */
  #savedMs = 0;
  #samples: Sample[] = [{ index: 0, totalMs: 0 }];

  /** The longest acceptable replay. No snapshot is taken to avoid a replay that is faster than loading one. */
  get limitMs(): number {
    return Math.max(limits.replayMsMax, this.loadMs / snapshotShare);
  }

  get isSnapshotDue(): boolean {
    return this.totalMs - this.#savedMs > this.limitMs * snapshotShare;
  }

  get isOverLimit(): boolean {
    return this.totalMs - this.#savedMs > this.limitMs;
  }

  /** Records `ms` of work, after which `index` is the last entry that is completely applied. */
  add(index: LogIndex, ms: number): void {
    this.totalMs += ms;
    const last = this.#samples[this.#samples.length - 1]!;
    if (index === last.index || this.totalMs - last.totalMs < this.limitMs / samplesPerLimit) return;
    if (this.#samples.push({ index, totalMs: this.totalMs }) > samplesMax) this.#samples.shift();
  }

  /** Records the replay at startup, which ends at `index`. The cost of its individual entries is unknown. */
  replayed(index: LogIndex, ms: number): void {
    this.totalMs += ms;
    this.#samples = [{ index, totalMs: this.totalMs }];
  }

  /** Returns the time spent on the entries after `index`, or Infinity if it is unknown. */
  msAfter(index: LogIndex): number {
    if (index < this.#samples[0]!.index) return Number.POSITIVE_INFINITY;
    return this.totalMs - (this.#samples.find((sample) => sample.index >= index) ?? this).totalMs;
  }

  /** Records a new snapshot, which began when `totalMs` was `savedMs`. */
  saved(savedMs: number, loadMs: number): void {
    this.#savedMs = savedMs;
    this.loadMs = loadMs;
  }

  /** Records that the state was loaded from a snapshot that ends at `index`. */
  loaded(index: LogIndex, loadMs: number): void {
    this.saved(this.totalMs, loadMs);
    this.replayed(index, 0);
  }
}
