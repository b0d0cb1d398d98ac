import { setImmediate as turn } from "node:timers/promises";
import type { Clock, Timer } from "../../src/platform/clock.ts";
import { repeatWhile } from "./until.ts";

interface Scheduled {
  atMs: number;
  readonly everyMs: number | undefined;
  readonly task: () => void;
}

/** Time that a test advances. A periodic timer fires once per step, as after a suspend, so months pass quickly. */
export class SteppedTime {
  wallMs: number = Date.UTC(2030, 0, 1);
  monotonicMs = 0;
  readonly #processes = new Set<Set<Scheduled>>();
  #pendingTurns = 0;

  /** Returns the clock of a new process. After `die`, it runs no more tasks. */
  newClock(): Clock & { die(): void } {
    const timers = new Set<Scheduled>();
    this.#processes.add(timers);
    const schedule = (delayMs: number, everyMs: number | undefined, task: () => void): Timer => {
      const timer = { atMs: this.monotonicMs + delayMs, everyMs, task };
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    };
    return {
      wallMs: () => this.wallMs,
      monotonicMs: () => this.monotonicMs,
      after: (ms, task) => schedule(ms, undefined, task),
      every: (ms, task) => schedule(ms, ms, task),
      nextTurn: (task) => {
        this.#pendingTurns++;
        setImmediate(() => {
          this.#pendingTurns--;
          if (this.#processes.has(timers)) task();
        });
      },
      die: () => void this.#processes.delete(timers),
    };
  }

  /** Advances by `ms`, `count` times, and lets the resulting work on simulated disks finish. */
  async step(ms: number, count: number = 1): Promise<void> {
    for (let done = 0; done < count; done++) {
      this.wallMs += ms;
      this.monotonicMs += ms;
      for (const timers of this.#processes)
        for (const timer of [...timers]) {
          if (timer.atMs > this.monotonicMs || !timers.has(timer)) continue;
          if (timer.everyMs === undefined) timers.delete(timer);
          else timer.atMs = this.monotonicMs + timer.everyMs;
          timer.task();
        }
      do await turn();
      while (this.#pendingTurns > 0);
    }
  }

  /** Advances in small steps until `work` has settled. */
  async finish<T>(work: Promise<T>): Promise<T> {
    let isDone = false;
    const done = (): void => {
      isDone = true;
    };
    work.then(done, done);
    await repeatWhile(
      () => !isDone,
      () => this.step(10),
    );
    return work;
  }
}
