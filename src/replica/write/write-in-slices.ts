import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Origin } from "../contract.ts";
import { WaitList } from "../hold.ts";

/**
 * Runs a long write on an in-memory node in small steps (slices), for a few milliseconds per event loop
 * iteration. Other writes wait until it is done.
 */
export class WriteInSlices {
  /** The clients whose requests wait until the write is done. */
  readonly held: WaitList;
  readonly #clock: Clock;
  #origin: Origin | undefined;
  #onEnded: () => void = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
    this.held = new WaitList(clock, "longWrite");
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

  /** Whether the running write belongs to this origin, whose next command then has to wait. */
  isOf(origin: Origin): boolean {
    return origin === this.#origin;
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
    this.#origin = undefined;
    if (!origin.isGone) origin.answered();
    this.held.release();
    this.#onEnded();
  }
}
