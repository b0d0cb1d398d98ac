import type { Arena } from "../memory/arena.ts";
import { compareKeys, deadlineOf, heapIndexOf, setHeapIndex } from "../memory/record.ts";

/**
 * A 4-ary min-heap of records by expiry time. One heap holds either relative (EXPIRE) or absolute (EXPIREAT)
 * deadlines. It stores only handles, 4 bytes per key. Each record stores its deadline and its heap index, so
 * it can be removed without a search. Heap layout and invariants:
 *
 *     0 ─┬─ 1 ─ 5 6 7 8          deadline(parent) <= deadline(child)
 *        ├─ 2 ─ 9 10 11 12       record(heap[i]).index = i
 *        ├─ 3 …
 *        └─ 4 …
 *
 * Ties are broken by key, so that all members expire the same keys in each step.
 */
export class DeadlineHeap {
  /**
   * The earliest deadline: in cluster time for a heap of relative deadlines, in wall time for one of absolute
   * deadlines. Infinity if the heap is empty.
   */
  earliest: number = Number.POSITIVE_INFINITY;

  readonly #arena: Arena;
  /** The handles of the heap in fixed-size chunks, so that growing never copies them. */
  readonly #chunks: Int32Array[] = [];
  #size = 0;
  /** Whether `remove` leaves the heap unordered until `endRemovals`. */
  #isOrderDeferred = false;
  #isUnordered = false;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  get size(): number {
    return this.#size;
  }

  get residentBytes(): number {
    return this.#chunks.length * chunkSlots * 4;
  }

  /** Adds a record. Its deadline must already be written and be of this heap's kind. */
  add(handle: number): void {
    if (this.#size >> chunkBits >= this.#chunks.length) this.#chunks.push(new Int32Array(chunkSlots));
    this.#size++;
    this.#siftUp(this.#size - 1, handle, timeOf(this.#arena, handle));
    this.#updateEarliest();
  }

  /** Removes a record, which must still have its deadline. */
  remove(handle: number): void {
    const index = heapIndexOf(this.#arena, handle);
    this.#size--;
    const last = this.at(this.#size);
    if (this.#isOrderDeferred) {
      this.#put(index, last);
      this.#isUnordered = true;
    } else if (index !== this.#size) this.#settle(index, last);
    // Keep one spare chunk, so that a heap whose size oscillates around a chunk boundary does not allocate
    // each time.
    if (this.#chunks.length > (this.#size >> chunkBits) + 2) this.#chunks.pop();
    this.#updateEarliest();
  }

  /**
   * Announces up to `count` removals. If they are a large part of the heap, it is cheaper to restore its order
   * once than after each. Only `remove` may be called until `endRemovals`.
   */
  beginRemovals(count: number): void {
    this.#isOrderDeferred = count * recordsOrderedPerRemoval >= this.#size;
  }

  endRemovals(): void {
    this.#isOrderDeferred = false;
    if (!this.#isUnordered) return;
    this.#isUnordered = false;
    for (let index = (this.#size - 2) >> 2; index >= 0; index--) {
      const handle = this.at(index);
      this.#siftDown(index, handle, timeOf(this.#arena, handle));
    }
    this.#updateEarliest();
  }

  /** Restores the heap order after the deadline of a record has changed. */
  changed(handle: number): void {
    this.#settle(heapIndexOf(this.#arena, handle), handle);
    this.#updateEarliest();
  }

  /** Updates the handle of a record that was moved in memory with its header. */
  moved(handle: number): void {
    this.#put(heapIndexOf(this.#arena, handle), handle);
  }

  /** The record with the earliest deadline, 0 if there is none. */
  first(): number {
    return this.#size === 0 ? 0 : this.at(0);
  }

  /** Counts and visits up to `limit` records whose deadline has passed at `now`. */
  countUpTo(now: number, limit: number, visit?: (handle: number) => void): number {
    if (this.earliest > now) return 0;
    let counted = 0;
    const open = [0];
    while (open.length > 0 && counted < limit) {
      const index = open.pop()!;
      if (index >= this.#size || timeOf(this.#arena, this.at(index)) > now) continue;
      counted++;
      visit?.(this.at(index));
      for (let child = index * 4 + 1; child <= index * 4 + 4; child++) open.push(child);
    }
    return counted;
  }

  clear(): void {
    this.#chunks.length = 0;
    this.#size = 0;
    this.earliest = Number.POSITIVE_INFINITY;
  }

  #settle(position: number, handle: number): void {
    const deadline = timeOf(this.#arena, handle);
    if (position > 0 && this.#isBefore(handle, deadline, this.at((position - 1) >> 2))) {
      this.#siftUp(position, handle, deadline);
    } else {
      this.#siftDown(position, handle, deadline);
    }
  }

  #siftUp(from: number, handle: number, deadline: number): void {
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 2;
      const above = this.at(parent);
      if (!this.#isBefore(handle, deadline, above)) break;
      this.#put(index, above);
      index = parent;
    }
    this.#put(index, handle);
  }

  #siftDown(from: number, handle: number, deadline: number): void {
    let index = from;
    for (;;) {
      const first = index * 4 + 1;
      if (first >= this.#size) break;
      let best = this.at(first);
      let bestIndex = first;
      let bestDeadline = timeOf(this.#arena, best);
      const stop = Math.min(first + 4, this.#size);
      for (let child = first + 1; child < stop; child++) {
        const other = this.at(child);
        const otherDeadline = timeOf(this.#arena, other);
        if (otherDeadline > bestDeadline || !this.#isBefore(other, otherDeadline, best)) continue;
        best = other;
        bestIndex = child;
        bestDeadline = otherDeadline;
      }
      if (!this.#isBefore(best, bestDeadline, handle, deadline)) break;
      this.#put(index, best);
      index = bestIndex;
    }
    this.#put(index, handle);
  }

  #isBefore(a: number, deadlineA: number, b: number, deadlineB?: number): boolean {
    const other = deadlineB ?? timeOf(this.#arena, b);
    return deadlineA < other || (deadlineA === other && compareKeys(this.#arena, a, b) < 0);
  }

  at(position: number): number {
    return this.#chunks[position >> chunkBits]![position & chunkMask]!;
  }

  #put(position: number, handle: number): void {
    this.#chunks[position >> chunkBits]![position & chunkMask] = handle;
    setHeapIndex(this.#arena, handle, position);
  }

  #updateEarliest(): void {
    this.earliest = this.#size === 0 ? Number.POSITIVE_INFINITY : timeOf(this.#arena, this.at(0));
  }
}

/**
 * Returns a record's deadline without its sign, which only tells relative (+) from absolute (−) and is the
 * same throughout a heap.
 */
function timeOf(arena: Arena, handle: number): number {
  return Math.abs(deadlineOf(arena, handle));
}

/** Ordering the whole heap costs about as much for this many records as one removal from an ordered heap. */
const recordsOrderedPerRemoval = 4;
const chunkBits = 14;
const chunkSlots = 1 << chunkBits;
const chunkMask = chunkSlots - 1;
