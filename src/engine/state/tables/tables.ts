import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import { Item, type Shape, Span } from "../../storage/trees/item.ts";
import { Pack } from "../../storage/trees/pack.ts";
import { SideTree, type TreeView } from "../../storage/trees/side-tree.ts";
import { Tree } from "../../storage/trees/tree.ts";

/** The system tables. Their numbers are stored in memory and in snapshots. */
export const tables = {
  /** Which databases have a history, and from which revision on: ../history/history.ts. */
  kept: 1,
  /**
   * The history in snapshot formats 5 to 7: ../../snapshot/history-rows.ts. Such rows exist only while one is
   * being loaded.
   */
  changes: 2,
  replaced: 3,
  /** The TTL and deadline of each lease: ../leases.ts. */
  leases: 4,
  /** The deadlines of leases, earliest first. */
  ends: 5,
  /** The keys of each lease. */
  leased: 6,
  /** The lease of each key that has one. */
  owners: 7,
  /** Blocked commands, in the order in which they blocked: ../waiters/waiters.ts. */
  waiters: 8,
  /** The keys that blocked commands wait for. */
  awaited: 9,
  /** The deadlines of blocked commands, earliest first. */
  waitEnds: 10,
  /** Blocked commands that have a sequence number in a session. */
  numberedWaits: 11,
  /** Scripts that EVALSHA can run: ../scripts/scripts.ts. */
  scripts: 12,
  /** Libraries of functions: ../scripts/functions.ts. */
  functions: 13,
  /** The users of the cluster with their rules: ../users/users.ts. */
  users: 14,
  /** The owner of each session that a user with restricted permissions has opened: ../sessions/owners.ts. */
  sessionOwners: 15,
  /** The time limits of scripts: ../scripts/script-time.ts. */
  scriptTime: 16,
  /** The number of elements of a key that are offered to blocked commands: ../waiters/stored-waiters.ts. */
  reserved: 17,
  /**
   * The last revision before etcd puts began to flag their keys as exempt from eviction:
   * ../eviction/unmarked-keys.ts.
   */
  etcdMarks: 20,
  /** Cluster-wide settings: ../stored-settings.ts. */
  settings: 21,
  /** The slots of this shard, and the addresses of all shards: ../shard/shard-state.ts. */
  shard: 22,
  /** Values that the members of a sharded cluster store for each other, such as the split in progress. */
  shardRecords: 23,
  /** The bytes that scripts and copies have added under maxmemory: ../scripts/growth-limit.ts. */
  scriptGrowth: 24,
  /** Imported keys whose expiry awaits the end of a merge: ../shard/deferred-expiry.ts. */
  deferredExpiry: 26,
  /** The slots to which a merge has restricted a session: ../shard/session-slots.ts. */
  sessionSlots: 27,
  /** When each library was last loaded or deleted in a shard: ../scripts/library-changes.ts. */
  libraryChanges: 28,
  /** The number of subscribers of each Pub/Sub topic: ../scripts/subscriber-counts.ts. */
  subscribers: 29,
  /** The replies of blocked commands whose clients are not confirmed yet: ../waiters/held-replies.ts. */
  heldReplies: 30,
  /** The keys from which those commands have popped elements: ../returns/source-rows.ts. */
  sourceKeys: 31,
  /** The keys into which members are about to put elements back: ../returns/returns.ts. */
  returnTickets: 32,
  /** The elements that were recently put back into lists: ../returns/returned-elements.ts. */
  returnedElements: 33,
  /** The definitions of search indexes: ../indexes/definitions.ts. */
  searchIndexes: 34,
  /** The index that each alias stands for: ../indexes/aliases.ts. */
  searchAliases: 35,
} as const;
export type Table = (typeof tables)[keyof typeof tables];

/**
 * The system tables: what the engine stores apart from keys, such as users, leases and blocked commands.
 * Like keys, they are the same on all members, are part of snapshots and of the state hash, and are undone
 * with a transaction.
 *
 * A row has a key and a value, both bytes. One tree holds the rows of all tables, ordered by table and key,
 * so a key range of a table is contiguous. `Rows` reads them.
 */
export class Tables {
  readonly #side: SideTree;
  readonly #context: ApplyContext;
  readonly #item: Item = new Item();

  constructor(pages: PagePool, context: ApplyContext) {
    this.#side = new SideTree(pages, rowShape, context);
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

  /** Opens the current rows in `reader`, which is valid until the next change. */
  open(reader: Tree): void {
    this.#side.open(reader);
  }

  /** Returns a view of the current rows that later changes do not affect. */
  view(): TreeView {
    return this.#side.view();
  }

  /** Inserts a row, or replaces its value. */
  set(table: Table, key: Span, value: Span): void {
    const exists = this.#seek(table, key);
    this.#item.value.assign(value);
    if (exists) this.#side.tree.replace(this.#item);
    else this.#side.tree.insert(this.#item);
  }

  /** Adds a row if there is none with this key. Returns whether it did. */
  add(table: Table, key: Span, value: Span): boolean {
    if (this.#seek(table, key)) return false;
    this.#item.value.assign(value);
    this.#side.tree.insert(this.#item);
    return true;
  }

  /** Removes a row. Returns false if there is none. */
  delete(table: Table, key: Span): boolean {
    if (!this.#seek(table, key)) return false;
    this.#side.tree.remove();
    return true;
  }

  /** Seeks a row that is about to change, or the position where it belongs. */
  #seek(table: Table, key: Span): boolean {
    if (this.#context.isUndoable) this.#side.beforeChange();
    this.#item.high = table;
    this.#item.key.assign(key);
    return this.#side.tree.seek(this.#item);
  }

  /** Commits the running transaction. */
  commit(): void {
    this.#side.commit();
  }

  /** Undoes the running transaction. Returns false if it has changed no row. */
  undo(): boolean {
    return this.#side.undo();
  }

  /** See `SideTree.compact`. */
  compact(): boolean {
    return this.#side.compact();
  }

  clear(): void {
    this.#side.clear();
  }

  /** Starts a snapshot: preserves all current rows for an already open cursor, until `endImage`. */
  beginImage(): void {
    this.#side.beginImage();
  }

  endImage(): void {
    this.#side.endImage();
  }

  /**
   * Appends rows from a snapshot after all existing ones. Rows of the tables `changes` and `replaced` go to
   * `historyRows` instead. Returns false if the bytes are damaged.
   */
  append(bytes: Buffer, historyRows: Tables): boolean {
    if (!areRows(bytes)) return false;
    const item = this.#item;
    for (const { tree } of [this.#side, historyRows.#side]) tree.seekRank(tree.count);
    for (; loaded.slot < loaded.count; loaded.forward()) {
      loaded.readItem(loaded.at, item);
      const isHistory = item.high === tables.changes || item.high === tables.replaced;
      const { tree } = isHistory ? historyRows.#side : this.#side;
      tree.insert(item);
      tree.leaf.forward();
    }
    return true;
  }
}

/**
 * Whether bytes from a snapshot are valid rows. As a side effect, points the module's cursor `loaded` at
 * them, which `Tables.append` relies on.
 */
export function areRows(bytes: Buffer): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  loaded.open(bytes, view, 0, bytes.length, 0, rowShape);
  return loaded.countItems();
}

const loaded: Pack = new Pack();
const noKey: Span = new Span();

/**
 * A cursor over the rows of the system tables. Call order:
 *
 *     seek(table, key) ─► isAt(table) ─► readKey, readValue ─► next ─► isAt(table) …
 *
 * Results are valid until the next change of any table. During a snapshot, `firstLeaf` and `nextLeaf` stay
 * valid across changes, since `Tables.beginImage` preserves the rows.
 */
export class Rows {
  readonly #tables: Tables | TreeView;
  readonly #tree: Tree = new Tree();
  readonly #item: Item = new Item();

  constructor(tables: Tables | TreeView) {
    this.#tables = tables;
  }

  /** Seeks a row. If there is none, moves to the next one and returns false. */
  seek(table: Table, key: Span): boolean {
    this.#tables.open(this.#tree);
    this.#item.high = table;
    this.#item.key.assign(key);
    if (this.#tree.seek(this.#item)) return true;
    // The cursor may be at the end of a leaf, with the next row at the start of the next leaf.
    this.#tree.settle();
    return false;
  }

  /** The number of rows before the cursor. */
  get rank(): number {
    return this.#tree.count === 0 ? 0 : this.#tree.rank;
  }

  /** Returns the number of rows of a table, and moves the cursor past them. */
  countOf(table: Table): number {
    this.seek(table, noKey);
    const before = this.rank;
    this.seek((table + 1) as Table, noKey);
    return this.rank - before;
  }

  /** Whether the cursor is on a row of this table. */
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

  /** Moves to the first leaf, which may have rows of any table. Returns undefined if there are no rows. */
  firstLeaf(): Pack | undefined {
    this.#tables.open(this.#tree);
    this.#tree.seekRank(0);
    return this.#tree.count === 0 ? undefined : this.#tree.leaf;
  }

  /** The leaf of the cursor's row, with its own cursor on that row. Returns undefined after the last row. */
  currentLeaf(): Pack | undefined {
    return this.#tree.settle() ? this.#tree.leaf : undefined;
  }

  nextLeaf(): Pack | undefined {
    const { leaf } = this.#tree;
    leaf.toSlot(leaf.count);
    return this.currentLeaf();
  }
}

/** The layout of a row in memory and in snapshots: table number, key and value. */
export const rowShape: Shape = { prefixBytes: 4, isValued: true };
