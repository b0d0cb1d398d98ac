/**
 * The number of late steps that are tolerated. After a pause, a process may act before it checks its clock.
 */
const forgiven = 2;

/**
 * Counts the steps that a process takes after a deadline. Steps within `apartMs` on its clock count as one.
 */
export class Lateness {
  readonly #apartMs: number;
  #count = 0;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(apartMs: number) {
    this.#apartMs = apartMs;
  }

  /** Records a step after the deadline. Returns true if there are now too many to tolerate. */
  step(atMs: number): boolean {
    if (atMs - this.#lastMs < this.#apartMs) return false;
    this.#lastMs = atMs;
    return ++this.#count > forgiven;
  }

  /** Resets the count because the process met its deadline. */
  end(): void {
    this.#count = 0;
    this.#lastMs = Number.NEGATIVE_INFINITY;
  }
}
