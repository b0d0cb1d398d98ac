/** The initial and maximum backoff. Each consecutive failure doubles it. */
const backoffMsMin = 50;
const backoffMsMax = 4_000;

/**
 * A circuit breaker for one node. After a failure, the node is not tried for a backoff period that grows
 * exponentially. Jitter keeps clients that lost the node together from reconnecting together. After the
 * backoff, a single probe is allowed.
 *
 *     closed ── failed ──► open ── backoff ──► half-open ── succeeded ──► closed
 *                           ▲─────── failed ───────┘
 */
export class Breaker {
  readonly #random: () => number;
  #failures = 0;
  #retryAtMs = 0;
  #isProbing = false;

  /** `random` returns numbers in [0, 1). */
  constructor(random: () => number) {
    this.#random = random;
  }

  /** Whether the circuit is closed (healthy): no failure has been recorded since the last success. */
  get isClosed(): boolean {
    return this.#failures === 0;
  }

  /** Whether the node must not be tried now, because its backoff has not elapsed or a probe is in flight. */
  isBackingOff(nowMs: number): boolean {
    return this.#failures > 0 && (this.#isProbing || nowMs < this.#retryAtMs);
  }

  /**
   * Whether a connection attempt is allowed now. If so, the caller must then call `succeeded` or `failed`.
   */
  tryAcquire(nowMs: number): boolean {
    if (this.isBackingOff(nowMs)) return false;
    this.#isProbing = this.#failures > 0;
    return true;
  }

  succeeded(): void {
    this.#failures = 0;
    this.#isProbing = false;
  }

  failed(nowMs: number): void {
    const backoffMs = Math.min(backoffMsMax, backoffMsMin * 2 ** Math.min(this.#failures, 16));
    this.#failures++;
    this.#isProbing = false;
    this.#retryAtMs = nowMs + backoffMs * (0.5 + this.#random());
  }
}
