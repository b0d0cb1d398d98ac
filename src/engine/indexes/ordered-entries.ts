import { limits } from "../../base/limits.ts";
import type { Batches } from "../../search/evaluation/reader.ts";
import { Item, type Shape, Span } from "../storage/trees/item.ts";
import type { MoveNodes } from "../storage/trees/node-defragmenter.ts";
import { setScore } from "../storage/trees/scores.ts";
import { Tree } from "../storage/trees/tree.ts";
import type { IndexMemory, Memory, TreeOwner } from "./index-memory.ts";

/** The most bytes of a text that an entry holds. */
export const orderedBytesMax = 32;

/**
 * Entries of a space, a value and an ID, in that order, in a counted B+ tree. It finds terms by a prefix and documents by
 * a range of numbers, and counts both without visiting them. A value is a number, or the beginning of a text.
 */
export class OrderedEntries implements TreeOwner {
  /** The memory of the tree's nodes. */
  usedBytes = 0;
  readonly #shared: IndexMemory;
  readonly #number: number;
  readonly #tree = new Tree();

  constructor({ shared }: Memory) {
    this.#shared = shared;
    this.#number = shared.treeOwners.add(this);
    this.#tree.open(shared.nodes, shape, 0, 0, 0);
  }

  /** Adds an entry, unless it exists. */
  add(space: number, value: Value, id: number): void {
    if (!this.#tree.seek(entryOf(space, value, id))) this.#change((tree) => tree.insert(item));
  }

  /** Removes an entry, if it exists. */
  remove(space: number, value: Value, id: number): void {
    if (this.#tree.seek(entryOf(space, value, id))) this.#change((tree) => tree.remove());
  }

  /** Counts the entries from `min` to `max`. A text as `max` includes all that begin with it. */
  count(space: number, min: Value, max: Value): number {
    if (this.#tree.count === 0) return 0;
    const end = this.#rankOf(space, max, afterAll.length);
    return Math.max(0, end - this.#rankOf(space, min, 0));
  }

  /**
   * Visits the entries that `count` counts, with the bytes of their values, and yields the size of each batch. `visit` must
   * not use this object. An entry that exists throughout is visited once, even if others change between batches.
   */
  *forEach(space: number, min: Value, max: Value, visit: (id: number, value: Span) => void): Batches {
    const tree = this.#tree;
    // Counting leaves the cursor on the first entry.
    for (let left = this.count(space, min, max); left > 0;) {
      const count = Math.min(left, limits.elementsPerSlice);
      for (let i = 0; i < count; i++) {
        this.#readEntry();
        found.to -= 4;
        visit(found.view.getInt32(found.to), found);
      }
      const next = count < left ? this.#readEntry().copy() : undefined;
      yield count;
      if (next === undefined || tree.count === 0) return;
      const end = this.#rankOf(space, max, afterAll.length);
      tree.seek(itemOf(space, next.copy(key)));
      left = end - tree.rank;
    }
  }

  /** Returns the IDs of the first `count` entries of a space of numbers. */
  first(space: number, count: number): number[] {
    // Counting leaves the cursor on the first entry.
    const length = Math.min(count, this.count(space, Number.NEGATIVE_INFINITY, Number.POSITIVE_INFINITY));
    return Array.from({ length }, () => this.#readEntry().view.getInt32(found.to - 4));
  }

  moveNodes(move: MoveNodes): void {
    this.#change((tree) => {
      tree.root = move(tree.root, tree.height, shape);
    });
  }

  /** Turns all entries into garbage. The object cannot be used afterwards. */
  drop(): void {
    this.#shared.nodes.drop(this.#tree.root, this.#tree.height, shape);
    this.#shared.dropTree(this.#number, this.usedBytes);
  }

  #change(change: (tree: Tree) => void): void {
    const { nodes } = this.#shared;
    const before = nodes.usedBytes;
    change(this.#tree);
    this.usedBytes += nodes.usedBytes - before;
  }

  /** Points `found` at the entry of the cursor, and moves that on. */
  #readEntry(): Span {
    this.#tree.settle();
    const { leaf } = this.#tree;
    leaf.readKey(leaf.at, found);
    leaf.forward();
    return found;
  }

  #rankOf(space: number, value: Value, padding: number): number {
    const length = writeValue(value);
    if (padding > 0) key.set(afterAll, length);
    this.#tree.seek(itemOf(space, length + padding));
    return this.#tree.rank;
  }
}

type Value = number | string;

function entryOf(space: number, value: Value, id: number): Item {
  const length = writeValue(value);
  keyView.setInt32(length, id);
  return itemOf(space, length + 4);
}

function itemOf(space: number, length: number): Item {
  item.high = space;
  item.key.set(key, 0, length, keyView);
  return item;
}

/** Writes a value to `key` so that bytes compare like values, and returns its length. */
function writeValue(value: Value): number {
  if (typeof value === "string") {
    const length = Math.min(value.length, orderedBytesMax);
    for (let i = 0; i < length; i++) key[i] = value.charCodeAt(i);
    return length;
  }
  // Adding 0 turns -0 into 0.
  setScore(score, value + 0);
  keyView.setInt32(0, score.high ^ 0x80000000);
  keyView.setInt32(4, score.low);
  return 8;
}

const shape: Shape = { prefixBytes: 4, isValued: false };
/** Sorts after the rest of any entry. */
const afterAll = Buffer.alloc(orderedBytesMax + 4, 0xff);
const key = Buffer.alloc(orderedBytesMax + afterAll.length);
const keyView = new DataView(key.buffer, key.byteOffset, key.length);
const item = new Item();
const score = new Item();
const found = new Span();
