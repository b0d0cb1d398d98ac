/**
 * Maximum number of event loop iterations by which a log entry is delayed if commits are fast. Idle iterations take
 * a few microseconds each, so this is less than a commit on a fast disk.
 */
const delayIterationsMax = 80;
/** The maximum once `timerMsMin` has passed, because the iterations of a busy member can take milliseconds. */
const slowIterationsMax = 12;
/** The range of delays that use a timer, which has a resolution of 1 ms. */
const timerMsMin = 1;
const timerMsMax = 5;
/** Maximum number of entries that are proposed without delay after a delay collected too few writes. */
const backoffMax = 64;

/**
 * Group commit: decides whether to delay the next entry. Clients that were just answered send their next
 * write shortly afterwards. Without a delay they always miss the next entry, so the clients split into two
 * alternating groups, A and B, with one commit for each:
 *
 *     no delay   A A A │ B B B │ A A A │ B B B │        delayed     A A A B B B │ A A A B B B │
 *                commit  commit  commit  commit                     commit        commit
 *
 * An entry is proposed as soon as it has all expected writes. It waits for half of the usual commit time at
 * most, or for some event loop iterations if that is too short for a timer. If a delay collected few writes,
 * the next entries are not delayed. A single connection never waits for a timer.
 *
 * A read that shares the commit counts as a write here, because its client may send either next.
 */
export class GroupCommit {
  /**
   * Number of writes expected in the next entry: those already queued, plus as many as were just answered.
   */
  #expected = 0;
  #answered = 0;
  /** When the last entry was proposed, and when writes were last answered, in monotonic ms. */
  #proposedMs = 0;
  #answeredMs = 0;
  /** The longest delay: a moving average of half the commit time. */
  #delayMsMax = 0;
  #isOneClient = false;
  #isDelayed = false;
  #delayIterations = 0;
  /**
   * Number of entries left to propose without delay. `#backoff` is the length of the next backoff, in
   * entries.
   */
  #backoffLeft = 0;
  #backoff = 1;

  /** Records that `writes` writes were just answered while `waiting` others are in the open batch. */
  answered(writes: number, waiting: number, nowMs: number, isOneClient: boolean = false): void {
    this.#isOneClient = isOneClient;
    this.#answered += writes;
    this.#expected = waiting + this.#answered;
    this.#answeredMs = nowMs;
    this.#delayMsMax += (Math.min((nowMs - this.#proposedMs) / 2, timerMsMax) - this.#delayMsMax) / 8;
  }

  /**
   * Returns how long an entry with `writes` writes should wait for more, where 0 means one event loop
   * iteration. Returns undefined if it should be proposed now.
   */
  delayMs(writes: number, nowMs: number): number | undefined {
    if (writes >= this.#expected || this.#backoffLeft > 0) return undefined;
    const leftMs = this.#answeredMs + this.#delayMsMax - nowMs;
    const iterationsMax = nowMs - this.#answeredMs < timerMsMin ? delayIterationsMax : slowIterationsMax;
    if (this.#usesTimer() ? leftMs <= 0 : this.#delayIterations >= iterationsMax) return undefined;
    this.#isDelayed = true;
    return this.#usesTimer() ? Math.ceil(leftMs) : 0;
  }

  /** Records that the entry was delayed by one event loop iteration. */
  passTurn(): void {
    this.#delayIterations++;
  }

  /** Records that an entry with `writes` writes is being proposed. */
  proposed(writes: number, nowMs: number): void {
    if (this.#backoffLeft > 0) this.#backoffLeft--;
    else if (this.#isDelayed) this.#adjustBackoff(writes);
    this.#proposedMs = nowMs;
    this.#answered = 0;
    this.#expected = 0;
    this.#isDelayed = false;
    this.#delayIterations = 0;
  }

  #usesTimer(): boolean {
    return this.#delayMsMax >= timerMsMin && !this.#isOneClient;
  }

  /**
   * Adjusts the backoff. A delay was worthwhile if at least half of the answered clients sent another write.
   * A timer must collect more, because clients that do not wait for replies send half as many in that time.
   */
  #adjustBackoff(writes: number): void {
    const missing = this.#expected - writes;
    if (missing <= this.#answered / (this.#usesTimer() ? 3 : 2)) {
      this.#backoff = 1;
      return;
    }
    this.#backoffLeft = this.#backoff;
    this.#backoff = Math.min(backoffMax, 2 * this.#backoff);
  }
}
