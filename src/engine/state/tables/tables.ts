import { limits } from "../../../base/limits.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import { Item, type Shape, type Span } from "../../storage/trees/item.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { SideTree } from "../../storage/trees/side-tree.ts";
import { Tree } from "../../storage/trees/tree.ts";

/** The tables, by the numbers that stand in memory and in snapshots. */
export const tables = {
  /** Which databases have a history, and from which revision on: history.ts. */
  kept: 1,
  /** What each revision changed: history.ts. */
  changes: 2,
  /** What each change replaced: history.ts. */
  replaced: 3,
  /** Leases with their times: leases.ts. */
  leases: 4,
  /** The ends of leases, the earliest first. */
  ends: 5,
  /** The keys of each lease. */
  leased: 6,
  /** The lease of each key that has one. */
  owners: 7,
  /** Commands that wait, in the order in which they began: ../waiting/waiters.ts. */
  waiters: 8,
  /** The keys for which they wait. */
  awaited: 9,
  /** The ends of their timeouts, the earliest first. */
  waitEnds: 10,
  /** Waiting commands that have a number in a session. */
  numberedWaits: 11,
  /** Scripts that EVALSHA can run: ../scripts/scripts.ts. */
  scripts: 12,
  /** Libraries of functions: ../scripts/functions.ts. */
  functions: 13,
  /** The users of the cluster with their rules: ../users/users.ts. */
  users: 14,
  /** The user of each session that a user with limited rights has opened: ../sessions/owners.ts. */
  sessionOwners: 15,
  /** How long scripts may take: ../scripts/script-time.ts. */
  scriptTime: 16,
  /** The last revision before etcd puts began to mark their keys: ../eviction/unmarked-keys.ts. */
  etcdMarks: 20,
  /** Cluster-wide settings: ../stored-settings.ts. */
  settings: 21,
} as const;
export type Table = (typeof tables)[keyof typeof tables];

/**
 * What the engine notes besides keys: their history, leases, and commands that wait. It is state like the keys: it is the same on all members, part of
 * snapshots and of the state hash, and a transaction that is undone leaves no trace in it.
 *
 * A row has a key and a value, both of bytes. One tree has the rows of all tables, by table and by the bytes of their keys, so
 * that the rows of a table from one key up to another stand side by side. `Rows` reads them.
 */
export class Tables {
  readonly #side: SideTree;
  readonly #context: ApplyContext;
  readonly #item: Item = new Item();
  /** Bytes of the history's rows, now and before the running transaction. */
  #historyBytes = 0;
  #historyBytesBefore = 0;

  constructor(pages: PagePool, context: ApplyContext) {
    this.#side = new SideTree(pages, rowShape);
    this.#context = context;
  }

  /** Number of rows of all tables. */
  get count(): number {
    return this.#side.tree.count;
  }

  get residentBytes(): number {
    return this.#side.residentBytes;
  }

  get usedBytes(): number {
    return this.#side.usedBytes;
  }

  /** About the memory that the history takes: its rows, and the room that the nodes around them keep free. */
  get historyBytes(): number {
    return Math.min(this.#side.usedBytes, Math.ceil(this.#historyBytes * roomPerByte));
  }

  /** Opens the rows as they are in a tree, which is good until the next change. */
  open(reader: Tree): void {
    this.#side.open(reader);
  }

  /** Adds a row, or gives it another value. */
  set(table: Table, key: Span, value: Span): void {
    const isThere = this.#seek(table, key);
    this.#item.value.assign(value);
    if (isThere) this.#side.tree.replace(this.#item);
    else this.#side.tree.insert(this.#item);
  }

  /** Adds a row if there is none with this key. Returns whether it did. */
  add(table: Table, key: Span, value: Span): boolean {
    if (this.#seek(table, key)) return false;
    this.#item.value.assign(value);
    this.#side.tree.insert(this.#item);
    this.#count(table, 1);
    return true;
  }

  /** Removes a row. Returns false if there is none. */
  delete(table: Table, key: Span): boolean {
    if (!this.#seek(table, key)) return false;
    this.#count(table, -1);
    this.#side.tree.remove();
    return true;
  }

  /** Counts the present row, which has come or is about to go. The history only adds and deletes rows. */
  #count(table: number, sign: 1 | -1): void {
    if (table !== tables.changes && table !== tables.replaced) return;
    const { leaf } = this.#side.tree;
    this.#historyBytes += sign * (leaf.after(leaf.at) - leaf.at);
  }

  /** Goes to a row that is about to change, or to its place. */
  #seek(table: Table, key: Span): boolean {
    if (this.#context.isUndoable && this.#side.changesInTransaction())
      this.#historyBytesBefore = this.#historyBytes;
    this.#item.high = table;
    this.#item.key.assign(key);
    return this.#side.tree.seek(this.#item);
  }

  /** Ends a transaction that succeeded. */
  commit(): void {
    this.#side.commit();
  }

  /** Undoes the running transaction. Returns false if it has changed no row. */
  undo(): boolean {
    if (!this.#side.undo()) return false;
    this.#historyBytes = this.#historyBytesBefore;
    return true;
  }

  /** Frees a little memory that nothing needs any more. */
  tidy(): void {
    this.#side.tidy(limits.nodesFreedPerWrite);
  }

  clear(): void {
    this.#side.clear();
    this.#historyBytes = 0;
  }

  /** Keeps all rows that are there now for a reader that was opened before, until `endImage`. */
  beginImage(): void {
    this.#side.beginImage();
  }

  endImage(): void {
    this.#side.endImage();
  }

  /** Appends rows from a snapshot, behind all that are here. Returns false if the bytes are damaged. */
  append(bytes: Buffer): boolean {
    if (!areRows(bytes)) return false;
    const { tree } = this.#side;
    tree.seekRank(tree.count);
    for (; loaded.slot < loaded.count; loaded.forward()) {
      loaded.readItem(loaded.at, this.#item);
      tree.insert(this.#item);
      this.#count(this.#item.high, 1);
      tree.leaf.forward();
    }
    return true;
  }
}

/** Whether bytes of a snapshot are rows. Then `loaded` has them. */
export function areRows(bytes: Buffer): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  loaded.open(bytes, view, 0, bytes.length, 0, rowShape);
  return loaded.countItems();
}

const loaded: Pack = new Pack();
/** Bytes of memory for each byte of a row. */
const roomPerByte = 1.2;

/**
 * Reads rows in order:
 *
 *     seek(table, key) ─► isAt(table) ─► readKey, readValue ─► next ─► isAt(table) …
 *
 * What is read is good until the next change of any table. While an image is taken, `leaf` and `nextLeaf` also read on after
 * changes, since the rows stay (Tables.beginImage).
 */
export class Rows {
  readonly #tables: Tables;
  readonly #tree: Tree = new Tree();
  readonly #item: Item = new Item();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /** Goes to a row. If there is none, goes to the one behind its place, and the result is false. */
  seek(table: Table, key: Span): boolean {
    this.#tables.open(this.#tree);
    this.#item.high = table;
    this.#item.key.assign(key);
    if (this.#tree.seek(this.#item)) return true;
    // The place may be the end of a leaf, and the row behind it the first one of the next leaf.
    this.#tree.settle();
    return false;
  }

  /** The number of rows before the present place. */
  get rank(): number {
    return this.#tree.count === 0 ? 0 : this.#tree.rank;
  }

  /** Goes to the row with so many before it, after a `seek`. */
  seekRank(rank: number): void {
    this.#tree.seekRank(rank);
  }

  /** Whether the present place has a row of this table. */
  isAt(table: Table): boolean {
    if (!this.#tree.settle()) return false;
    const { view, at } = this.#tree.leaf;
    return view.getInt32(at, true) === table;
  }

  next(): void {
    this.#tree.leaf.forward();
  }

  readKey(into: Span): Span {
    const { leaf } = this.#tree;
    leaf.readKey(leaf.at, into);
    return into;
  }

  readValue(into: Span): Span {
    const { leaf } = this.#tree;
    leaf.readValue(leaf.at, into);
    return into;
  }

  /** Goes to the first leaf, which has rows of any tables. Undefined: there are no rows. */
  firstLeaf(): Pack | undefined {
    this.#tables.open(this.#tree);
    this.#tree.seekRank(0);
    return this.#tree.count === 0 ? undefined : this.#tree.leaf;
  }

  nextLeaf(): Pack | undefined {
    const { leaf } = this.#tree;
    leaf.toSlot(leaf.count);
    return this.#tree.settle() ? this.#tree.leaf : undefined;
  }
}

/** A row in memory and in snapshots: the number of its table, its key and its value (../collections/pack.ts). */
export const rowShape: Shape = { prefixBytes: 4, isValued: true };
