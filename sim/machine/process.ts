import { assert } from "../../src/base/assert.ts";
import type { Timer } from "../../src/platform/clock.ts";
import type { Prng } from "../prng.ts";
import type { EventOwner, Scheduler, SimEvent } from "../world/scheduler.ts";

/**
 * One run of a node's process. Its timers, disk completions and incoming messages wait while it is paused and
 * are dropped when it dies, so no code of a dead process runs.
 */
export class SimProcess implements EventOwner {
  /** The node id. */
  readonly id: string;
  readonly scheduler: Scheduler;
  /** Counts the steps taken, so that observers can tell when the process has run. */
  steps = 0;
  /** The timers that have neither ended nor been canceled. */
  readonly timers: Set<Timer> = new Set();
  #isAlive = true;
  #isPaused = false;
  readonly #random: Prng;
  /** Events that became due during the pause, in order. */
  #waiting: SimEvent[] = [];

  constructor(id: string, scheduler: Scheduler, random: Prng) {
    this.id = id;
    this.scheduler = scheduler;
    this.#random = random;
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  after(delayMs: number, task: () => void): SimEvent {
    return this.scheduler.after(delayMs, task, this);
  }

  /** Delivers an external event: immediately, on resume if the process is paused, or never if it is dead. */
  reach(task: () => void): void {
    if (!this.#isAlive) return;
    if (!this.#isPaused) {
      this.steps++;
      task();
    } else this.#waiting.push({ atMs: 0, number: 0, task, owner: this, isCancelled: false });
  }

  accepts(event: SimEvent): boolean {
    if (this.#isAlive && this.#isPaused) this.#waiting.push(event);
    this.steps++;
    return this.#isAlive && !this.#isPaused;
  }

  kill(): void {
    this.#isAlive = false;
    this.#waiting = [];
  }

  /** Pauses the process, as SIGSTOP, swapping or a long garbage collection would. */
  pause(): void {
    assert(this.#isAlive, "who is dead does not sleep");
    this.#isPaused = true;
  }

  /**
   * Resumes the process, making all delayed events due at once. Their order depends on where the event loop
   * was stopped, so it is chosen at random: in due order, internal events (timers, completions) first, or
   * external events first.
   */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    const sign = this.#random.pick([0, 1, -1]);
    const arrived = ({ number }: SimEvent) => (number === 0 ? sign : 0);
    waiting.sort((a, b) => arrived(a) - arrived(b));
    for (const event of waiting) this.scheduler.again(event, this.scheduler.nowMs);
  }
}
