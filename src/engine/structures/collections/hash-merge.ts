import type { Span } from "../../storage/trees/item.ts";
import type { HashWalk } from "./hash-walk.ts";

/**
 * A k-way merge of sets in hash order, the order in which large sets are stored. It finds common members
 * without lookups. Example with two sets:
 *
 *     first    a   c d   g
 *     second     b   d e g
 *     next()   a b c d e g       at d, `found` is 2
 */
export class HashMerge {
  /** How many sets have the current member. */
  found = 0;
  /**
   * The first `found` entries are the sets that have the current member, in index order. The rest are stale.
   */
  readonly having: HashWalk[] = [];
  /** A min-heap of the iterators that are already past the current member. */
  readonly #heap: HashWalk[] = [];

  /** Adds the iterator of a set to the merge, unless it is exhausted. */
  add(walk: HashWalk): void {
    if (walk.settle()) this.#push(walk);
  }

  /** Moves to the next member. Returns false after the last one. */
  next(): boolean {
    const { having } = this;
    for (let i = 0; i < this.found; i++) if (having[i]!.next()) this.#push(having[i]!);
    this.found = 0;
    if (this.#heap.length === 0) return false;
    const first = this.#pop();
    having[this.found++] = first;
    for (let other = this.#heap[0]; other !== undefined; other = this.#heap[0]) {
      if (other.hash !== first.hash || other.compareMembers(first) !== 0) break;
      having[this.found++] = this.#pop();
    }
    return true;
  }

  /** Reads the current member. */
  read(into: Span): Span {
    const { pack } = this.having[0]!;
    pack.readKey(pack.at, into);
    return into;
  }

  get hash(): number {
    return this.having[0]!.hash;
  }

  #push(walk: HashWalk): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(walk);
    while (at > 0) {
      const above = (at - 1) >> 1;
      if (heap[above]!.compare(walk) <= 0) break;
      heap[at] = heap[above]!;
      at = above;
    }
    heap[at] = walk;
  }

  /** Removes and returns the set with the smallest member. */
  #pop(): HashWalk {
    const heap = this.#heap;
    const first = heap[0]!;
    const last = heap.pop()!;
    if (heap.length === 0) return first;
    let at = 0;
    for (let below = 1; below < heap.length; below = 2 * at + 1) {
      if (below + 1 < heap.length && heap[below + 1]!.compare(heap[below]!) < 0) below++;
      if (last.compare(heap[below]!) <= 0) break;
      heap[at] = heap[below]!;
      at = below;
    }
    heap[at] = last;
    return first;
  }
}
