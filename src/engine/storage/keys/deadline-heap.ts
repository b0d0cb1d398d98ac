import type { Arena } from "../memory/arena.ts";
import { compareKeys, deadlineOf, heapPlaceOf, setHeapPlace } from "../memory/record.ts";

/**
 * Records with a deadline of one kind (deadline.ts), in a 4-ary min-heap. The heap
 * holds only handles, 4 bytes a key. Each record holds its deadline and its index in the heap, so that any record can be
 * removed without a search.
 *
 *     0 ─┬─ 1 ─ 5 6 7 8          deadline(parent) <= deadline(child)
 *        ├─ 2 ─ 9 10 11 12       record(heap[i]).index = i
 *        ├─ 3 …
 *        └─ 4 …
 *
 * Equal deadlines are ordered by key, so that every member removes the same keys in one step.
 */
export class DeadlineHeap {
  /**
   * The earliest deadline, in cluster time or wall time depending on the heap's kind; Infinity if there is
   * none.
   */
  earliest: number = Number.POSITIVE_INFINITY;

  readonly #arena: Arena;
  /** The handles of the heap in fixed-size chunks, so that growing never copies them. */
  readonly #pieces: Int32Array[] = [];
  #size = 0;

  constructor(arena: Arena) {
    this.#arena = arena;
  }

  get size(): number {
    return this.#size;
  }

  get residentBytes(): number {
    return this.#pieces.length * pieceSlots * 4;
  }

  /** Adds a record. Its deadline is written already, and has the kind of this heap. */
  add(handle: number): void {
    if (this.#size >> pieceBits >= this.#pieces.length) this.#pieces.push(new Int32Array(pieceSlots));
    this.#size++;
    this.#rise(this.#size - 1, handle, pointOf(this.#arena, handle));
    this.#lookAtFirst();
  }

  /** Removes a record, which must still have its deadline. */
  remove(handle: number): void {
    const place = heapPlaceOf(this.#arena, handle);
    this.#size--;
    const last = this.at(this.#size);
    if (place !== this.#size) this.#settle(place, last);
    // Keep one spare chunk, so that a heap whose size oscillates around a chunk boundary does not allocate
    // each time.
    if (this.#pieces.length > (this.#size >> pieceBits) + 2) this.#pieces.pop();
    this.#lookAtFirst();
  }

  /** Restores the heap order after the deadline of a record has changed. */
  changed(handle: number): void {
    this.#settle(heapPlaceOf(this.#arena, handle), handle);
    this.#lookAtFirst();
  }

  /** Updates the handle of a record that was moved in memory with its header. */
  moved(handle: number): void {
    this.#put(heapPlaceOf(this.#arena, handle), handle);
  }

  /** The record with the earliest deadline, 0 if there is none. */
  first(): number {
    return this.#size === 0 ? 0 : this.at(0);
  }

  /** Counts and visits up to `limit` records whose deadline has passed at `now`. */
  countUpTo(now: number, most: number, visit?: (handle: number) => void): number {
    if (this.earliest > now) return 0;
    let counted = 0;
    const open = [0];
    while (open.length > 0 && counted < most) {
      const place = open.pop()!;
      if (place >= this.#size || pointOf(this.#arena, this.at(place)) > now) continue;
      counted++;
      visit?.(this.at(place));
      for (let child = place * 4 + 1; child <= place * 4 + 4; child++) open.push(child);
    }
    return counted;
  }

  clear(): void {
    this.#pieces.length = 0;
    this.#size = 0;
    this.earliest = Number.POSITIVE_INFINITY;
  }

  #settle(place: number, handle: number): void {
    const deadline = pointOf(this.#arena, handle);
    if (place > 0 && this.#isBefore(handle, deadline, this.at((place - 1) >> 2))) {
      this.#rise(place, handle, deadline);
    } else {
      this.#sink(place, handle, deadline);
    }
  }

  #rise(from: number, handle: number, deadline: number): void {
    let place = from;
    while (place > 0) {
      const parent = (place - 1) >> 2;
      const above = this.at(parent);
      if (!this.#isBefore(handle, deadline, above)) break;
      this.#put(place, above);
      place = parent;
    }
    this.#put(place, handle);
  }

  #sink(from: number, handle: number, deadline: number): void {
    let place = from;
    for (;;) {
      const first = place * 4 + 1;
      if (first >= this.#size) break;
      let best = this.at(first);
      let bestPlace = first;
      let bestDeadline = pointOf(this.#arena, best);
      const stop = Math.min(first + 4, this.#size);
      for (let child = first + 1; child < stop; child++) {
        const other = this.at(child);
        const otherDeadline = pointOf(this.#arena, other);
        if (otherDeadline > bestDeadline || !this.#isBefore(other, otherDeadline, best)) continue;
        best = other;
        bestPlace = child;
        bestDeadline = otherDeadline;
      }
      if (!this.#isBefore(best, bestDeadline, handle, deadline)) break;
      this.#put(place, best);
      place = bestPlace;
    }
    this.#put(place, handle);
  }

  #isBefore(a: number, deadlineA: number, b: number, deadlineB?: number): boolean {
    const other = deadlineB ?? pointOf(this.#arena, b);
    return deadlineA < other || (deadlineA === other && compareKeys(this.#arena, a, b) < 0);
  }

  at(place: number): number {
    return this.#pieces[place >> pieceBits]![place & pieceMask]!;
  }

  #put(place: number, handle: number): void {
    this.#pieces[place >> pieceBits]![place & pieceMask] = handle;
    setHeapPlace(this.#arena, handle, place);
  }

  #lookAtFirst(): void {
    this.earliest = this.#size === 0 ? Number.POSITIVE_INFINITY : pointOf(this.#arena, this.at(0));
  }
}

/**
 * The deadline without its sign. The sign only gives the kind, which is the same for all records of a heap.
 */
function pointOf(arena: Arena, handle: number): number {
  return Math.abs(deadlineOf(arena, handle));
}

const pieceBits = 14;
const pieceSlots = 1 << pieceBits;
const pieceMask = pieceSlots - 1;
