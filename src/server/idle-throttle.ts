/** Ticks without a change before the first one is skipped. At 100 ms each, rates have dropped to 0 by then. */
const settleTicks = 20;

/**
 * Lets periodic work skip ticks while its inputs do not change. Such work runs with cold CPU caches, so even checks
 * that find nothing to do dominate the CPU time of an idle node. It still runs at some ticks, for inputs such as the time.
 */
export class IdleThrottle {
  readonly #ticksPerRun: number;
  #version: number | undefined;
  #unchangedTicks = 0;

  constructor(ticksPerRun: number) {
    this.#ticksPerRun = ticksPerRun;
  }

  /** Must be called at each tick. `version` changes with the inputs, and is undefined while there is work to do. */
  isDue(version: number | undefined): boolean {
    this.#unchangedTicks = version !== undefined && version === this.#version ? this.#unchangedTicks + 1 : 0;
    this.#version = version;
    return this.#unchangedTicks < settleTicks || this.#unchangedTicks % this.#ticksPerRun === 0;
  }
}
