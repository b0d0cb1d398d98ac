import { simLimits } from "../limits.ts";

/** Thrown when a run's simulated time stops advancing. */
export class StandStill extends Error {}

/**
 * Three shared numbers: the simulated time in ms, the event count, and a flag that is 1 if the run must stop.
 */
export type SharedProgress = Float64Array;

export function sharedProgress(): SharedProgress {
  return new Float64Array(new SharedArrayBuffer(3 * Float64Array.BYTES_PER_ELEMENT));
}

/** Publishes a run's progress to the thread that waits for it, and detects livelocks. */
export class Progress {
  readonly #shared: SharedProgress;
  /** The end of the current simulated second, and the event count at its start. */
  #untilMs = 0;
  #before = 0;
  #isStopped = false;

  constructor(shared: SharedProgress = sharedProgress()) {
    this.#shared = shared;
    shared.fill(0, 0, 2);
  }

  /** Ends the run after the current event. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Must be called after each event. Throws if one simulated second has implausibly many events. */
  at(nowMs: number, events: number): void {
    const shared = this.#shared;
    shared[0] = nowMs;
    shared[1] = events;
    // Terminating a worker does not stop an endless chain of microtasks, so the run has to stop itself.
    if (shared[2] === 1 || this.#isStopped) throw new StandStill("Stopped from outside.");
    if (nowMs >= this.#untilMs) {
      this.#untilMs = nowMs + 1_000;
      this.#before = events;
    } else if (events - this.#before > simLimits.eventsPerSecondMax)
      throw new StandStill(
        `Stands still: ${events - this.#before} events, and it is still ${nowMs.toFixed(3)} ms.`,
      );
  }
}
