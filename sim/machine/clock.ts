import type { Clock, Timer } from "../../src/platform/clock.ts";
import { SteadyTime } from "../../src/platform/steady-time.ts";
import type { Prng } from "../prng.ts";
import type { SimEvent } from "../world/scheduler.ts";
import type { MachineTime } from "./machine-time.ts";
import type { SimProcess } from "./process.ts";

export interface SimClockOptions {
  /** The duration of one event loop iteration, which is longer on a slow CPU. */
  readonly turnMs: number;
  /** The maximum delay with which timers fire. */
  readonly latenessMs: number;
}

/** As in Node.js, shorter delays are rounded up to this. */
const delayMsMin = 1;
/** Tolerance for floating-point error in sums of times. */
const roundingMs = 1e-6;

/**
 * The simulated Clock of one process. Its timers use the machine's monotonic clock and die with the process.
 */
export class SimClock implements Clock {
  readonly #process: SimProcess;
  readonly #time: MachineTime;
  readonly #random: Prng;
  readonly #options: SimClockOptions;
  readonly #startMs: number;
  readonly #steady: SteadyTime;

  constructor(process: SimProcess, time: MachineTime, random: Prng, options: SimClockOptions) {
    this.#process = process;
    this.#time = time;
    this.#random = random;
    this.#options = options;
    this.#startMs = time.monotonicMs();
    this.#steady = new SteadyTime({
      wallMs: () => this.wallMs(),
      runningMs: () => time.monotonicMs() - this.#startMs,
      upMs: () => time.upMs(),
    });
  }

  wallMs(): number {
    return Math.floor(this.#time.wallMs());
  }

  /** Returns the time since the process started. */
  monotonicMs(): number {
    return this.#steady.monotonicMs();
  }

  get movedMs(): number {
    return this.#steady.movedMs();
  }

  after(delayMs: number, task: () => void): Timer {
    return new SimTimer(this.#process, this.#time, delayMs, this.#lateness, task).once();
  }

  every(intervalMs: number, task: () => void): Timer {
    return new SimTimer(this.#process, this.#time, intervalMs, this.#lateness, task).again();
  }

  nextTurn(task: () => void): void {
    this.#process.after(this.#options.turnMs, task);
  }

  #lateness = (): number => (this.#random.uint32() / 2 ** 32) * this.#options.latenessMs;
}

class SimTimer implements Timer {
  readonly #process: SimProcess;
  readonly #time: MachineTime;
  readonly #delayMs: number;
  readonly #lateness: () => number;
  readonly #task: () => void;
  /** The due time on the monotonic clock. */
  #dueMs = 0;
  #repeats = false;
  #event: SimEvent | undefined;

  constructor(
    process: SimProcess,
    time: MachineTime,
    delayMs: number,
    lateness: () => number,
    task: () => void,
  ) {
    this.#process = process;
    this.#time = time;
    this.#delayMs = Math.max(delayMsMin, delayMs);
    this.#lateness = lateness;
    this.#task = task;
    process.timers.add(this);
  }

  once(): this {
    this.#dueMs = this.#time.monotonicMs() + this.#delayMs;
    this.#plan(this.#time.trueMsUntil(this.#dueMs) + this.#lateness());
    return this;
  }

  again(): this {
    this.#repeats = true;
    return this.once();
  }

  cancel(): void {
    this.#repeats = false;
    this.#process.timers.delete(this);
    if (this.#event !== undefined) this.#event.isCancelled = true;
  }

  #plan(delayMs: number): void {
    const { scheduler } = this.#process;
    if (this.#event === undefined) this.#event = this.#process.after(delayMs, () => this.#ring());
    else scheduler.again(this.#event, scheduler.nowMs + delayMs);
  }

  /** Fires the timer, or reschedules it if the clock stopped or slowed down and it is not yet due. */
  #ring(): void {
    if (this.#time.monotonicMs() < this.#dueMs - roundingMs) {
      this.#plan(this.#time.trueMsUntil(this.#dueMs));
      return;
    }
    this.#task();
    // The next interval starts now, however late this tick was. Missed ticks are not made up.
    if (this.#repeats) this.once();
    else this.#process.timers.delete(this);
  }
}
