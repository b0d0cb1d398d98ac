import type { Item } from "./item.ts";
import { Pack, stride } from "./pack.ts";

/**
 * A B+ tree node: a `Pack` of items in its own arena slot. Its layout, by byte offset:
 *
 *     0  u32  revision of the write that created the node, low 32 bits
 *     4  u16  that revision, high 16 bits
 *     6  u16  number of items
 *     8  u32  total bytes of the items
 *    12  …    items
 */
export class Node extends Pack {
  /** The handle of the node's slot. */
  handle = 0;
  /** The size of the slot in bytes. */
  capacity = 0;

  /** The current size of the node in bytes. */
  get size(): number {
    return nodeHeaderBytes + this.end - this.first;
  }

  /** Writes the item count and the total item size to the header. Call this after a change. */
  writeHeader(): void {
    const start = this.first - nodeHeaderBytes;
    this.view.setUint16(start + 6, this.count, true);
    this.view.setUint32(start + 8, this.end - this.first, true);
  }

  // Inner nodes only: each item's 8-byte value is the child's handle and the element count of its subtree.

  get child(): number {
    return this.view.getUint32(this.#afterChild(this.at) - 8, true);
  }

  get below(): number {
    return this.view.getUint32(this.#afterChild(this.at) - 4, true);
  }

  setChild(handle: number, below: number): void {
    const end = this.#afterChild(this.at);
    this.view.setUint32(end - 8, handle, true);
    this.view.setUint32(end - 4, below, true);
  }

  /** Adds `change` to the element count of the current child. */
  addBelow(change: number): void {
    const at = this.#afterChild(this.at) - 4;
    this.view.setUint32(at, this.view.getUint32(at, true) + change, true);
  }

  /** Returns the offset after an inner node's item, whose value takes 9 bytes including its length. */
  #afterChild(at: number): number {
    return this.afterKey(at) + 9;
  }

  /** Seeks the child under which an item belongs. Returns the number of elements before that child. */
  seekChild(item: Item): number {
    const { view } = this;
    let before = 0;
    let { first: at } = this;
    let slot = 0;
    for (; slot + stride < this.count; slot += stride) {
      let ahead = at;
      let passed = 0;
      for (let i = 0; i < stride; i++) {
        ahead = this.#afterChild(ahead);
        passed += view.getUint32(ahead - 4, true);
      }
      if (this.compare(ahead, item) > 0) break;
      at = ahead;
      before += passed;
    }
    let next = this.#afterChild(at);
    // The key of the first child is never compared, because smaller items belong there too.
    for (; slot + 1 < this.count && this.compare(next, item) <= 0; slot++) {
      before += view.getUint32(next - 4, true);
      at = next;
      next = this.#afterChild(at);
    }
    this.at = at;
    this.slot = slot;
    return before;
  }

  /**
   * Seeks the child that has the element with this rank, or the last child. Returns the number of elements
   * before that child.
   */
  seekRank(rank: number): number {
    const { view } = this;
    let before = 0;
    let { first: at } = this;
    let next = this.#afterChild(at);
    let slot = 0;
    for (; slot + 1 < this.count; slot++) {
      const below = view.getUint32(next - 4, true);
      if (rank < before + below) break;
      before += below;
      at = next;
      next = this.#afterChild(at);
    }
    this.at = at;
    this.slot = slot;
    return before;
  }
}

export const nodeHeaderBytes = 12;
/**
 * Target maximum node size in bytes; a leaf exceeds it only for a single large element. Searching this many
 * bytes takes about 50 ns.
 */
export const nodeBytesMax = 1016;
/** Minimum number of children for an inner node to be split. A node with fewer (long keys) grows instead. */
export const childrenMin = 4;
