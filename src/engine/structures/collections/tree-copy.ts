import { limits } from "../../../base/limits.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { isTree, layoutOf, savedTreeBytes, secondShapes, treeShapes } from "../../storage/trees/head.ts";
import type { Shape } from "../../storage/trees/item.ts";
import { Node } from "../../storage/trees/node.ts";
import type { Nodes } from "../../storage/trees/nodes.ts";
import { innerShapes } from "../../storage/trees/separator.ts";

/** One tree of a collection. `at` is the offset of its height and root in the collection's header. */
interface Root {
  readonly at: number;
  readonly shape: Shape;
  readonly height: number;
  handle: number;
}

/**
 * Copies the trees of a large collection over several time slices, possibly into another keyspace. It does
 * nothing for other values.
 */
export class TreeCopy {
  readonly #from: Keyspace;
  readonly #to: Keyspace;
  readonly #roots: Root[] = [];
  /** Bytes copied since the last yield. */
  #bytes = 0;

  constructor(from: Keyspace, handle: number, to: Keyspace) {
    this.#from = from;
    this.#to = to;
    const { arena } = from;
    if (!isTree(arena, handle)) return;
    const kind = layoutOf(arena, handle);
    const view = viewOfPage(arena, handle);
    const start = valueStart(arena, handle);
    for (const [at, shape] of [
      [savedTreeBytes(kind), treeShapes[kind]],
      [10, secondShapes[kind]],
    ] as const) {
      if (shape === undefined) continue;
      const root = view.getUint32(start + at + 1, true);
      if (root !== 0) this.#roots.push({ at, shape, height: view.getUint8(start + at), handle: root });
    }
  }

  /** Copies all nodes, yielding between time slices. The trees must not change meanwhile. */
  *steps(): Generator<void, void> {
    for (const root of this.#roots) root.handle = yield* this.#copy(root.handle, root.height, root.shape);
  }

  /** Stores the new roots in the record `copy`, to which the collection's header was copied. */
  giveTo(copy: number): void {
    const { arena } = this.#to;
    for (const { at, handle } of this.#roots)
      viewOfPage(arena, copy).setUint32(valueStart(arena, copy) + at + 1, handle, true);
  }

  *#copy(handle: number, height: number, shape: Shape): Generator<void, number> {
    if (this.#bytes >= limits.elementsPerSlice * bytesPerElement) {
      this.#bytes = 0;
      yield;
    }
    const copy = copyNode(this.#from.nodes, this.#to.nodes, shape, handle);
    const node = new Node();
    this.#to.nodes.open(node, copy, innerShapes[shape.prefixBytes]);
    this.#bytes += node.size;
    for (; height > 0 && node.slot < node.count; node.forward())
      node.setChild(yield* this.#copy(node.child, height - 1, shape), node.below);
    return copy;
  }
}

/** Copies one node and returns the handle of the copy. An inner node still points to the old children. */
function copyNode(from: Nodes, to: Nodes, shape: Shape, handle: number): number {
  const node = new Node();
  from.open(node, handle, shape);
  const copy = to.allocate(node.size);
  const target = new Node();
  to.open(target, copy, shape);
  node.bytes.copy(target.bytes, target.first, node.first, node.end);
  target.end = target.first + node.end - node.first;
  target.count = node.count;
  target.writeHeader();
  return copy;
}

/**
 * Number of copied bytes that count as one element toward `limits.elementsPerSlice`, the size of a time
 * slice.
 */
const bytesPerElement = 64;
