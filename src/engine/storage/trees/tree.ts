import { copyRange } from "../../../base/words.ts";
import { Border, upperShapes } from "./border.ts";
import { Item, type Shape } from "./item.ts";
import { childrenMin, Node, type Nodes, nodeBytesMax, nodeHeaderBytes } from "./nodes.ts";

/**
 * The elements of a large collection in order: a B+ tree that counts what is below each node. So the place of an element, and
 * the element at a place, are found in log n.
 *
 *     level 2                    [ ·  k ]            an item of an upper node: the least key that may stand below it,
 *     level 1         [ ·  d  g ]       [ ·  p ]     the node there, and the number of elements under it
 *     level 0    [a c] [d e f] [g h] [k m] [p q r]
 *
 * A tree of a list has no keys in its upper nodes, and is searched by place alone.
 *
 * An object opens one tree after another. `seek` or `seekRank` makes `path`, from the leaf with the element up to the root;
 * `insert`, `replace` and `remove` work where the path leads. After a change the caller keeps `root`, `height` and `count`.
 */
export class Tree {
  /** The root's place; 0: the tree is empty. */
  root = 0;
  /** Levels above the leaves. */
  height = 0;
  /** Number of elements. */
  count = 0;
  /** The nodes from the leaf up to the root. In each, the present item leads to the node before. */
  readonly path: Node[] = [new Node()];

  #nodes!: Nodes;
  #shape!: Shape;
  #upper!: Shape;
  /** The number of elements before the leaf of the path. */
  #before = 0;

  open(nodes: Nodes, shape: Shape, root: number, height: number, count: number): void {
    this.#nodes = nodes;
    this.#shape = shape;
    this.#upper = upperShapes[shape.prefixBytes];
    this.root = root;
    this.height = height;
    this.count = count;
  }

  /** The node with the element that was found. Its `slot` and `at` are the element's. */
  get leaf(): Node {
    return this.path[0]!;
  }

  /** The number of elements before the present one. */
  get rank(): number {
    return this.#before + this.leaf.slot;
  }

  /** Finds an element by prefix and key. If there is none, goes to where it belongs. */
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

  /** Goes to the element with so many before it, or behind the last one. */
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

  /** If the path has come to the end of a leaf, goes to the next leaf. Returns false behind the last element. */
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

  /** Goes to the element before the present one. Returns false before the first element. */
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

  /** Puts an element in front of the present one. The present element is then the new one. */
  insert(item: Item): void {
    if (this.root === 0) {
      this.root = this.#nodes.allocate(nodeHeaderBytes + itemRoom);
      this.height = 0;
      this.#before = 0;
      this.#open(0, this.root);
    }
    const { rank } = this;
    this.#own();
    while (!this.#makeRoom(0, item)) {
      // A node was split, so the path is no longer right.
      if (this.#shape.prefixBytes === 0) this.seekRank(rank);
      else this.seek(item);
      this.#own();
    }
    this.leaf.insert(item);
    this.leaf.keep();
    this.#counted(1);
  }

  /** Puts an item in the place of the present one. Both must have the same place in the order. */
  replace(item: Item): void {
    this.#own();
    const { leaf } = this;
    if (this.#isAlone && this.#nodes.isShared(leaf.handle)) {
      this.#putInstead(item);
      return;
    }
    if (leaf.overwrite(item)) return;
    leaf.remove();
    leaf.keep();
    this.#counted(-1);
    this.insert(item);
    if (this.leaf.size * 2 < this.leaf.capacity) this.#move(0, this.leaf.size);
  }

  /**
   * Removes the present element and up to `most` − 1 after it, as far as they are in the same leaf. Returns how many were
   * removed. The path is not good any more: seek again.
   */
  remove(most: number = 1): number {
    this.#own();
    const { leaf } = this;
    if (this.#isAlone) {
      this.#counted(-1);
      this.#dissolve(0);
      return 1;
    }
    const removed = Math.min(most, leaf.count - leaf.slot);
    leaf.remove(removed - 1);
    leaf.keep();
    this.#counted(-removed);
    if (leaf.count === 0) this.#dissolve(0);
    else if (leaf.size < nodeBytesMax / 4) this.#join();
    else if (leaf.size * 2 < leaf.capacity) this.#move(0, leaf.size);
    return removed;
  }

  /** Removes the elements from a rank on. Nodes that go as a whole are freed later, so many cost hardly more than a few. */
  removeRange(rank: number, count: number): void {
    for (let left = count; left > 0; ) {
      this.seekRank(rank);
      left -= this.#removeWhole(left) || this.remove(left);
    }
  }

  /**
   * Removes the highest node that begins with the present element and has no more than `most` elements below it. Returns how many
   * they were; 0 if there is no such node.
   */
  #removeWhole(most: number): number {
    const { path, height } = this;
    if (height === 0 || this.leaf.slot > 0 || path[1]!.below > most) return 0;
    let level = 1;
    while (level < height && path[level]!.slot === 0 && path[level + 1]!.below <= most) level++;
    this.#own(level);
    const parent = path[level]!;
    const { child, below } = parent;
    this.#counted(-below, level);
    this.#nodes.drop(child, level - 1, this.#shape);
    parent.remove();
    parent.keep();
    if (parent.count === 0) this.#dissolve(level);
    else this.#lower();
    return below;
  }

  /**
   * Lets the caller write into the value of the present element, after making it longer by some bytes at its end. What is written does
   * not change the element's place in the order.
   */
  edit(more: number = 0): void {
    this.#own(1);
    const { leaf } = this;
    // The length of a value takes up to four more bytes when it grows.
    const size = more === 0 ? leaf.size : leaf.size + more + 4;
    if (size > nodeBytesMax && more > 0 && leaf.count > 1) {
      this.#moveOut(more);
      return;
    }
    if (size > leaf.capacity) this.#move(0, size + (size >> 3));
    else if (this.#nodes.isShared(leaf.handle)) this.#move(0, size);
    if (more === 0) return;
    leaf.lengthenValue(more);
    leaf.keep();
  }

  /** Gives the present element a longer value where its leaf has no room for that. */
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
    this.#nodes.open(node, handle, level === 0 ? this.#shape : this.#upper);
    return node;
  }

  /**
   * Whether the leaf has one large element. Such a leaf takes no other element, and a change beside it or in its place does not
   * copy it.
   */
  get #isAlone(): boolean {
    const { leaf } = this;
    return leaf.count === 1 && leaf.size > 2 * nodeBytesMax;
  }

  /** Gives an element a new leaf, in the place of the present one with its single element. */
  #putInstead(item: Item): void {
    const { leaf } = this;
    const { handle } = leaf;
    const added = this.#nodes.allocate(nodeHeaderBytes + leaf.bytesFor(item));
    if (this.height === 0) this.root = added;
    else this.path[1]!.setChild(added, this.path[1]!.below);
    this.#open(0, added);
    leaf.insert(item);
    leaf.keep();
    this.#nodes.release(handle);
  }

  /** Copies the nodes of the path, down to a level, that a transaction or an image needs as they are. */
  #own(lowest: number = this.#isAlone ? 1 : 0): void {
    for (let level = this.height; level >= lowest; level--) {
      const node = this.path[level]!;
      if (this.#nodes.isShared(node.handle)) this.#move(level, node.size);
    }
  }

  /** Gives a node of the path another place, with room for `bytes`. */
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

  /** Makes a node with the items that stand in [from, to) of another one. */
  #copy(node: Node, from: number, to: number, count: number, bytes: number): number {
    const handle = this.#nodes.allocate(Math.max(bytes, nodeHeaderBytes + to - from));
    this.#nodes.open(spare, handle, this.#shape);
    copyRange(node.bytes, node.view, from, to, spare.bytes, spare.view, spare.first);
    spare.count = count;
    spare.end = spare.first + to - from;
    spare.keep();
    return handle;
  }

  /** Notes a change of the number of elements in the nodes of the path, from a level on. */
  #counted(change: number, lowest: number = 1): void {
    this.count += change;
    for (let level = lowest; level <= this.height; level++) this.path[level]!.addBelow(change);
  }

  /**
   * Makes room for an item in a node of the path. Returns false if a node was split for it: then the path has to be sought
   * again.
   */
  #makeRoom(level: number, item: Item): boolean {
    if (level === 0 && this.#isAlone) return this.#addLeaf(item);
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
    // What comes in order fills one leaf after the other, and a large element gets a leaf of its own.
    const isEdge = slot === 0 || slot === count;
    const standsAlone = count < 2 || bytes > nodeBytesMax / 2;
    const grows = this.#shape.growsAtEnds === true && slot > 0;
    if (isEdge && (standsAlone || grows || this.#isOuter(slot === 0))) return this.#addLeaf(item);
    this.#split(0, standsAlone ? slot : count >> 1);
    return false;
  }

  /** Whether the path leads to the first leaf, or to the last one. */
  #isOuter(isFirst: boolean): boolean {
    for (let level = 1; level <= this.height; level++) {
      const { slot, count } = this.path[level]!;
      if (slot !== (isFirst ? 0 : count - 1)) return false;
    }
    return true;
  }

  /**
   * Adds an empty leaf for an item that belongs before the first, or after the last element of its leaf, and leads the path
   * there. Returns false if a node above was split instead.
   */
  #addLeaf(item: Item): boolean {
    if (this.height === 0) this.#raise();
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
    if (!this.#makeRoom(1, border)) return false;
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

  /** Puts a node behind the present child, with the border that was set, and goes there. */
  #addChild(parent: Node, handle: number, below: number): void {
    parent.forward();
    parent.insert(border.leadTo(handle, below));
    parent.keep();
  }

  /** Splits a node in front of an item: the rest goes to a new node behind it. Splits a node above instead if that is full. */
  #split(level: number, slot: number): void {
    if (level === this.height) this.#raise();
    const node = this.path[level]!;
    node.toSlot(slot - 1);
    node.readItem(node.at, neighbour);
    node.forward();
    const { at: cut } = node;
    node.readItem(cut, next);
    if (level === 0) border.between(neighbour, next, this.#shape.prefixBytes);
    else border.assign(next);
    if (!this.#makeRoom(level + 1, border)) return;
    let behind = node.count - slot;
    if (level > 0) {
      behind = 0;
      for (; node.slot < node.count; node.forward()) behind += node.below;
    }
    const right = this.#copy(node, cut, node.end, node.count - slot, spared(node.end - cut));
    const left = this.#copy(node, node.first, cut, slot, spared(cut - node.first));
    const parent = this.path[level + 1]!;
    parent.setChild(left, parent.below - behind);
    this.#addChild(parent, right, behind);
    this.#nodes.release(node.handle);
  }

  /** Puts a new root above the old one. */
  #raise(): void {
    const below = this.root;
    this.root = this.#nodes.allocate(nodeHeaderBytes + 64);
    this.height++;
    const root = this.#open(this.height, this.root);
    border.clear();
    root.insert(border.leadTo(below, this.count));
    root.keep();
  }

  /** Takes an empty node out of the tree. */
  #dissolve(level: number): void {
    this.#nodes.release(this.path[level]!.handle);
    if (level === this.height) {
      this.root = 0;
      this.height = 0;
      return;
    }
    const parent = this.path[level + 1]!;
    parent.remove();
    parent.keep();
    if (parent.count === 0) this.#dissolve(level + 1);
    else this.#lower();
  }

  /** Puts the items of a small leaf and of the next one together, if they fit into half a node. */
  #join(): void {
    const parent = this.path[1];
    if (this.height === 0 || parent === undefined || parent.slot + 1 >= parent.count) return;
    const { below } = parent;
    parent.forward();
    const behind = parent.below;
    this.#nodes.open(other, parent.child, this.#shape);
    const size = this.leaf.size + other.size;
    if (size > nodeBytesMax / 2) {
      parent.back();
      return;
    }
    parent.remove();
    parent.keep();
    parent.back();
    this.#move(0, spared(size));
    const { leaf } = this;
    other.bytes.copy(leaf.bytes, leaf.end, other.first, other.end);
    leaf.end += other.end - other.first;
    leaf.count += other.count;
    leaf.keep();
    parent.setChild(leaf.handle, below + behind);
    this.#nodes.release(other.handle);
    this.#lower();
  }

  /** Takes away roots that have a single child. */
  #lower(): void {
    while (this.height > 0 && this.path[this.height]!.count === 1) {
      const root = this.path[this.height]!;
      root.toSlot(0);
      this.root = root.child;
      this.#nodes.release(root.handle);
      this.height--;
      // The path may lead to a node that was just removed, and not to the child that is left.
      this.#open(this.height, this.root);
    }
  }
}

/** Copies a tree, also into the nodes of another keyspace. Returns the root of the copy. */
export function copyTree(from: Nodes, to: Nodes, shape: Shape, root: number, height: number): number {
  const node = new Node();
  from.open(node, root, height === 0 ? shape : upperShapes[shape.prefixBytes]);
  const copy = to.allocate(node.size);
  const target = new Node();
  to.open(target, copy, shape);
  node.bytes.copy(target.bytes, target.first, node.first, node.end);
  target.end = target.first + node.end - node.first;
  target.count = node.count;
  target.keep();
  if (height === 0) return copy;
  to.open(target, copy, upperShapes[shape.prefixBytes]);
  for (; target.slot < target.count; target.forward())
    target.setChild(copyTree(from, to, shape, target.child, height - 1), target.below);
  return copy;
}

/** Bytes for a node that grows: an eighth more than it has. */
function spared(bytes: number): number {
  return nodeHeaderBytes + bytes + (bytes >> 3);
}

/** Room for the first items of a new tree. */
const itemRoom = 64;

// Used within one step each.
const spare: Node = new Node();
const other: Node = new Node();
const neighbour: Item = new Item();
const next: Item = new Item();
const border: Border = new Border();
