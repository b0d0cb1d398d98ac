import type { Arena } from "../memory/arena.ts";
import {
  deadlineOf,
  firstWord,
  heapIndexOf,
  setHeapIndex,
  wordsOf,
  writeDeadline,
} from "../memory/record.ts";
import { type ApplyContext, endsAt } from "./apply-context.ts";
import { clusterTimeOf } from "./deadline.ts";
import { DeadlineHeap } from "./deadline-heap.ts";

/**
 * The records that have a deadline, in one heap for relative deadlines (EXPIRE) and one for absolute ones
 * (EXPIREAT). A change of the wall clock shifts all absolute deadlines equally, so neither heap needs
 * reordering.
 */
export class Deadlines {
  readonly #arena: Arena;
  readonly #context: ApplyContext;
  readonly #relative: DeadlineHeap;
  readonly #absolute: DeadlineHeap;

  constructor(arena: Arena, context: ApplyContext) {
    this.#arena = arena;
    this.#context = context;
    this.#relative = new DeadlineHeap(arena);
    this.#absolute = new DeadlineHeap(arena);
  }

  get size(): number {
    return this.#relative.size + this.#absolute.size;
  }

  get residentBytes(): number {
    return this.#relative.residentBytes + this.#absolute.residentBytes;
  }

  /** The earliest deadline, in cluster time; Infinity if there is none. */
  get earliest(): number {
    return Math.min(this.#relative.earliest, this.earliestAbsolute);
  }

  /** The earliest absolute deadline, in cluster time; Infinity if there is none. */
  get earliestAbsolute(): number {
    return this.#absolute.earliest - this.#context.wallAheadMs;
  }

  /** The record with the earliest deadline, 0 if there is none. */
  first(): number {
    return this.earliestAbsolute < this.#relative.earliest ? this.#absolute.first() : this.#relative.first();
  }

  /** Counts and visits up to `limit` records whose deadline has passed at the cluster time `timeMs`. */
  countUpTo(timeMs: number, limit: number, visit?: (handle: number) => void): number {
    const relative = this.#relative.countUpTo(timeMs, limit, visit);
    return relative + this.#absolute.countUpTo(timeMs + this.#context.wallAheadMs, limit - relative, visit);
  }

  /**
   * Counts up to `limit` expired records. Sets `context.metOverdue` if more have expired by
   * `context.estimate`, a read's estimate of the current time.
   */
  countExpired(limit: number): number {
    const context = this.#context;
    const expired = this.countUpTo(context.now, limit);
    if (context.estimate > context.now && this.countUpTo(context.estimate, expired + 1) > expired)
      context.metOverdue = true;
    return expired;
  }

  /** Visits `count` of the records with a deadline, from a random position on. */
  sample(random: number, count: number, visit: (handle: number) => void): void {
    const { size } = this;
    for (let i = 0; i < Math.min(count, size); i++) {
      const position = (random + i) % size;
      const isRelative = position < this.#relative.size;
      visit(isRelative ? this.#relative.at(position) : this.#absolute.at(position - this.#relative.size));
    }
  }

  /** Returns the deadlines of up to `count` evenly spaced records, in cluster time. */
  spacedSample(count: number): number[] {
    const deadlines: number[] = [];
    const { size } = this;
    const length = Math.min(count, size);
    for (let i = 0; i < length; i++)
      this.sample(Math.floor(((i + 0.5) * size) / length), 1, (handle) => {
        deadlines.push(clusterTimeOf(deadlineOf(this.#arena, handle), this.#context.wallAheadMs));
      });
    return deadlines;
  }

  /** Sets the deadline of a record that had none. Its header must have space for one. */
  add(handle: number, deadline: number): void {
    this.#write(handle, deadline);
    this.#heapOf(deadline).add(handle);
  }

  /** Removes a record, which must still have its deadline. */
  remove(handle: number): void {
    this.#heapOf(deadlineOf(this.#arena, handle)).remove(handle);
  }

  /** Announces up to `count` removals. Only `remove` may be called until `endRemovals`. */
  beginRemovals(count: number): void {
    this.#relative.beginRemovals(count);
    this.#absolute.beginRemovals(count);
  }

  endRemovals(): void {
    this.#relative.endRemovals();
    this.#absolute.endRemovals();
  }

  /** Changes the deadline of a record that already has one. */
  change(handle: number, deadline: number): void {
    const before = deadlineOf(this.#arena, handle);
    if (before === deadline) return;
    const heap = this.#heapOf(deadline);
    if (heap !== this.#heapOf(before)) {
      this.remove(handle);
      this.add(handle, deadline);
      return;
    }
    this.#write(handle, deadline);
    heap.changed(handle);
  }

  /** Updates the handle of a record that was moved in memory with its header. */
  moved(handle: number): void {
    this.#heapOf(deadlineOf(this.#arena, handle)).moved(handle);
  }

  /** Copies the deadline from the old version of a record to the new one, and replaces the old one in the heap. */
  inherit(from: number, to: number): void {
    const deadline = deadlineOf(this.#arena, from);
    writeDeadline(wordsOf(this.#arena, to), firstWord(to), deadline);
    setHeapIndex(this.#arena, to, heapIndexOf(this.#arena, from));
    this.#heapOf(deadline).moved(to);
  }

  clear(): void {
    this.#relative.clear();
    this.#absolute.clear();
  }

  #write(handle: number, deadline: number): void {
    writeDeadline(wordsOf(this.#arena, handle), firstWord(handle), deadline);
    endsAt(this.#context, clusterTimeOf(deadline, this.#context.wallAheadMs));
  }

  #heapOf(deadline: number): DeadlineHeap {
    return deadline > 0 ? this.#relative : this.#absolute;
  }
}
