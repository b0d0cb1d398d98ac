/**
 * Maximum number of event loop iterations by which a log entry is delayed to collect more writes. That is a
 * few tenths of a millisecond, less than an fsync on a fast disk.
 */
const delayIterationsMax = 12;
/** Maximum number of entries that are proposed without delay after a delay collected too few writes. */
const backoffMax = 64;

/**
 * Group commit: decides whether to delay the next entry by a few event loop iterations. Clients that were
 * just answered send their next write a few iterations later. Without a delay they always miss the next
 * entry, so the clients split into two alternating groups, A and B, with one fsync for each:
 *
 *     no delay   A A A │ B B B │ A A A │ B B B │        delayed     A A A B B B │ A A A B B B │
 *                fsync   fsync   fsync   fsync                      fsync         fsync
 *
 * An entry is proposed as soon as it has all expected writes. If a delay collected few of them, the next
 * entries are not delayed. A single client is never delayed.
 */
export class Gathering {
  /**
   * Number of writes expected in the next entry: those already queued, plus as many as were just answered.
   */
  #expected = 0;
  #answered = 0;
  #delayIterations = 0;
  /**
   * Number of entries left to propose without delay. `#backoff` is the length of the next backoff, in
   * entries.
   */
  #backoffLeft = 0;
  #backoff = 1;

  /** Records that `writes` writes were just answered while `waiting` others are in the open batch. */
  answered(writes: number, waiting: number): void {
    this.#answered += writes;
    this.#expected = waiting + this.#answered;
  }

  /** Whether an entry with `writes` writes should be proposed now. */
  isOver(writes: number): boolean {
    return writes >= this.#expected || this.#delayIterations >= delayIterationsMax || this.#backoffLeft > 0;
  }

  /** Records that the entry was delayed by one event loop iteration. */
  passTurn(): void {
    this.#delayIterations++;
  }

  /** Records that an entry with `writes` writes is being proposed. */
  left(writes: number): void {
    if (this.#backoffLeft > 0) this.#backoffLeft--;
    else if (this.#delayIterations > 0) this.#adjustBackoff(writes);
    this.#answered = 0;
    this.#expected = 0;
    this.#delayIterations = 0;
  }

  /**
   * Adjusts the backoff. A delay was worthwhile if at least half of the answered clients sent another write.
   */
  #adjustBackoff(writes: number): void {
    const missing = this.#expected - writes;
    if (2 * missing <= this.#answered) {
      this.#backoff = 1;
      return;
    }
    this.#backoffLeft = this.#backoff;
    this.#backoff = Math.min(backoffMax, 2 * this.#backoff);
  }
}
