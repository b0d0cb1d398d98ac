import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import type { Clock } from "../../platform/clock.ts";
import { FULL, type Origin, type Verdict } from "../contract.ts";

/**
 * Runs a long write on an in-memory node in small steps (slices), for a few milliseconds per event loop
 * iteration. Other writes wait until it is done.
 */
export class WriteInSlices {
  readonly #clock: Clock;
  #origin: Origin | undefined;
  readonly #waiting = new Set<Origin>();
  #onEnded: () => void = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isRunning(): boolean {
    return this.#origin !== undefined;
  }

  /** Resolves when no write is running. */
  get ended(): Promise<void> {
    if (!this.isRunning) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onEnded = resolve;
    });
  }

  /**
   * Starts a write. `slice` is called repeatedly until it returns true, and its last call writes the reply.
   */
  begin(origin: Origin, slice: Slice): void {
    assert(!this.isRunning, "one long write runs at a time");
    this.#origin = origin;
    this.#continueSoon(slice);
  }

  /**
   * Whether the running write belongs to this origin (client connection), whose next command then has to
   * wait.
   */
  isOf(origin: Origin): boolean {
    return origin === this.#origin;
  }

  /** Returns FULL (retry later), and calls the origin's `drain` when the write is done. */
  later(origin: Origin): Verdict {
    this.#waiting.add(origin);
    return FULL;
  }

  #continueSoon(slice: Slice): void {
    this.#clock.nextTurn(() => {
      const untilMs = this.#clock.monotonicMs() + limits.applyMsPerTurn;
      while (!slice()) {
        if (this.#clock.monotonicMs() < untilMs) continue;
        this.#continueSoon(slice);
        return;
      }
      this.#end();
    });
  }

  #end(): void {
    const origin = this.#origin!;
    const waiting = [...this.#waiting];
    this.#origin = undefined;
    this.#waiting.clear();
    if (!origin.isGone) origin.answered();
    for (const each of waiting) if (!each.isGone) each.drain();
    this.#onEnded();
  }
}
