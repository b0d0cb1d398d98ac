/** A long-running read, which sees the trees as they were when it began. */
export interface Hold {
  /** The revision that the read sees. */
  readonly revision: number;
  /** How many nodes had been replaced when the read began. */
  readonly from: number;
}

/**
 * Copy-on-write tree nodes that were replaced but may still be visible to long-running reads. They are queued
 * in replacement order and freed as the oldest read ends.
 */
export class HeldNodes {
  /**
   * The revision of the newest running read; -1 if there is none. Nodes written up to it are immutable, and
   * are queued here when replaced.
   */
  upTo = -1;
  /** The running reads, oldest first. */
  readonly #reads: Hold[] = [];
  #waiting: number[] = [];
  /** How many nodes were queued before the first one in `#waiting`. */
  #before = 0;

  begin(revision: number): Hold {
    const hold = { revision, from: this.#before + this.#waiting.length };
    this.#reads.push(hold);
    this.upTo = revision;
    return hold;
  }

  add(node: number): void {
    this.#waiting.push(node);
  }

  /** Ends a read. Returns the nodes that no other read needs. */
  end(hold: Hold): number[] {
    this.#reads.splice(this.#reads.indexOf(hold), 1);
    this.upTo = this.#reads.at(-1)?.revision ?? -1;
    const oldest = this.#reads[0]?.from ?? this.#before + this.#waiting.length;
    const free = this.#waiting.splice(0, oldest - this.#before);
    this.#before += free.length;
    return free;
  }

  /** Empties the queue without returning its nodes. Called when all node memory is freed together. */
  clear(): void {
    this.#before += this.#waiting.length;
    this.#waiting = [];
  }
}
