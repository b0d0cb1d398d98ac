/** The margin is this many times the longest recent stall, since the next one may well be longer. */
const marginPerStall = 3;
/** The largest margin, in election timeouts. A dead machine is then still replaced within 2.5 s by default. */
const marginMax = 3;
/** A stall is remembered for at least half of this time, and at most for all of it. */
const memoryMs = 60_000;

/**
 * Computes a margin for Raft's timeouts from recent stalls: moments when this member, its disk or another
 * member was late but then continued. A healthy cluster has no margin and fails over quickly. On a machine
 * that is short of CPU, where a new leader would do no better, the cluster waits longer.
 */
export class TimeoutMargin {
  readonly #toleranceMs: number;
  readonly #electionMs: number;
  /** The longest stall in the period that began at `#periodMs`, and in the period before it. */
  #currentMs = 0;
  #previousMs = 0;
  #periodMs = Number.NEGATIVE_INFINITY;

  /** Delays up to `toleranceMs` are normal. `electionMs` is the minimum election timeout. */
  constructor(toleranceMs: number, electionMs: number) {
    this.#toleranceMs = toleranceMs;
    this.#electionMs = electionMs;
  }

  /** Records a delay that has ended. One that no margin could have covered was an outage, and is ignored. */
  observe(delayMs: number): void {
    if (delayMs <= (1 + marginMax) * this.#electionMs)
      this.#currentMs = Math.max(this.#currentMs, delayMs - this.#toleranceMs);
  }

  /** Returns the margin in ms. Must be called regularly, so that old stalls are forgotten. */
  at(nowMs: number): number {
    if (nowMs - this.#periodMs >= memoryMs / 2) {
      this.#previousMs = this.#currentMs;
      this.#currentMs = 0;
      this.#periodMs = nowMs;
    }
    const stallMs = Math.max(this.#currentMs, this.#previousMs);
    return Math.min(marginPerStall * stallMs, marginMax * this.#electionMs);
  }
}
