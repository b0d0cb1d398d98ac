import { limits } from "../../base/limits.ts";
import type { Clock } from "../clock.ts";

/**
 * Keeps event loop iterations short while connections arrive, because libuv accepts only one connection per port and
 * iteration. Meanwhile, servers `delay` their replies and the rest of long pipelines, so established clients cause no new
 * work. The delayed tasks run after an iteration without a new connection, or when the time for accepting is used up.
 *
 * The iterations in between act like one, in which many connections are accepted. Traffic between members is not delayed.
 */
export class Arrivals {
  /** Whether `delay` currently delays tasks. */
  isDelaying = false;
  readonly #clock: Pick<Clock, "monotonicMs" | "nextTurn">;
  readonly #delayed: (() => void)[] = [];
  /** The TLS handshakes that were requested in this iteration. */
  readonly #newHandshakes: { readonly start: () => boolean; readonly isUrgent: boolean }[] = [];
  readonly #urgentHandshakes: (() => boolean)[] = [];
  readonly #handshakes: { readonly start: () => boolean; readonly sinceMs: number }[] = [];
  #hasAccepted = false;
  #delayStartMs = 0;
  #iterationStartMs = 0;
  #iterations = 0;
  /** The longest iteration since the delay started. It is taken to be the one that served established clients. */
  #longestMs = 0;

  constructor(clock: Pick<Clock, "monotonicMs" | "nextTurn">) {
    this.#clock = clock;
  }

  /** Records that a connection was accepted, so that more may be waiting. */
  accepted(): void {
    this.#hasAccepted = true;
    this.#startDelaying();
  }

  /**
   * Queues a TLS handshake, which takes milliseconds of CPU time. It starts after the next poll at the earliest, which shows
   * whether the peer has given up. `start` returns false in that case. An urgent handshake precedes all others.
   */
  queueHandshake(start: () => boolean, isUrgent: boolean): void {
    this.#newHandshakes.push({ start, isUrgent });
    this.#startDelaying();
  }

  /** Returns true if connections are arriving. `task` is then called later, and the caller must not do its work now. */
  delay(task: () => void): boolean {
    if (this.isDelaying) this.#delayed.push(task);
    return this.isDelaying;
  }

  #startDelaying(): void {
    if (this.isDelaying) return;
    this.isDelaying = true;
    this.#iterations = this.#longestMs = 0;
    this.#delayStartMs = this.#iterationStartMs = this.#clock.monotonicMs();
    this.#clock.nextTurn(this.#endIteration);
  }

  readonly #endIteration = (): void => {
    const hasTime = this.#hasTime();
    // Accepting comes first, because the kernel's queue cannot be reordered or skipped. Handshakes still get a share,
    // or a slow node would only accept the retries of clients that it never serves.
    const isHandshakeDue = !hasTime || this.#iterations % limits.acceptsPerHandshakeTurn === 0;
    const hasMore = this.#startHandshakes(this.#hasAccepted && !isHandshakeDue) || this.#hasAccepted;
    this.#hasAccepted = false;
    if (hasMore && hasTime) {
      this.#clock.nextTurn(this.#endIteration);
      return;
    }
    this.isDelaying = false;
    for (const task of this.#delayed.splice(0)) task();
    if (hasMore) this.#startDelaying();
  };

  /** Counts an iteration, and returns whether to continue. The time grows with the load, so an idle node replies soon. */
  #hasTime(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#longestMs = Math.max(this.#longestMs, nowMs - this.#iterationStartMs);
    this.#iterationStartMs = nowMs;
    const delayMs = nowMs - this.#delayStartMs;
    const acceptMs = Math.min(this.#longestMs * limits.acceptTimeFactor, limits.acceptMsMax);
    if (delayMs >= limits.acceptDelayMsMax) return false;
    return ++this.#iterations < limits.acceptsMin || delayMs - this.#longestMs < acceptMs;
  }

  /** Returns whether any handshakes are left in the queue. */
  #startHandshakes(isUrgentOnly: boolean): boolean {
    const [urgent, queue] = [this.#urgentHandshakes, this.#handshakes];
    const nowMs = this.#clock.monotonicMs();
    for (
      let started = 0;
      started < limits.tlsHandshakesPerTurn && urgent.length + (isUrgentOnly ? 0 : queue.length) > 0;
    ) {
      // In a long queue, the oldest client is about to time out, so its handshake would be wasted.
      const isLong = queue.length > 0 && nowMs - queue[0]!.sinceMs > limits.tlsQueueMsMax;
      const start = urgent.shift() ?? (isLong ? queue.pop() : queue.shift())!.start;
      if (start()) started++;
    }
    for (const { start, isUrgent } of this.#newHandshakes.splice(0)) {
      if (isUrgent) urgent.push(start);
      else queue.push({ start, sinceMs: nowMs });
    }
    return urgent.length + queue.length > 0;
  }
}
