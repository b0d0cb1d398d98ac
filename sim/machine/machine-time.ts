import { assert } from "../../src/base/assert.ts";
import { limits } from "../../src/base/limits.ts";
import type { Scheduler } from "../world/scheduler.ts";

export interface MachineTimeOptions {
  /** The wall time at the start of the run, in ms since 1970. Differences between machines are clock skew. */
  readonly wallMs: number;
  /** The speed of the machine's clocks relative to true time: 1.1 runs 10 % fast. */
  readonly rate: number;
}

/** How far the clocks of a machine have been from true time so far. */
interface Errors {
  rateMin: number;
  rateMax: number;
  /** The extremes of wall time minus the true time since the start of the run. */
  offsetMinMs: number;
  offsetMaxMs: number;
  /** The true time for which the monotonic clock was stopped. */
  stoppedMs: number;
}

/** The clocks of a machine, which outlive its processes. They can drift, jump, freeze and stop. */
export class MachineTime {
  readonly #scheduler: Scheduler;
  #rate: number;
  /** Wall time minus monotonic time. */
  #wallOffsetMs: number;
  #frozenWallMs: number | undefined;
  /** The reading of the monotonic clock at the true time `#sinceMs`. */
  #atMs = 0;
  /** The true time of the reading `#atMs`. The clock has run since then, unless it is stopped. */
  #sinceMs: number;
  #isStopped = false;
  /** The true time at which the machine went to sleep, or undefined if it is awake. */
  #asleepSinceMs: number | undefined;
  #sleptMs = 0;
  /** The monotonic time to which `spend` has advanced the clocks. */
  #spentToMs = 0;
  readonly #errors: Errors;
  /** The uptime in ms at which the wall clock last jumped significantly. */
  wallSetMs: number = Number.NEGATIVE_INFINITY;

  constructor(scheduler: Scheduler, { wallMs, rate }: MachineTimeOptions) {
    assert(rate > 0, "clocks go forward");
    this.#scheduler = scheduler;
    this.#rate = rate;
    this.#wallOffsetMs = wallMs;
    this.#sinceMs = scheduler.nowMs;
    const offsetMs = wallMs - scheduler.nowMs;
    this.#errors = { rateMin: 1, rateMax: 1, offsetMinMs: offsetMs, offsetMaxMs: offsetMs, stoppedMs: 0 };
  }

  errors(): Readonly<Errors> {
    this.#recordErrors();
    return this.#errors;
  }

  monotonicMs(): number {
    const passedMs = this.#isStopped ? 0 : (this.#scheduler.nowMs - this.#sinceMs) * this.#rate;
    return Math.max(this.#atMs + passedMs, this.#spentToMs);
  }

  /** Advances the clocks within one event. The process must be paused for the returned true time. */
  spend(ms: number): number {
    this.#spentToMs = this.monotonicMs() + ms;
    return this.#sinceMs + (this.#spentToMs - this.#atMs) / this.#rate - this.#scheduler.nowMs;
  }

  wallMs(): number {
    return this.#frozenWallMs ?? this.monotonicMs() + this.#wallOffsetMs;
  }

  /** Returns the uptime: monotonic time plus the time that the machine slept. */
  upMs(): number {
    return this.monotonicMs() + this.#sleptMs;
  }

  /** Returns the true time until the monotonic clock reaches `monotonicMs` at its current rate. */
  trueMsUntil(monotonicMs: number): number {
    return Math.max(0, monotonicMs - this.monotonicMs()) / this.#rate;
  }

  set rate(rate: number) {
    assert(rate > 0, "clocks go forward");
    this.#settle();
    this.#rate = rate;
  }

  /** Sets the wall clock forward or back. */
  jumpWall(byMs: number): void {
    this.#recordErrors();
    this.#wallOffsetMs += byMs;
    if (Math.abs(byMs) > limits.wallClockOffMsMax) this.wallSetMs = this.upMs();
  }

  freezeWall(): void {
    this.#frozenWallMs = this.wallMs();
  }

  /** Unfreezes the wall clock, which jumps to where it would have been. That does not count as setting it. */
  thawWall(): void {
    this.#recordErrors();
    this.#frozenWallMs = undefined;
  }

  /**
   * Stops all clocks, as in a suspended virtual machine, which never notices that time has passed. The
   * process must be paused.
   */
  stop(): void {
    this.#settle();
    this.#isStopped = true;
  }

  /**
   * Stops the monotonic clock, as Linux does during system sleep. The wall clock is correct on wake-up. The
   * process must be paused.
   */
  sleep(): void {
    this.stop();
    this.#asleepSinceMs = this.#scheduler.nowMs;
  }

  resume(): void {
    this.#settle();
    this.#isStopped = false;
    if (this.#asleepSinceMs === undefined) return;
    const sleptMs = (this.#scheduler.nowMs - this.#asleepSinceMs) * this.#rate;
    this.#asleepSinceMs = undefined;
    this.#sleptMs += sleptMs;
    this.#wallOffsetMs += sleptMs;
  }

  /** Must be called before a clock changes its speed or is set. */
  #recordErrors(): void {
    const errors = this.#errors;
    const offsetMs = this.wallMs() - this.#scheduler.nowMs;
    errors.rateMin = Math.min(errors.rateMin, this.#rate);
    errors.rateMax = Math.max(errors.rateMax, this.#rate);
    errors.offsetMinMs = Math.min(errors.offsetMinMs, offsetMs);
    errors.offsetMaxMs = Math.max(errors.offsetMaxMs, offsetMs);
  }

  #settle(): void {
    this.#recordErrors();
    if (this.#isStopped) this.#errors.stoppedMs += this.#scheduler.nowMs - this.#sinceMs;
    this.#atMs = this.monotonicMs();
    this.#sinceMs = this.#scheduler.nowMs;
  }
}
