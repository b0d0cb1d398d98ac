import { limits } from "../base/limits.ts";

/** The clocks of a machine, in ms. */
export interface MachineClocks {
  /** Unix time. It jumps when an operator or NTP sets the clock. */
  wallMs(): number;
  /** Monotonic time. On Linux it stops while the machine is suspended. */
  runningMs(): number;
  /**
   * System uptime, including time suspended; NaN if unknown. Slow to query, and only in whole seconds on some
   * systems.
   */
  upMs(): number;
}

/** Minimum interval between wall-clock checks, each of which costs as much as reading the monotonic clock. */
const checkIntervalMs = 1;

/**
 * A monotonic clock that keeps advancing while the machine is suspended. A suspend shifts the wall clock
 * relative to the system's monotonic clock. Only then is the uptime queried, to distinguish a suspend from
 * the wall clock being set. A frozen wall clock would hide a suspend, so the uptime is queried in that case
 * too.
 */
export class SteadyTime {
  readonly #clocks: MachineClocks;
  /** Offsets of the wall clock and of the uptime from the system's monotonic clock. */
  #wallAheadMs: number;
  readonly #upAheadMs: number;
  #nextCheckMs: number;
  /** Wall-clock time at the last check. */
  #wallMs: number;
  #sleptMs = 0;
  #movedMs = Number.NEGATIVE_INFINITY;

  constructor(clocks: MachineClocks) {
    this.#clocks = clocks;
    const runningMs = clocks.runningMs();
    this.#wallMs = clocks.wallMs();
    this.#wallAheadMs = this.#wallMs - runningMs;
    this.#upAheadMs = clocks.upMs() - runningMs;
    this.#nextCheckMs = runningMs + checkIntervalMs;
  }

  /** Returns the current monotonic time. A suspend is detected within 1 ms after the machine resumes. */
  monotonicMs(): number {
    const runningMs = this.#clocks.runningMs();
    if (runningMs >= this.#nextCheckMs) this.#checkWallClock(runningMs);
    return runningMs + this.#sleptMs;
  }

  /** Checks the wall clock, and returns the monotonic time in ms at which a jump was last detected. */
  movedMs(): number {
    this.#checkWallClock(this.#clocks.runningMs());
    return this.#movedMs;
  }

  #checkWallClock(runningMs: number): void {
    const wallMs = this.#clocks.wallMs();
    const isFrozen = wallMs === this.#wallMs && runningMs >= this.#nextCheckMs;
    const hasMoved = Math.abs(wallMs - runningMs - this.#wallAheadMs) > limits.wallClockUnsteadyMs;
    this.#wallMs = wallMs;
    this.#nextCheckMs = runningMs + checkIntervalMs;
    if (!hasMoved && !isFrozen) return;
    const sleptMs = this.#clocks.upMs() - runningMs - this.#upAheadMs;
    if (sleptMs - this.#sleptMs > limits.sleepMsMin) this.#sleptMs = sleptMs;
    if (!hasMoved) return;
    this.#wallAheadMs = wallMs - runningMs;
    this.#movedMs = runningMs + this.#sleptMs;
  }
}
