import type { Clock, Timer } from "../../platform/clock.ts";

/** The timer resolution. Delays are rounded up to a multiple of this. */
const slotMs = 20;

/**
 * Schedules a callback for many items, each with its own delay. It uses one timer, which runs only while
 * items are pending.
 */
export class Retries<T> {
  readonly #clock: Clock;
  readonly #due: (item: T) => void;
  readonly #slots = new Map<number, T[]>();
  #timer: Timer | undefined;
  #slot = 0;

  constructor(clock: Clock, due: (item: T) => void) {
    this.#clock = clock;
    this.#due = due;
  }

  after(delayMs: number, item: T): void {
    if (this.#timer === undefined) {
      this.#slot = this.#now;
      this.#timer = this.#clock.every(slotMs, () => this.#tick());
    }
    const slot = this.#now + Math.max(1, Math.ceil(delayMs / slotMs));
    const items = this.#slots.get(slot);
    if (items === undefined) this.#slots.set(slot, [item]);
    else items.push(item);
  }

  /** Drops all pending items and stops the timer. */
  clear(): void {
    this.#slots.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  get #now(): number {
    return Math.floor(this.#clock.monotonicMs() / slotMs);
  }

  #tick(): void {
    const now = this.#now;
    for (; this.#slot <= now; this.#slot++) {
      const items = this.#slots.get(this.#slot);
      if (items === undefined) continue;
      this.#slots.delete(this.#slot);
      for (const item of items) this.#due(item);
    }
    if (this.#slots.size === 0) this.clear();
  }
}
