/**
 * A queue with amortized O(1) push and shift, unlike Array.shift, which moves all remaining items. Removed
 * items leave empty slots before `head`:
 *
 *     items  [ -  -  -  c  d  e ]
 *                       ^head
 */
export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#items.length - this.#head;
  }

  /** Returns the first item without removing it. */
  peek(): T | undefined {
    return this.#items[this.#head];
  }

  every(holds: (item: T) => boolean): boolean {
    for (let i = this.#head; i < this.#items.length; i++) if (!holds(this.#items[i]!)) return false;
    return true;
  }

  *[Symbol.iterator](): Iterator<T> {
    for (let i = this.#head; i < this.#items.length; i++) yield this.#items[i]!;
  }

  push(item: T): void {
    this.#items.push(item);
  }

  shift(): T | undefined {
    if (this.#head === 0 && this.#items.length <= 1) return this.#items.pop();
    const item = this.#items[this.#head];
    this.#items[this.#head++] = undefined;
    // Compact the array once at least half of it is unused. The cost is amortized over the preceding shifts.
    if (this.#head * 2 >= this.#items.length) {
      this.#items.splice(0, this.#head);
      this.#head = 0;
    }
    return item;
  }
}
