import { Border, upperShapes } from "./border.ts";
import { Item, type Shape } from "./item.ts";
import { childrenMin, Node, type Nodes, nodeBytesMax, nodeHeaderBytes } from "./nodes.ts";

/**
 * Builds a tree of elements that come in order, from front to back: each node is filled, and then never touched again. That is
 * several times faster than to insert the elements one by one, and leaves no gaps.
 */
export class TreeBuilder {
  /** Number of elements. */
  count = 0;
  /** Bytes of their items. */
  bytes = 0;
  readonly #nodes: Nodes;
  readonly #shape: Shape;
  /** The last node of each level, from the leaf up to the root. In an upper one, the present item leads to the node before. */
  readonly #path: Node[] = [new Node()];
  /** The number of elements under each upper one of them, without those of its last child. */
  readonly #before: number[] = [0];

  constructor(nodes: Nodes, shape: Shape) {
    this.#nodes = nodes;
    this.#shape = shape;
  }

  /** The root's place. Only after `end`. */
  get root(): number {
    return this.#path.at(-1)!.handle;
  }

  /** Levels above the leaves. */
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
      this.#goOn(0, nodeHeaderBytes + bytes);
    }
    append(leaf, item);
    this.count++;
    this.bytes += bytes;
  }

  /** Ends the tree, which has one element at least. */
  end(): void {
    for (const [level, node] of this.#path.entries()) this.#close(level, node);
  }

  /** Begins the next node of a level, to which `border` leads, since the last one is full. */
  #goOn(level: number, bytes: number): void {
    const node = this.#path[level]!;
    if (level === this.height) this.#raise(node.handle);
    this.#close(level, node);
    const parent = this.#path[level + 1]!;
    if (parent.size + parent.bytesFor(border) > parent.capacity) this.#makeRoom(level + 1);
    this.#open(level, node, bytes);
    append(parent, border.leadTo(node.handle, 0));
  }

  /** Makes room for `border` in an upper node, or begins the next one. */
  #makeRoom(level: number): void {
    const node = this.#path[level]!;
    const bytes = node.bytesFor(border);
    if (node.count >= childrenMin) {
      this.#goOn(level, nodeHeaderBytes + bytes);
      return;
    }
    // The keys are long: the node moves to a larger place.
    const { bytes: page, first, end, count, at, handle } = node;
    this.#open(level, node, 2 * (node.size + bytes));
    page.copy(node.bytes, node.first, first, end);
    node.end = node.first + end - first;
    node.count = count;
    node.at = node.first + at - first;
    this.#nodes.release(handle);
  }

  /** Puts a new root above the old one. */
  #raise(below: number): void {
    const root = new Node();
    this.#path.push(root);
    this.#before.push(0);
    this.#open(this.height, root, 0);
    append(root, first.leadTo(below, 0));
  }

  #open(level: number, node: Node, bytes: number): void {
    const handle = this.#nodes.allocate(Math.max(bytes, nodeBytesMax));
    this.#nodes.open(node, handle, level === 0 ? this.#shape : upperShapes[this.#shape.prefixBytes]);
  }

  /** Nothing more is added to a node: the one above it learns how many elements it has. */
  #close(level: number, node: Node): void {
    node.keep();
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

/** At least the bytes that an item takes in a pack. */
function itemBytes({ key, value }: Item): number {
  return key.length + value.length + 32;
}

const last: Item = new Item();
const border: Border = new Border();
/** Leads to the first node of a level. */
const first: Border = new Border();
