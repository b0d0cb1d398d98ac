import { assert } from "../base/assert.ts";
import type { LogIndex } from "./types.ts";

/**
 * Tracks unacknowledged messages to a follower, or uncommitted proposals, and limits their count and size.
 * Each item is a log index and a byte count, stored in a ring buffer of two plain arrays so that adding one
 * allocates nothing.
 *
 *     index:  .  .  31 34 35 .  .        head = 2, count = 3
 *     bytes:  .  .  90 12 40 .  .
 *
 * Invariants: indexes ascend; `#bytes` is the sum of all item sizes; count <= capacity, which is a power of
 * two.
 */
export class Inflights {
  readonly #countMax: number;
  readonly #bytesMax: number;
  #indexes: number[];
  #sizes: number[];
  #head = 0;
  #count = 0;
  #bytes = 0;

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax;
    this.#bytesMax = bytesMax;
    this.#indexes = new Array<number>(capacityMin).fill(0);
    this.#sizes = new Array<number>(capacityMin).fill(0);
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Whether no more items may be added. The last item may exceed the byte limit, so that an oversized item
   * can still be sent.
   */
  get isFull(): boolean {
    return this.#count >= this.#countMax || this.#bytes >= this.#bytesMax;
  }

  /**
   * Whether adding an item of this size would exceed the byte limit. An empty queue accepts an item of any
   * size.
   */
  wouldOverflow(bytes: number): boolean {
    return this.#count > 0 && this.#bytes + bytes > this.#bytesMax;
  }

  add(index: LogIndex, bytes: number): void {
    assert(this.#count < this.#countMax, "the in-flight window must not be full");
    if (this.#count === this.#indexes.length) this.#grow();
    const at = (this.#head + this.#count) & (this.#indexes.length - 1);
    this.#indexes[at] = index;
    this.#sizes[at] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Removes all items up to and including `index`. */
  freeTo(index: LogIndex): void {
    while (this.#count > 0 && this.#indexes[this.#head]! <= index) {
      this.#bytes -= this.#sizes[this.#head]!;
      this.#head = (this.#head + 1) & (this.#indexes.length - 1);
      this.#count--;
    }
  }

  clear(): void {
    this.#head = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  #grow(): void {
    const { length } = this.#indexes;
    const inOrder = (ring: number[]) => [...ring.slice(this.#head), ...ring.slice(0, this.#head)];
    const zeros = new Array<number>(length).fill(0);
    this.#indexes = [...inOrder(this.#indexes), ...zeros];
    this.#sizes = [...inOrder(this.#sizes), ...zeros];
    this.#head = 0;
  }
}

const capacityMin = 8;
