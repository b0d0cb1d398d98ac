/** The initial and maximum backoff. Each consecutive failure doubles it. */
const restMsMin = 50;
const restMsMax = 4_000;

/**
 * A circuit breaker for one node. After a failure, the node is not tried for a backoff period that grows
 * exponentially. Jitter keeps clients that lost the node together from reconnecting together. After the
 * backoff, a single probe is allowed.
 *
 *     closed ── failed ──► open ── backoff ──► half-open ── succeeded ──► closed
 *                           ▲─────── failed ───────┘
 */
export class Breaker {
  readonly #chance: () => number;
  #failures = 0;
  #restsUntilMs = 0;
  #isProbing = false;

  /** `random` returns numbers in [0, 1). */
  constructor(chance: () => number) {
    this.#chance = chance;
  }

  /** Whether the last attempt succeeded, as far as the client knows. */
  get isClosed(): boolean {
    return this.#failures === 0;
  }

  /** Whether the node must not be used now. */
  isResting(nowMs: number): boolean {
    return this.#failures > 0 && (this.#isProbing || nowMs < this.#restsUntilMs);
  }

  /** Whether a connection may be tried now. If true, the caller has to report the result with `succeeded` or `failed`. */
  tries(nowMs: number): boolean {
    if (this.isResting(nowMs)) return false;
    this.#isProbing = this.#failures > 0;
    return true;
  }

  succeeded(): void {
    this.#failures = 0;
    this.#isProbing = false;
  }

  failed(nowMs: number): void {
    const restMs = Math.min(restMsMax, restMsMin * 2 ** Math.min(this.#failures, 16));
    this.#failures++;
    this.#isProbing = false;
    this.#restsUntilMs = nowMs + restMs * (0.5 + this.#chance());
  }
}
