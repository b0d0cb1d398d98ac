import { copyRange } from "../../../base/words.ts";
import { Item, type Shape } from "./item.ts";
import { childrenMin, Node, nodeBytesMax, nodeHeaderBytes } from "./node.ts";
import type { Nodes } from "./nodes.ts";
import { innerShapes, Separator } from "./separator.ts";

/**
 * A counted B+ tree, which holds the elements of a large collection in order. It finds the rank of an
 * element, and the element at a rank, in O(log n). An item of an inner node holds the lower bound of a
 * child's keys, the child's handle and its element count. Example:
 *
 *     level 2                    [ ·  k ]
 *     level 1         [ ·  d  g ]       [ ·  p ]
 *     level 0    [a c] [d e f] [g h] [k m] [p q r]
 *
 * The tree of a list has no keys in its inner nodes and is searched by rank alone.
 *
 * An instance is a reusable cursor, which `open` points at a tree. `seek` or `seekRank` sets `path`;
 * `insert`, `replace` and `remove` work at that position. After a change, the caller must store `root`,
 * `height` and `count`.
 */
export class Tree {
  /** The handle of the root; 0 if the tree is empty. */
  root = 0;
  /** Number of levels above the leaves. */
  height = 0;
  /** Number of elements. */
  count = 0;
  /** The cursor's nodes, from the leaf to the root. The current item of `path[i]` points to `path[i - 1]`. */
  readonly path: Node[] = [new Node()];

  #nodes!: Nodes;
  #shape!: Shape;
  #innerShape!: Shape;
  /** The number of elements before the current leaf. */
  #before = 0;

  open(nodes: Nodes, shape: Shape, root: number, height: number, count: number): void {
    this.#nodes = nodes;
    this.#shape = shape;
    this.#innerShape = innerShapes[shape.prefixBytes];
    this.root = root;
    this.height = height;
    this.count = count;
  }

  /** The current leaf. Its `slot` and `at` are the index and byte offset of the current element. */
  get leaf(): Node {
    return this.path[0]!;
  }

  /** The number of elements before the current one. */
  get rank(): number {
    return this.#before + this.leaf.slot;
  }

  /** Finds an element by prefix and key. If there is none, moves the cursor to where it belongs. */
  seek(item: Item): boolean {
    if (this.root === 0) return false;
    let handle = this.root;
    this.#before = 0;
    for (let level = this.height; level > 0; level--) {
      const node = this.#open(level, handle);
      this.#before += node.seekChild(item);
      handle = node.child;
    }
    return this.#open(0, handle).seek(item);
  }

  /** Moves the cursor to the element with this rank, or past the last one. */
  seekRank(rank: number): void {
    if (this.root === 0) return;
    let handle = this.root;
    this.#before = 0;
    for (let level = this.height; level > 0; level--) {
      const node = this.#open(level, handle);
      this.#before += node.seekRank(rank - this.#before);
      handle = node.child;
    }
    this.#open(0, handle).toSlot(rank - this.#before);
  }

  /**
   * If the cursor is at the end of a leaf, moves it to the next leaf. Returns false past the last element.
   */
  settle(): boolean {
    if (this.root === 0) return false;
    const { leaf } = this;
    if (leaf.slot < leaf.count) return true;
    let level = 1;
    while (level <= this.height && this.path[level]!.slot === this.path[level]!.count - 1) level++;
    if (level > this.height) return false;
    this.#before += leaf.count;
    this.path[level]!.forward();
    for (; level > 0; level--) this.#open(level - 1, this.path[level]!.child);
    return true;
  }

  /** Moves the cursor to the previous element. Returns false if there is none. */
  back(): boolean {
    const { leaf } = this;
    if (leaf.slot > 0) {
      leaf.back();
      return true;
    }
    let level = 1;
    while (level <= this.height && this.path[level]!.slot === 0) level++;
    if (level > this.height) return false;
    this.path[level]!.back();
    for (; level > 0; level--) {
      const node = this.#open(level - 1, this.path[level]!.child);
      node.toSlot(node.count - 1);
    }
    this.#before -= this.leaf.count;
    return true;
  }

  /** Inserts an element before the current one, and leaves the cursor on it. */
  insert(item: Item): void {
    if (this.root === 0) {
      this.root = this.#nodes.allocate(nodeHeaderBytes + initialItemBytes);
      this.height = 0;
      this.#before = 0;
      this.#open(0, this.root);
    }
    const { rank } = this;
    this.#copyOnWrite();
    while (!this.#makeSpace(0, item)) {
      // A node was split, so the path is stale.
      if (this.#shape.prefixBytes === 0) this.seekRank(rank);
      else this.seek(item);
      this.#copyOnWrite();
    }
    this.leaf.insert(item);
    this.leaf.writeHeader();
    this.#addToCounts(1);
  }

  /** Replaces the current item with one that has the same position in the order. */
  replace(item: Item): void {
    this.#copyOnWrite();
    const { leaf } = this;
    if (this.#hasOneLargeElement() && this.#nodes.isShared(leaf.handle)) {
      this.#replaceLeaf(item);
      return;
    }
    if (leaf.overwrite(item)) return;
    leaf.remove();
    leaf.writeHeader();
    this.#addToCounts(-1);
    this.insert(item);
    if (this.#nodes.isOversized(this.leaf)) this.#move(0, this.leaf.size);
  }

  /**
   * Removes up to `limit` elements from the current one on, within the same leaf, and returns their number.
   * The cursor is invalid afterwards.
   */
  remove(limit: number = 1): number {
    this.#copyOnWrite();
    const { leaf } = this;
    if (this.#hasOneLargeElement()) {
      this.#addToCounts(-1);
      this.#removeNode(0);
      return 1;
    }
    const removed = Math.min(limit, leaf.count - leaf.slot);
    leaf.remove(removed - 1);
    leaf.writeHeader();
    this.#addToCounts(-removed);
    if (leaf.count === 0) this.#removeNode(0);
    else if (leaf.size < nodeBytesMax / 4) this.#mergeWithNext();
    else if (this.#nodes.isOversized(leaf)) this.#move(0, leaf.size);
    return removed;
  }

  /**
   * Removes `count` elements from `rank` on. Subtrees within the range are unlinked whole and freed later, so
   * the cost hardly depends on `count`.
   */
  removeRange(rank: number, count: number): void {
    for (let left = count; left > 0;) {
      this.seekRank(rank);
      left -= this.#removeWhole(left) || this.remove(left);
    }
  }

  /**
   * Removes the highest node that starts with the current element and has at most `limit` elements. Returns
   * their number, or 0 if there is no such node.
   */
  #removeWhole(limit: number): number {
    const { path, height } = this;
    if (height === 0 || this.leaf.slot > 0 || path[1]!.below > limit) return 0;
    let level = 1;
    while (level < height && path[level]!.slot === 0 && path[level + 1]!.below <= limit) level++;
    this.#copyOnWrite(level);
    const parent = path[level]!;
    const { child, below } = parent;
    this.#addToCounts(-below, level);
    this.#nodes.drop(child, level - 1, this.#shape);
    parent.remove();
    parent.writeHeader();
    if (parent.count === 0) this.#removeNode(level);
    else this.#collapseRoot();
    return below;
  }

  /**
   * Makes the value of the current element writable, and extends it by `more` bytes. What the caller writes
   * must not change the element's position in the order.
   */
  edit(more: number = 0): void {
    this.#copyOnWrite(1);
    const { leaf } = this;
    // Reserve four more bytes, since the value's length prefix may grow from one byte to five.
    const size = more === 0 ? leaf.size : leaf.size + more + 4;
    if (size > nodeBytesMax && more > 0 && leaf.count > 1) {
      this.#moveOut(more);
      return;
    }
    if (size > leaf.capacity) this.#move(0, size + (size >> 3));
    else if (this.#nodes.isShared(leaf.handle)) this.#move(0, size);
    if (more === 0) return;
    leaf.lengthenValue(more);
    leaf.writeHeader();
  }

  /** Extends the value of the current element when its leaf has no space for that. */
  #moveOut(more: number): void {
    const { leaf } = this;
    const item = new Item();
    leaf.readItem(leaf.at, item);
    item.key.set(item.key.copy(), 0, item.key.length);
    const value = Buffer.alloc(item.value.length + more);
    item.value.bytes.copy(value, 0, item.value.from, item.value.to);
    item.value.set(value, 0, value.length);
    this.replace(item);
  }

  #open(level: number, handle: number): Node {
    let node = this.path[level];
    if (node === undefined) {
      node = new Node();
      this.path[level] = node;
    }
    this.#nodes.open(node, handle, level === 0 ? this.#shape : this.#innerShape);
    return node;
  }

  /**
   * Whether the leaf holds a single large element. Such a leaf accepts no other element, so the large one is
   * never copied when a neighbour changes or when it is replaced.
   */
  #hasOneLargeElement(): boolean {
    const { leaf } = this;
    return leaf.count === 1 && leaf.size > 2 * nodeBytesMax;
  }

  /** Replaces the current leaf, which has a single element, with a new leaf for `item`. */
  #replaceLeaf(item: Item): void {
    const { leaf } = this;
    const { handle } = leaf;
    const added = this.#nodes.allocate(nodeHeaderBytes + leaf.bytesFor(item));
    if (this.height === 0) this.root = added;
    else this.path[1]!.setChild(added, this.path[1]!.below);
    this.#open(0, added);
    leaf.insert(item);
    leaf.writeHeader();
    this.#nodes.release(handle);
  }

  /** Copies the path's nodes that a transaction, snapshot or read still needs, down to the level `lowest`. */
  #copyOnWrite(lowest: number = this.#hasOneLargeElement() ? 1 : 0): void {
    for (let level = this.height; level >= lowest; level--) {
      const node = this.path[level]!;
      if (this.#nodes.isShared(node.handle)) this.#move(level, node.size);
    }
  }

  /** Moves a node of the path to a new slot of at least `bytes`. */
  #move(level: number, bytes: number): void {
    const node = this.path[level]!;
    const { slot, at, first, handle } = node;
    const moved = this.#copy(node, first, node.end, node.count, bytes);
    if (level === this.height) this.root = moved;
    else this.path[level + 1]!.setChild(moved, this.path[level + 1]!.below);
    this.#nodes.release(handle);
    this.#open(level, moved);
    node.slot = slot;
    node.at = node.first + at - first;
  }

  /** Creates a node with the items in the byte range [from, to) of another one. */
  #copy(node: Node, from: number, to: number, count: number, bytes: number): number {
    const handle = this.#nodes.allocate(Math.max(bytes, nodeHeaderBytes + to - from));
    this.#nodes.open(spare, handle, this.#shape);
    copyRange(node.bytes, node.view, from, to, spare.bytes, spare.view, spare.first);
    spare.count = count;
    spare.end = spare.first + to - from;
    spare.writeHeader();
    return handle;
  }

  /** Adds `change` to the element counts along the path, from the level `lowest` up. */
  #addToCounts(change: number, lowest: number = 1): void {
    this.count += change;
    for (let level = lowest; level <= this.height; level++) this.path[level]!.addBelow(change);
  }

  /**
   * Makes space for an item in a node of the path. Returns false if a node was split; the caller must then
   * seek again.
   */
  #makeSpace(level: number, item: Item): boolean {
    if (level === 0 && this.#hasOneLargeElement()) return this.#addLeaf(item);
    const node = this.path[level]!;
    const bytes = node.bytesFor(item);
    const size = node.size + bytes;
    if (size <= node.capacity) return true;
    const { slot, count } = node;
    if (size <= nodeBytesMax || (level === 0 ? count === 0 : count < childrenMin)) {
      this.#move(level, Math.max(size, Math.min(size + (size >> 3), nodeBytesMax)));
      return true;
    }
    if (level > 0) {
      this.#split(level, count >> 1);
      return false;
    }
    // Elements that arrive in order fill one leaf after another, and a large element gets its own leaf.
    const isEdge = slot === 0 || slot === count;
    const needsOwnNode = count < 2 || bytes > nodeBytesMax / 2;
    const grows = this.#shape.growsAtEnds === true && slot > 0;
    if (isEdge && (needsOwnNode || grows || this.#isOuter(slot === 0))) return this.#addLeaf(item);
    this.#split(0, needsOwnNode ? slot : count >> 1);
    return false;
  }

  /** Whether the current leaf is the tree's first leaf (if `isFirst`) or its last leaf (otherwise). */
  #isOuter(isFirst: boolean): boolean {
    for (let level = 1; level <= this.height; level++) {
      const { slot, count } = this.path[level]!;
      if (slot !== (isFirst ? 0 : count - 1)) return false;
    }
    return true;
  }

  /**
   * Adds an empty leaf for an item that belongs before the first or after the last element of its leaf, and
   * moves the cursor there. Returns false if an inner node was split instead.
   */
  #addLeaf(item: Item): boolean {
    if (this.height === 0) this.#addRoot();
    const { leaf } = this;
    const isAfter = leaf.slot > 0;
    if (isAfter) {
      leaf.toSlot(leaf.count - 1);
      leaf.readItem(leaf.at, neighbour);
      border.between(neighbour, item, this.#shape.prefixBytes);
    } else {
      leaf.readItem(leaf.first, neighbour);
      border.between(item, neighbour, this.#shape.prefixBytes);
    }
    if (!this.#makeSpace(1, border)) return false;
    const added = this.#nodes.allocate(Math.max(nodeHeaderBytes + leaf.bytesFor(item), nodeBytesMax));
    const parent = this.path[1]!;
    const { below } = parent;
    if (isAfter) {
      this.#before += leaf.count;
      this.#addChild(parent, added, 0);
    } else {
      const { handle } = leaf;
      parent.setChild(added, 0);
      this.#addChild(parent, handle, below);
      parent.back();
    }
    this.#open(0, added);
    return true;
  }

  /** Inserts a child after the current one and moves to it. The scratch item `border` holds its separator. */
  #addChild(parent: Node, handle: number, below: number): void {
    parent.forward();
    parent.insert(border.pointTo(handle, below));
    parent.writeHeader();
  }

  /**
   * Splits a node before the item `slot`, which starts a new right sibling. If the parent is full, splits
   * that instead.
   */
  #split(level: number, slot: number): void {
    if (level === this.height) this.#addRoot();
    const node = this.path[level]!;
    node.toSlot(slot - 1);
    node.readItem(node.at, neighbour);
    node.forward();
    const { at: cut } = node;
    node.readItem(cut, next);
    if (level === 0) border.between(neighbour, next, this.#shape.prefixBytes);
    else border.assign(next);
    if (!this.#makeSpace(level + 1, border)) return;
    let rightCount = node.count - slot;
    if (level > 0) {
      rightCount = 0;
      for (; node.slot < node.count; node.forward()) rightCount += node.below;
    }
    const right = this.#copy(node, cut, node.end, node.count - slot, withHeadroom(node.end - cut));
    const left = this.#copy(node, node.first, cut, slot, withHeadroom(cut - node.first));
    const parent = this.path[level + 1]!;
    parent.setChild(left, parent.below - rightCount);
    this.#addChild(parent, right, rightCount);
    this.#nodes.release(node.handle);
  }

  /** Puts a new root above the old one. */
  #addRoot(): void {
    const below = this.root;
    this.root = this.#nodes.allocate(nodeHeaderBytes + 64);
    this.height++;
    const root = this.#open(this.height, this.root);
    border.clear();
    root.insert(border.pointTo(below, this.count));
    root.writeHeader();
  }

  /** Takes an empty node out of the tree. */
  #removeNode(level: number): void {
    this.#nodes.release(this.path[level]!.handle);
    if (level === this.height) {
      this.root = 0;
      this.height = 0;
      return;
    }
    const parent = this.path[level + 1]!;
    parent.remove();
    parent.writeHeader();
    if (parent.count === 0) this.#removeNode(level + 1);
    else this.#collapseRoot();
  }

  /** Merges a small leaf with the next one, if together they fit in half a node. */
  #mergeWithNext(): void {
    const parent = this.path[1];
    if (this.height === 0 || parent === undefined || parent.slot + 1 >= parent.count) return;
    const { below } = parent;
    parent.forward();
    const rightCount = parent.below;
    this.#nodes.open(other, parent.child, this.#shape);
    const size = this.leaf.size + other.size;
    if (size > nodeBytesMax / 2) {
      parent.back();
      return;
    }
    parent.remove();
    parent.writeHeader();
    parent.back();
    this.#move(0, withHeadroom(size));
    const { leaf } = this;
    other.bytes.copy(leaf.bytes, leaf.end, other.first, other.end);
    leaf.end += other.end - other.first;
    leaf.count += other.count;
    leaf.writeHeader();
    parent.setChild(leaf.handle, below + rightCount);
    this.#nodes.release(other.handle);
    this.#collapseRoot();
  }

  /** Removes roots that have a single child. */
  #collapseRoot(): void {
    while (this.height > 0 && this.path[this.height]!.count === 1) {
      const root = this.path[this.height]!;
      root.toSlot(0);
      this.root = root.child;
      this.#nodes.release(root.handle);
      this.height--;
      // The path may point to a node that was just removed rather than to the remaining child.
      this.#open(this.height, this.root);
    }
  }
}

/** Returns the slot size for a node with `bytes` of items, plus an eighth for growth. */
function withHeadroom(bytes: number): number {
  return nodeHeaderBytes + bytes + (bytes >> 3);
}

/** Initial capacity for the items of a new tree's root, in bytes. */
const initialItemBytes = 64;

// Reusable scratch objects. They hold no state between operations.
const spare: Node = new Node();
const other: Node = new Node();
const neighbour: Item = new Item();
const next: Item = new Item();
const border: Separator = new Separator();
