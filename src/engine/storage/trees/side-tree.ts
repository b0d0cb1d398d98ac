import { limits } from "../../../base/limits.ts";
import type { PagePool } from "../memory/pages.ts";
import type { Pressure } from "../memory/waste.ts";
import type { Shape } from "./item.ts";
import { Nodes, type Readers } from "./nodes.ts";
import { Tree } from "./tree.ts";

/**
 * A B+ tree with its own memory that belongs to no key. It holds the system tables or the ordered key index.
 * It supports undo, and a snapshot can read it during writes.
 *
 * Copy-on-write compares node revisions (nodes.ts), but this tree is also changed without a new revision: by
 * some commands, and by reads that build the ordered index. It therefore has its own revision counter,
 * incremented by each snapshot and by each transaction that changes it.
 */
export class SideTree implements Readers {
  readonly tree: Tree = new Tree();
  readonly context = { revision: 1, isUndoable: false };
  saver: { readonly revision: number } | undefined = undefined;
  readonly #nodes: Nodes;
  readonly #shape: Shape;
  /** The root at the start of the running transaction; undefined while the tree is unchanged. */
  #before: Root | undefined;

  constructor(pages: PagePool, shape: Shape, pressure: Pressure) {
    this.#nodes = new Nodes(pages, this, pressure, (_, move) => {
      this.tree.root = move(this.tree.root, this.tree.height, shape);
      return -1;
    });
    this.#shape = shape;
    this.#restore(emptyRoot);
  }

  get residentBytes(): number {
    return this.#nodes.residentBytes;
  }

  get usedBytes(): number {
    return this.#nodes.usedBytes;
  }

  /** Opens the current tree in `reader`, which is valid until the next change. */
  open(reader: Tree): void {
    const { root, height, count } = this.tree;
    reader.open(this.#nodes, this.#shape, root, height, count);
  }

  /**
   * Must be called before each change in a transaction. Returns whether it is the transaction's first change
   * to this tree.
   */
  beforeChange(): boolean {
    if (this.#before !== undefined) return false;
    const { root, height, count } = this.tree;
    this.#before = { root, height, count };
    this.context.revision++;
    this.context.isUndoable = true;
    return true;
  }

  /** Commits the running transaction. */
  commit(): void {
    if (this.#before === undefined) return;
    this.#nodes.commit();
    this.#endTransaction();
  }

  /** Undoes the running transaction. Returns false if it has changed nothing here. */
  undo(): boolean {
    if (this.#before === undefined) return false;
    this.#nodes.undo();
    this.#restore(this.#before);
    this.#endTransaction();
    return true;
  }

  #endTransaction(): void {
    this.#before = undefined;
    this.context.isUndoable = false;
  }

  /** Returns a view of the current tree that later changes do not affect. `clear` invalidates it. */
  view(): TreeView {
    const { root, height, count } = this.tree;
    const hold = this.#nodes.beginRead(this.context.revision++);
    return {
      open: (reader) => reader.open(this.#nodes, this.#shape, root, height, count),
      close: () => this.#nodes.endRead(hold),
    };
  }

  /** Starts a snapshot: preserves all current nodes until `endImage`. */
  beginImage(): void {
    this.saver = { revision: this.context.revision++ };
  }

  endImage(): void {
    if (this.saver === undefined) return;
    this.saver = undefined;
    this.#nodes.imageEnded();
  }

  /** Frees a few nodes that are no longer needed, or defragments. Returns whether there was work. */
  compact(): boolean {
    return this.#nodes.compact(limits.nodesFreedPerWrite);
  }

  clear(): void {
    this.#nodes.clear();
    this.#restore(emptyRoot);
    this.#endTransaction();
  }

  #restore({ root, height, count }: Root): void {
    this.tree.open(this.#nodes, this.#shape, root, height, count);
  }
}

export interface TreeView {
  open(reader: Tree): void;
  close(): void;
}

type Root = Pick<Tree, "root" | "height" | "count">;

const emptyRoot: Root = { root: 0, height: 0, count: 0 };
