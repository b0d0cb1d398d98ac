import { limits } from "../base/limits.ts";

/** The clocks of a machine, in ms. */
export interface MachineClocks {
  /** Time since 1970. Operators and time services set it. */
  wallMs(): number;
  /** Time that only grows. On Linux it stands still while the machine sleeps. */
  runningMs(): number;
  /** Time since the machine was started, sleep included. Slow to ask, and on some systems in whole seconds. NaN: not known. */
  upMs(): number;
}

/** Least time between two looks at the wall clock, each of which costs as much as reading the running clock. */
const lookEveryMs = 1;

/**
 * Monotonic time that goes on while the machine sleeps. After each sleep the wall clock has moved away from the running clock.
 * Only then is the machine asked whether it has slept, since the wall clock may also have been set. A wall clock that stands still
 * would hide a sleep, so the machine is asked in that case too.
 */
export class SteadyTime {
  readonly #clocks: MachineClocks;
  /** How far the wall clock, and the time since the machine's start, are ahead of the running clock. */
  #wallAheadMs: number;
  readonly #upAheadMs: number;
  #nextLookMs: number;
  /** The wall clock at the last look. */
  #wallMs: number;
  #sleptMs = 0;
  #movedMs = Number.NEGATIVE_INFINITY;

  constructor(clocks: MachineClocks) {
    this.#clocks = clocks;
    const runningMs = clocks.runningMs();
    this.#wallMs = clocks.wallMs();
    this.#wallAheadMs = this.#wallMs - runningMs;
    this.#upAheadMs = clocks.upMs() - runningMs;
    this.#nextLookMs = runningMs + lookEveryMs;
  }

  /** The time now. A sleep is noticed when the process has run for a millisecond after it. */
  monotonicMs(): number {
    const runningMs = this.#clocks.runningMs();
    if (runningMs >= this.#nextLookMs) this.#look(runningMs);
    return runningMs + this.#sleptMs;
  }

  /** When a jump of the wall clock was last noticed, in monotonic ms. Looks at the clock first. */
  movedMs(): number {
    this.#look(this.#clocks.runningMs());
    return this.#movedMs;
  }

  #look(runningMs: number): void {
    const wallMs = this.#clocks.wallMs();
    const standsStill = wallMs === this.#wallMs && runningMs >= this.#nextLookMs;
    const hasMoved = Math.abs(wallMs - runningMs - this.#wallAheadMs) > limits.wallClockUnsteadyMs;
    this.#wallMs = wallMs;
    this.#nextLookMs = runningMs + lookEveryMs;
    if (!hasMoved && !standsStill) return;
    const sleptMs = this.#clocks.upMs() - runningMs - this.#upAheadMs;
    if (sleptMs - this.#sleptMs > limits.sleepMsMin) this.#sleptMs = sleptMs;
    if (!hasMoved) return;
    this.#wallAheadMs = wallMs - runningMs;
    this.#movedMs = runningMs + this.#sleptMs;
  }
}
