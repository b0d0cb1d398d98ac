import { Item, type Shape } from "./item.ts";
import { childrenMin, Node, nodeBytesMax, nodeHeaderBytes } from "./node.ts";
import type { Nodes } from "./nodes.ts";
import { innerShapes, Separator } from "./separator.ts";

/**
 * Builds a tree from sorted elements, filling each node once from left to right. This is several times faster
 * than inserting them one by one, and leaves no gaps.
 */
export class TreeBuilder {
  /** Number of elements. */
  count = 0;
  /** Total size of the items in bytes. */
  bytes = 0;
  readonly #nodes: Nodes;
  readonly #shape: Shape;
  /**
   * The rightmost node of each level, from the leaf to the root. The current item of `#path[i]` points to
   * `#path[i - 1]`.
   */
  readonly #path: Node[] = [new Node()];
  /** For each inner node of `#path`, the number of elements under it, not counting its last child. */
  readonly #before: number[] = [0];

  constructor(nodes: Nodes, shape: Shape) {
    this.#nodes = nodes;
    this.#shape = shape;
  }

  /** The handle of the root. Valid only after `end`. */
  get root(): number {
    return this.#path.at(-1)!.handle;
  }

  /** Number of levels above the leaves. */
  get height(): number {
    return this.#path.length - 1;
  }

  /** Adds an element that comes after all others. */
  add(item: Item): void {
    const leaf = this.#path[0]!;
    if (this.count === 0) this.#open(0, leaf, nodeHeaderBytes + itemBytes(item));
    const bytes = leaf.bytesFor(item);
    if (this.count > 0 && leaf.size + bytes > nodeBytesMax) {
      leaf.readItem(leaf.at, last);
      border.between(last, item, this.#shape.prefixBytes);
      this.#startNext(0, nodeHeaderBytes + bytes);
    }
    append(leaf, item);
    this.count++;
    this.bytes += bytes;
  }

  /** Finishes the tree, which must have at least one element. */
  end(): void {
    for (const [level, node] of this.#path.entries()) this.#close(level, node);
  }

  /** Starts a new node at a level whose last node is full. The scratch item `border` holds its separator. */
  #startNext(level: number, bytes: number): void {
    const node = this.#path[level]!;
    if (level === this.height) this.#addRoot(node.handle);
    this.#close(level, node);
    const parent = this.#path[level + 1]!;
    if (parent.size + parent.bytesFor(border) > parent.capacity) this.#makeSpace(level + 1);
    this.#open(level, node, bytes);
    append(parent, border.pointTo(node.handle, 0));
  }

  /** Makes space for the separator `border` in an inner node, by growing it or starting a new node. */
  #makeSpace(level: number): void {
    const node = this.#path[level]!;
    const bytes = node.bytesFor(border);
    if (node.count >= childrenMin) {
      this.#startNext(level, nodeHeaderBytes + bytes);
      return;
    }
    // The node is full with fewer than `childrenMin` children because its keys are long, so move it to a
    // larger slot.
    const { bytes: page, first, end, count, at, handle } = node;
    this.#open(level, node, 2 * (node.size + bytes));
    page.copy(node.bytes, node.first, first, end);
    node.end = node.first + end - first;
    node.count = count;
    node.at = node.first + at - first;
    this.#nodes.release(handle);
  }

  /** Puts a new root above the old one. */
  #addRoot(below: number): void {
    const root = new Node();
    this.#path.push(root);
    this.#before.push(0);
    this.#open(this.height, root, 0);
    append(root, first.pointTo(below, 0));
  }

  #open(level: number, node: Node, bytes: number): void {
    const handle = this.#nodes.allocate(Math.max(bytes, nodeBytesMax));
    this.#nodes.open(node, handle, level === 0 ? this.#shape : innerShapes[this.#shape.prefixBytes]);
  }

  /** Finishes a node, and stores its element count in its parent. */
  #close(level: number, node: Node): void {
    node.writeHeader();
    const parent = this.#path[level + 1];
    if (parent === undefined) return;
    const below = level === 0 ? node.count : this.#before[level]!;
    parent.setChild(node.handle, below);
    this.#before[level + 1]! += below;
    this.#before[level] = 0;
  }
}

function append(node: Node, item: Item): void {
  node.at = node.end;
  node.slot = node.count;
  node.insert(item);
}

/** An upper bound for the size of an item in a pack. */
function itemBytes({ key, value }: Item): number {
  return key.length + value.length + 32;
}

const last: Item = new Item();
const border: Separator = new Separator();
/** The separator of the first node of a level. */
const first: Separator = new Separator();
