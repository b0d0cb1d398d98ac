import type { PagePool } from "../memory/pages.ts";
import { readKeyOf } from "../memory/record-key.ts";
import { Item, type Shape, Span } from "../trees/item.ts";
import { SideTree } from "../trees/side-tree.ts";
import type { Tree } from "../trees/tree.ts";
import type { Keyspace } from "./keyspace.ts";

/**
 * The keys of a keyspace in the order of their bytes, for ranges and prefixes: a counted tree, which finds a key and the number
 * of keys before it in log n. A keyspace has one only if something has asked for ranges. It can be made anew from the keys at any
 * time, so it is no part of snapshots.
 *
 * It is built a little at a time while writes go on. A cursor goes through the keys in the order of their hashes:
 *
 *     hash   0 ────────────── from ────────────── 2^31
 *              in the order  │ entered when the cursor comes there
 */
export class KeyOrder {
  readonly #keyspace: Keyspace;
  readonly #side: SideTree;
  readonly #tree: Tree;
  /** Keys with a smaller hash are in the order. */
  #from = 0;
  /** `#from` as the running transaction has found it. */
  #fromBefore = 0;

  constructor(keyspace: Keyspace, pages: PagePool) {
    this.#keyspace = keyspace;
    this.#side = new SideTree(pages, keyShape);
    this.#tree = this.#side.tree;
  }

  get residentBytes(): number {
    return this.#side.residentBytes;
  }

  /** Whether all keys are in the order. */
  get isComplete(): boolean {
    return this.#from === Number.POSITIVE_INFINITY;
  }

  /** Enters about `count` more keys. Returns whether all are there. */
  build(count: number): boolean {
    if (this.isComplete) return true;
    const found: number[] = [];
    const next = this.#keyspace.walk(this.#from, count, (handle) => found.push(handle));
    this.#note();
    for (const handle of found) this.#insert(this.#read(handle));
    this.#from = next < 0 ? Number.POSITIVE_INFINITY : next;
    return this.isComplete;
  }

  /** A key was added to the keyspace. */
  enter(hash: number, handle: number): void {
    if (hash >= this.#from) return;
    this.#note();
    this.#insert(this.#read(handle));
  }

  /** A key is about to be removed from the keyspace. */
  leave(hash: number, handle: number): void {
    if (hash >= this.#from) return;
    this.#note();
    item.key.assign(this.#read(handle));
    if (this.#tree.seek(item)) this.#tree.remove();
  }

  /** The number of keys before one. */
  rankOf(bytes: Buffer, from: number, to: number): number {
    if (this.#tree.count === 0) return 0;
    item.key.set(bytes, from, to);
    this.#tree.seek(item);
    return this.#tree.rank;
  }

  /**
   * Visits the records of the keys from one rank on, until `visit` returns false. With `isReversed`, goes towards the first one.
   * `visit` must change no key.
   */
  forEach(rank: number, isReversed: boolean, visit: (handle: number) => boolean): void {
    const tree = this.#tree;
    if (rank < 0 || rank >= tree.count) return;
    tree.seekRank(rank);
    while (tree.settle()) {
      const { leaf } = tree;
      leaf.readKey(leaf.at, key);
      if (!visit(this.#keyspace.locate(key.bytes, key.from, key.to))) return;
      if (!isReversed) leaf.forward();
      else if (!tree.back()) return;
    }
  }

  /** Number of keys in the order. */
  get count(): number {
    return this.#tree.count;
  }

  #insert(span: Span): void {
    item.key.assign(span);
    if (!this.#tree.seek(item)) this.#tree.insert(item);
  }

  #read(handle: number): Span {
    return readKeyOf(this.#keyspace.arena, handle, key);
  }

  #note(): void {
    if (this.#keyspace.context.isUndoable && this.#side.changesInTransaction()) this.#fromBefore = this.#from;
  }

  /** Ends a transaction that succeeded. */
  commit(): void {
    this.#side.commit();
  }

  /** Undoes the running transaction. */
  undo(): void {
    if (this.#side.undo()) this.#from = this.#fromBefore;
  }

  /** Forgets all keys of a keyspace that was emptied: there are no more to enter. */
  clear(): void {
    this.#side.clear();
    this.#from = Number.POSITIVE_INFINITY;
  }
}

/** The number in front of a key is always 0: trees of texts alone are lists, which know no order. */
const keyShape: Shape = { prefixBytes: 4, isValued: false };
const item: Item = new Item();
const key: Span = new Span();
