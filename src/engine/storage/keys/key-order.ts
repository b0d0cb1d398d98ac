import type { PagePool } from "../memory/pages.ts";
import { readKeyOf } from "../memory/record-key.ts";
import { Item, type Shape, Span } from "../trees/item.ts";
import { SideTree } from "../trees/side-tree.ts";
import type { Tree } from "../trees/tree.ts";
import type { Keyspace } from "./keyspace.ts";

/**
 * The ordered index: the keys of a keyspace in byte order, for range and prefix queries. It is a counted B+
 * tree, which finds a key and its rank in O(log n). It is created on the first range request. It can be
 * rebuilt from the keys at any time, so snapshots omit it.
 *
 * It is built incrementally during writes, by a cursor that visits the keys in hash order:
 *
 *     hash   0 ────────────── from ────────────── 2^31
 *                 indexed     │ added when the cursor gets there
 */
export class KeyOrder {
  readonly #keyspace: Keyspace;
  readonly #side: SideTree;
  readonly #tree: Tree;
  /** The build cursor: all keys with a smaller hash are indexed. */
  #from = 0;
  /** `#from` at the start of the running transaction. */
  #fromBefore = 0;

  constructor(keyspace: Keyspace, pages: PagePool) {
    this.#keyspace = keyspace;
    this.#side = new SideTree(pages, keyShape, keyspace.context);
    this.#tree = this.#side.tree;
  }

  get gapBytes(): number {
    return this.#side.residentBytes - this.#side.usedBytes;
  }

  get residentBytes(): number {
    return this.#side.residentBytes;
  }

  /** Whether all keys are indexed. */
  get isComplete(): boolean {
    return this.#from === Number.POSITIVE_INFINITY;
  }

  /** Indexes about `count` more keys. Returns whether the index is complete. */
  build(count: number): boolean {
    if (this.isComplete) return true;
    const found: number[] = [];
    const next = this.#keyspace.walk(this.#from, count, (handle) => found.push(handle));
    this.#beforeChange();
    for (const handle of found) this.#insert(this.#read(handle));
    this.#from = next < 0 ? Number.POSITIVE_INFINITY : next;
    return this.isComplete;
  }

  /** Indexes a key that was added to the keyspace. */
  enter(hash: number, handle: number): void {
    if (hash >= this.#from) return;
    this.#beforeChange();
    this.#insert(this.#read(handle));
  }

  /** Removes a key that is about to leave the keyspace. */
  leave(hash: number, handle: number): void {
    if (hash >= this.#from) return;
    this.#beforeChange();
    item.key.assign(this.#read(handle));
    if (this.#tree.seek(item)) this.#tree.remove();
  }

  /** The number of keys that sort before `bytes[from..to)`. */
  rankOf(bytes: Buffer, from: number, to: number): number {
    if (this.#tree.count === 0) return 0;
    item.key.set(bytes, from, to);
    this.#tree.seek(item);
    return this.#tree.rank;
  }

  /**
   * Visits records in key order from `rank` on, descending if `isReversed`, until `visit` returns false.
   * `visit` must not change any key.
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

  /** Number of indexed keys. */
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

  #beforeChange(): void {
    if (!this.#keyspace.context.isUndoable || !this.#side.beforeChange()) return;
    this.#fromBefore = this.#from;
    this.#keyspace.hasUncommitted = true;
  }

  /** See `SideTree.compact`. */
  compact(): boolean {
    return this.#side.compact();
  }

  /** Commits the running transaction. */
  commit(): void {
    this.#side.commit();
  }

  /** Undoes the running transaction. */
  undo(): void {
    if (this.#side.undo()) this.#from = this.#fromBefore;
  }

  /** Empties the index of a keyspace that was emptied, which also makes it complete. */
  clear(): void {
    this.#side.clear();
    this.#from = Number.POSITIVE_INFINITY;
  }
}

/**
 * Every key gets a constant prefix of 0, because `Tree` treats items without a prefix as list elements, which
 * are ordered by position and not by key.
 */
const keyShape: Shape = { prefixBytes: 4, isValued: false };
const item: Item = new Item();
const key: Span = new Span();
