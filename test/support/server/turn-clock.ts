import { assert } from "../../../src/base/assert.ts";
import type { Clock, Timer } from "../../../src/platform/clock.ts";

/** The maximum event loop iterations per `run`. Only a connection in a busy loop reaches it. */
const turnsMax = 200_000;

/**
 * A manual clock and event loop. Time advances only through `advance`, or by `msPerLook` on each reading, and
 * the loop runs only in `run`.
 */
export class TurnClock implements Clock {
  /** The number of event loop iterations so far. */
  turns = 0;
  /** The number of calls of `monotonicMs`. Each advances the time by `msPerLook`. */
  looks = 0;
  msPerLook = 0;
  #ms = 1_700_000_000_000;
  #tasks: (() => void)[] = [];
  readonly #repeating: Set<() => void> = new Set();

  wallMs(): number {
    return this.#ms;
  }

  monotonicMs(): number {
    this.looks++;
    this.#ms += this.msPerLook;
    return this.#ms;
  }

  after(delayMs: number, task: () => void): Timer {
    const timer = this.every(delayMs, () => {
      timer.cancel();
      task();
    });
    return timer;
  }

  every(_intervalMs: number, task: () => void): Timer {
    this.#repeating.add(task);
    return { cancel: () => this.#repeating.delete(task) };
  }

  nextTurn(task: () => void): void {
    this.#tasks.push(task);
  }

  /** Advances the time, and runs the task of each timer once, whatever its delay. */
  advance(ms: number): void {
    this.#ms += ms;
    for (const task of [...this.#repeating]) if (this.#repeating.has(task)) task();
  }

  /**
   * Runs the event loop until it is idle. `io` performs one iteration's I/O, and returns whether there was
   * any.
   */
  run(io: () => boolean): void {
    for (let turns = 0; turns < turnsMax; turns++) {
      this.turns++;
      const isBusy = io();
      const tasks = this.#tasks;
      this.#tasks = [];
      if (!isBusy && tasks.length === 0) return;
      for (const task of tasks) task();
    }
    assert(false, "the event loop comes to rest");
  }
}
