/** Sends one request, whose latency counts from `sinceMs`. */
export type Send = (sinceMs: number) => void;

/**
 * Requests that arrive at random (Poisson) at a fixed average rate, and each take an idle connection, as from a pool.
 * Waiting for a connection counts as latency. Waiting for the generator's timer does not, since a busy loop instead
 * of the timer would take one of the servers' cores.
 */
export class Arrivals {
  readonly #meanGapMs: number;
  readonly #idle: Send[] = [];
  #dueMs: number = performance.now();
  #isBacklogged = false;

  constructor(requestsPerSecond: number) {
    this.#meanGapMs = 1_000 / requestsPerSecond;
    setInterval(() => this.#sendDue(), 1);
  }

  /** Adds an idle connection. */
  release(send: Send): void {
    this.#idle.push(send);
    this.#sendDue();
  }

  #sendDue(): void {
    for (let nowMs = performance.now(); this.#dueMs <= nowMs; nowMs = performance.now()) {
      const [send] = this.#idle.splice(Math.floor(Math.random() * this.#idle.length), 1);
      if (send === undefined) {
        this.#isBacklogged = true;
        return;
      }
      send(this.#isBacklogged ? this.#dueMs : nowMs);
      this.#dueMs -= Math.log(1 - Math.random()) * this.#meanGapMs;
    }
    this.#isBacklogged = false;
  }
}
