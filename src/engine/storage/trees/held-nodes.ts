/** A read that goes through trees as they were when it began. */
export interface Hold {
  /** The revision that it sees. */
  readonly revision: number;
  /** How many nodes had been replaced before. */
  readonly from: number;
}

/**
 * The nodes that writes have replaced while long reads may still come to them. A read needs those that were replaced after its beginning.
 * So the nodes wait in the order in which they were replaced, and when the oldest read ends, the first ones are free.
 */
export class HeldNodes {
  /** Nodes up to this revision are not changed, and wait here when they are replaced; -1 while no read goes on. */
  upTo = -1;
  /** In the order in which they began. */
  readonly #reads: Hold[] = [];
  #waiting: number[] = [];
  /** How many nodes have waited before the first of `#waiting`. */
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

  /** Ends a read. Returns the nodes that no other one needs. */
  end(hold: Hold): number[] {
    this.#reads.splice(this.#reads.indexOf(hold), 1);
    this.upTo = this.#reads.at(-1)?.revision ?? -1;
    const oldest = this.#reads[0]?.from ?? this.#before + this.#waiting.length;
    const free = this.#waiting.splice(0, oldest - this.#before);
    this.#before += free.length;
    return free;
  }

  /** Forgets the nodes: their memory is given back as a whole. */
  clear(): void {
    this.#before += this.#waiting.length;
    this.#waiting = [];
  }
}
