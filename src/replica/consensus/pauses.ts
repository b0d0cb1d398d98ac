import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";

/** A span of monotonic time. */
interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * Maximum number of remembered pauses. Timeouts reach back a few seconds, in which far fewer pauses fit.
 */
const periodsMax = 1_024;

/**
 * Tracks the periods in which this member could not serve clients although nothing had failed, so that
 * timeouts do not count them. Either its own event loop was blocked (by a long command, a garbage collection
 * or a lack of CPU), or it waited for a long command that runs elsewhere or in slices.
 */
export class Pauses {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #toleranceMs: number;
  /** Disjoint pauses, oldest first. */
  readonly #periods: Period[] = [];
  #observedMs: number;
  #blockedMs = 0;

  /** The event loop counts as blocked once `awakeMs` has not been called for `toleranceMs`. */
  constructor(clock: Pick<Clock, "monotonicMs">, toleranceMs: number) {
    this.#clock = clock;
    this.#toleranceMs = toleranceMs;
    this.#observedMs = clock.monotonicMs();
  }

  /**
   * Returns the monotonic time without the periods in which the event loop was blocked. A blocked member
   * cannot receive messages, so only this time can count as silence of other members.
   */
  awakeMs(): number {
    const nowMs = this.#clock.monotonicMs();
    const blockedMs = nowMs - this.#observedMs - this.#toleranceMs;
    this.#observedMs = nowMs;
    if (blockedMs > 0) {
      reached("own-pause-not-counted");
      this.#blockedMs += blockedMs;
      this.#add(nowMs - blockedMs, nowMs);
    }
    return nowMs - this.#blockedMs;
  }

  /** Records that this member has been waiting for a long command for the last `ms` milliseconds. */
  waited(ms: number): void {
    this.awakeMs();
    this.#add(this.#observedMs - ms, this.#observedMs);
  }

  /** Returns the age at which an operation has timed out: `timeoutMs` plus the pauses within that age. */
  extend(timeoutMs: number): number {
    this.awakeMs();
    let ageMs = timeoutMs;
    for (let i = this.#periods.length - 1; i >= 0; i--) {
      const { fromMs, toMs } = this.#periods[i]!;
      if (toMs < this.#observedMs - ageMs) break;
      ageMs += toMs - fromMs;
    }
    return ageMs;
  }

  #add(startMs: number, toMs: number): void {
    const periods = this.#periods;
    let fromMs = startMs;
    while (periods.length > 0 && periods.at(-1)!.toMs >= fromMs)
      fromMs = Math.min(fromMs, periods.pop()!.fromMs);
    periods.push({ fromMs, toMs });
    if (periods.length > periodsMax) periods.shift();
  }
}
