import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";
import type { PauseStats } from "../contract.ts";

export interface PausesParts {
  readonly clock: Pick<Clock, "monotonicMs">;
  /** The event loop counts as blocked once `awakeMs` has not been called for this long. */
  readonly toleranceMs: number;
  /** Returns the time after which a command counts as hung. */
  readonly commandMsMax: () => number;
  /** Called after the event loop was blocked, with the duration. */
  readonly onBlocked?: (ms: number) => void;
}

/** A span of monotonic time. */
interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * A timeout grows by at most this many times the longest pause, and this many times `commandMsMax`. So a request
 * outlasts a few long commands, but an endless series of them does not suspend its timeout.
 */
const awaitedCommandsMax = 4;
const recentServiceMs = 1_000;

/**
 * Tracks the periods in which this member could not serve clients although nothing had failed, so that
 * timeouts do not count them. Either its own event loop was blocked (by a long command, a garbage collection
 * or a lack of CPU), or it waited for a long command that runs on another member or across several event loop
 * iterations.
 */
export class Pauses implements PauseStats {
  longCount = 0;
  longMs = 0;
  readonly #parts: PausesParts;
  /** Disjoint pauses, oldest first. */
  readonly #periods: Period[] = [];
  #observedMs: number;
  #blockedMs = 0;
  /** The end of the last interval in which no call of `awakeMs` was expected. */
  #sleepEndMs = Number.NEGATIVE_INFINITY;
  /** The end of the last pause that `longMs` includes. */
  #countedToMs = Number.NEGATIVE_INFINITY;
  /** The value of `longMs` at the last call of `compensated`. */
  #compensatedMs = 0;

  constructor(parts: PausesParts) {
    this.#parts = parts;
    this.#observedMs = parts.clock.monotonicMs();
  }

  /**
   * Returns the monotonic time without the periods in which the event loop was blocked. A blocked member
   * cannot receive messages, so only this time can count as silence of other members.
   */
  awakeMs(): number {
    const nowMs = this.#parts.clock.monotonicMs();
    const gapMs = nowMs - Math.max(this.#observedMs, Math.min(this.#sleepEndMs, nowMs));
    const blockedMs = gapMs - this.#parts.toleranceMs;
    this.#observedMs = nowMs;
    if (blockedMs > 0) {
      reached("own-pause-not-counted");
      this.#blockedMs += blockedMs;
      this.#add(nowMs - blockedMs, nowMs);
      this.#parts.onBlocked?.(gapMs);
    }
    return nowMs - this.#blockedMs;
  }

  /** Announces that `awakeMs` may not be called for `ms`, because the member defers its next tick. 0 ends that interval. */
  sleep(ms: number): void {
    const nowMs = this.#parts.clock.monotonicMs();
    this.#sleepEndMs = ms > 0 ? nowMs + ms : Math.min(this.#sleepEndMs, nowMs);
  }

  /** Records that this member has been waiting for a long command for the last `ms` milliseconds. */
  waited(ms: number): void {
    this.awakeMs();
    this.#add(this.#observedMs - ms, this.#observedMs);
  }

  extend(timeoutMs: number): number {
    return this.#extend(timeoutMs, awaitedCommandsMax);
  }

  /** Adds the pauses that fall within the timeout, up to `pausesMax` times the longest one. */
  #extend(timeoutMs: number, pausesMax: number): number {
    this.awakeMs();
    let ageMs = timeoutMs;
    let [pausedMs, longestMs] = [0, 0];
    for (let i = this.#periods.length - 1; i >= 0; i--) {
      const { fromMs, toMs } = this.#periods[i]!;
      if (toMs < this.#observedMs - ageMs) break;
      pausedMs += toMs - fromMs;
      longestMs = Math.max(longestMs, toMs - fromMs);
      ageMs = timeoutMs + Math.min(pausedMs, pausesMax * longestMs);
    }
    return Math.min(ageMs, timeoutMs + awaitedCommandsMax * this.#parts.commandMsMax());
  }

  get recentMs(): number {
    return this.#extend(recentServiceMs, limits.pausesMax) - recentServiceMs;
  }

  /**
   * Returns the duration of the long pauses since the last call of `compensated`, by which leases must be
   * extended. Returns 0 until that is worth a log entry.
   */
  uncompensatedMs(): number {
    this.awakeMs();
    const ms = this.longMs - this.#compensatedMs;
    return ms < limits.longPauseMs ? 0 : ms;
  }

  /** Records that leases were extended by `ms`, or need no extension. */
  compensated(ms: number): void {
    this.#compensatedMs += ms;
  }

  #add(startMs: number, toMs: number): void {
    const periods = this.#periods;
    let fromMs = startMs;
    while (periods.length > 0 && periods.at(-1)!.toMs >= fromMs)
      fromMs = Math.min(fromMs, periods.pop()!.fromMs);
    periods.push({ fromMs, toMs });
    if (periods.length > limits.pausesMax) periods.shift();
    if (toMs - fromMs < limits.longPauseMs) return;
    if (fromMs > this.#countedToMs) this.longCount++;
    this.longMs += toMs - Math.max(fromMs, this.#countedToMs);
    this.#countedToMs = toMs;
  }
}
