import { Scheduler } from "../../sim/world/scheduler.ts";
import { Trace } from "../../sim/world/trace.ts";
import type { Clock, Timer } from "../../src/platform/clock.ts";
import { installClock } from "./test-clock.ts";

/** The virtual duration of an event loop iteration. It is not zero, so that timers fire during a busy loop. */
const turnMs = 0.25;
/** Longer than the timeout of `until`, whose error says more. */
const deadlineMs = 300_000;
const epochMs = Date.UTC(2030, 0, 1);

/**
 * A clock that jumps from one event to the next, and is the `testClock` until it is disposed. Computation takes no
 * time on it, so the order of events does not depend on the machine. It does not wait for real timers or I/O.
 *
 * The test fails if a task throws, or if the clock is still running after five virtual minutes.
 */
export class VirtualTime implements Clock, Disposable {
  readonly #scheduler = new Scheduler(new Trace());
  readonly #uninstall = installClock(this);
  readonly #pauses: Promise<unknown>[] = [];
  #isDisposed = false;

  constructor() {
    void this.#run(new Error(`the test has not finished after ${deadlineMs} ms of virtual time`));
  }

  wallMs(): number {
    return epochMs + Math.floor(this.#scheduler.nowMs);
  }

  monotonicMs(): number {
    return this.#scheduler.nowMs;
  }

  after(delayMs: number, task: () => void): Timer {
    const event = this.#scheduler.after(Math.max(1, delayMs), task);
    return {
      cancel() {
        event.isCancelled = true;
      },
    };
  }

  every(intervalMs: number, task: () => void): Timer {
    const repeat = (): void => {
      timer = this.after(intervalMs, repeat);
      task();
    };
    let timer = this.after(intervalMs, repeat);
    return { cancel: () => timer.cancel() };
  }

  nextTurn(task: () => void): void {
    this.#scheduler.after(turnMs, task);
  }

  /** Stops the time until `work` has settled. Use it for real I/O, which would otherwise race with the clock. */
  pauseFor<T>(work: Promise<T>): Promise<T> {
    this.#pauses.push(work);
    return work;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#uninstall();
  }

  /** Yields to the real event loop whenever the time has advanced, so that `setImmediate` still works. */
  async #run(timeout: Error): Promise<void> {
    while (!this.#isDisposed) {
      if (this.#pauses.length > 0) await Promise.allSettled(this.#pauses.splice(0));
      const { nowMs } = this.#scheduler;
      const shouldYield = (): boolean =>
        this.#isDisposed || this.#pauses.length > 0 || this.#scheduler.nowMs > nowMs;
      if (!(await this.#scheduler.runUntil(shouldYield, deadlineMs))) throw timeout;
    }
  }
}
