import { limits } from "../../base/limits.ts";

/**
 * Maps revisions to write times with a resolution of about one second, so that OBJECT IDLETIME needs no
 * timestamp in each record. Older samples are downsampled. The data is local to this member and is lost on
 * restart.
 */
export class WriteTimes {
  readonly #revisions: number[] = [];
  readonly #times: number[] = [];

  /** Records that `revision` was the latest one at `nowMs`. */
  record(revision: number, nowMs: number): void {
    const last = this.#times.length - 1;
    if (last >= 0 && nowMs - this.#times[last]! < intervalMs) return;
    this.#revisions.push(revision);
    this.#times.push(nowMs);
    if (this.#times.length >= limits.writeTimesMax) this.#thin();
  }

  /**
   * Returns the approximate time at which `revision` was written: that of the last sample of an earlier
   * revision, or else the earliest known time. A sample is taken before a write unless one exists from the
   * last second, so the error is under a second until samples are downsampled.
   */
  timeOf(revision: number, nowMs: number): number {
    let low = 0;
    let high = this.#revisions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#revisions[middle]! < revision) low = middle + 1;
      else high = middle;
    }
    return this.#times[Math.max(0, low - 1)] ?? nowMs;
  }

  /** The latest revision at `timeMs`; 0 if it is not known. */
  revisionAt(timeMs: number): number {
    const later = this.#times.findIndex((time) => time > timeMs);
    return this.#revisions[later < 0 ? this.#revisions.length - 1 : later - 1] ?? 0;
  }

  /** Drops every second sample of the older half. */
  #thin(): void {
    const kept = (_: number, i: number): boolean => i >= limits.writeTimesMax / 2 || i % 2 === 0;
    this.#revisions.splice(0, Number.POSITIVE_INFINITY, ...this.#revisions.filter(kept));
    this.#times.splice(0, Number.POSITIVE_INFINITY, ...this.#times.filter(kept));
  }
}

const intervalMs = 1_000;
