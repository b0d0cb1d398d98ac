import type { Meter } from "../base/meter.ts";
import { stepsPerAllocation, stepsPerSortedRow } from "./costs.ts";

/** A reusable list of 32-bit integers outside the JavaScript heap. */
export class IntList {
  length = 0;
  #items = new Int32Array(initialLength);

  at(index: number): number {
    return this.#items[index]!;
  }

  set(index: number, value: number): void {
    this.#items[index] = value;
  }

  push(value: number): void {
    if (this.length === this.#items.length) {
      const grown = new Int32Array(2 * this.length);
      grown.set(this.#items);
      this.#items = grown;
    }
    this.#items[this.length++] = value;
  }

  /** Removes the items [from, to). */
  remove(from: number, to: number): void {
    const items = this.#items;
    for (let i = to; i < this.length; i++) items[i - to + from] = items[i]!;
    this.length -= to - from;
  }

  /** Empties the list, and releases a large array. */
  clear(): void {
    this.length = 0;
    if (this.#items.length > retainedLength) this.#items = new Int32Array(initialLength);
  }

  /**
   * Treats the list as rows of `width` items, and returns the row numbers in the order of their first items, which must be
   * offsets in a document. Equal rows keep their order. Returns undefined if the list is in that order already.
   */
  sortedRows(width: number, meter: Meter): Float64Array | undefined {
    const rows = this.length / width;
    let sorted = 1;
    while (sorted < rows && this.at((sorted - 1) * width) <= this.at(sorted * width)) sorted++;
    if (sorted >= rows) return undefined;
    meter.spend(stepsPerAllocation + rows * stepsPerSortedRow);
    // One double holds an offset and a row number, so that the sort needs no callback.
    const order = new Float64Array(rows);
    for (let row = 0; row < rows; row++) order[row] = this.at(row * width) * rowsMax + row;
    order.sort();
    for (let row = 0; row < rows; row++) order[row]! %= rowsMax;
    return order;
  }
}

/** V8 allocates a typed array of this length in the heap, which is much faster. */
const initialLength = 16;
const retainedLength = 65_536;
const rowsMax = 2 ** 25;
