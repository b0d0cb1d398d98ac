import type { PagePool } from "../memory/pages.ts";
import type { Shape } from "./item.ts";
import { Nodes, type Readers } from "./nodes.ts";
import { Tree } from "./tree.ts";

/**
 * A tree with memory of its own, which belongs to no key: the engine's tables, and the order of keys. A transaction can be undone
 * in it, and an image reads it while writes go on.
 *
 * Nodes tell their age by a revision (../collections/nodes.ts). Here commands that take no revision write, too, and so do reads
 * that build the order of keys. So this tree counts editions of its own: each transaction that changes it and each image begins
 * one.
 */
export class SideTree implements Readers {
  readonly tree: Tree = new Tree();
  readonly context = { revision: 1, isUndoable: false };
  saver: { readonly revision: number } | undefined = undefined;
  readonly #nodes: Nodes;
  readonly #shape: Shape;
  /** The tree as the running transaction has found it; undefined while it has not changed. */
  #before: Root | undefined;

  constructor(pages: PagePool, shape: Shape) {
    this.#nodes = new Nodes(pages, this);
    this.#shape = shape;
    this.#goBackTo(emptyRoot);
  }

  get residentBytes(): number {
    return this.#nodes.residentBytes;
  }

  get usedBytes(): number {
    return this.#nodes.usedBytes;
  }

  /** Opens the tree as it is in another object, which is good until the next change. */
  open(reader: Tree): void {
    const { root, height, count } = this.tree;
    reader.open(this.#nodes, this.#shape, root, height, count);
  }

  /** To be called before each change within a transaction. Returns whether this is its first one. */
  changesInTransaction(): boolean {
    if (this.#before !== undefined) return false;
    const { root, height, count } = this.tree;
    this.#before = { root, height, count };
    this.context.revision++;
    this.context.isUndoable = true;
    return true;
  }

  /** Ends a transaction that succeeded. */
  commit(): void {
    if (this.#before === undefined) return;
    this.#nodes.commit();
    this.#endTransaction();
  }

  /** Undoes the running transaction. Returns false if it has changed nothing here. */
  undo(): boolean {
    if (this.#before === undefined) return false;
    this.#nodes.undo();
    this.#goBackTo(this.#before);
    this.#endTransaction();
    return true;
  }

  #endTransaction(): void {
    this.#before = undefined;
    this.context.isUndoable = false;
  }

  /** Keeps all nodes that are there now, until `endImage`. */
  beginImage(): void {
    this.saver = { revision: this.context.revision++ };
  }

  endImage(): void {
    if (this.saver === undefined) return;
    this.saver = undefined;
    this.#nodes.imageEnded();
  }

  /** Frees a few nodes that nothing needs any more. */
  tidy(most: number): void {
    if (this.#nodes.hasGarbage) this.#nodes.tidy(most);
  }

  clear(): void {
    this.#nodes.clear();
    this.#goBackTo(emptyRoot);
    this.#endTransaction();
  }

  #goBackTo({ root, height, count }: Root): void {
    this.tree.open(this.#nodes, this.#shape, root, height, count);
  }
}

type Root = Pick<Tree, "root" | "height" | "count">;

const emptyRoot: Root = { root: 0, height: 0, count: 0 };
