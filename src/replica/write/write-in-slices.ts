import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import type { Clock } from "../../platform/clock.ts";
import { FULL, type Origin, type Verdict } from "../contract.ts";

/** A long write at a node without a log: a few milliseconds a turn. Other writes wait until it is done. */
export class WriteInSlices {
  readonly #clock: Clock;
  #origin: Origin | undefined;
  readonly #waiting = new Set<Origin>();
  #onEnded: () => void = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isUnderWay(): boolean {
    return this.#origin !== undefined;
  }

  /** Resolves when no long write is under way. */
  get ended(): Promise<void> {
    if (!this.isUnderWay) return Promise.resolve();
    return new Promise((resolve) => {
      this.#onEnded = resolve;
    });
  }

  /** Begins to carry out a write, whose reply is written by its last slice. */
  begin(origin: Origin, slice: Slice): void {
    assert(!this.isUnderWay, "one long write runs at a time");
    this.#origin = origin;
    this.#goOnSoon(slice);
  }

  /** Whether the write is this origin's: its next command has to wait. */
  isOf(origin: Origin): boolean {
    return origin === this.#origin;
  }

  /** Refuses a command for now. The origin is told to offer it again when the write is done. */
  later(origin: Origin): Verdict {
    this.#waiting.add(origin);
    return FULL;
  }

  #goOnSoon(slice: Slice): void {
    this.#clock.nextTurn(() => {
      const untilMs = this.#clock.monotonicMs() + limits.applyMsPerTurn;
      while (!slice()) {
        if (this.#clock.monotonicMs() < untilMs) continue;
        this.#goOnSoon(slice);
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
