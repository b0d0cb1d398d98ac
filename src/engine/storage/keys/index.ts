import { assert } from "../../../base/assert.ts";
import { type HandleOrder, IndexTable, type SegmentPool } from "./index-table.ts";

/**
 * Finds handles by hash. The table grows and shrinks a little with every write, so that no write waits for a whole resize.
 *
 * To change the size, entries move to a second table from front to back. Since both tables are sorted by hash, one number
 * says where an entry is:
 *
 *     hash <  boundary   in #next      [ moved ……………… |             ]
 *     hash >= boundary   in #current   [ (released)   | still here …… ]
 *
 * Each insert or removal moves `migratedPerWrite` entries, so a resize ends long before the next one is due. The load
 * stays between 0.7 and 0.88 while keys are added.
 */
export class Index {
  /** Number of entries. */
  size = 0;

  #current: IndexTable;
  #next: IndexTable | undefined;
  #boundary = 0;
  /** The slot of #current from which the next entries are moved. */
  #cursor = 0;
  readonly #pool: SegmentPool;
  readonly #movedPerChange: number;
  readonly #isBefore: HandleOrder;

  /** `isBefore` orders entries with the same hash, so that a scan visits them in the same order on every member. */
  constructor(pool: SegmentPool, movedPerChange: number, isBefore: HandleOrder) {
    this.#pool = pool;
    this.#movedPerChange = movedPerChange;
    this.#isBefore = isBefore;
    this.#current = new IndexTable(capacityMin, pool, isBefore);
  }

  /** Reserves capacity for this number of entries in an empty index. */
  reserve(entries: number): void {
    assert(this.size === 0 && this.#next === undefined, "only an empty index reserves capacity");
    this.#current.releaseAll();
    const capacity = Math.min(Math.ceil(entries / loadReserved), capacityReservedMax);
    this.#current = new IndexTable(Math.max(capacityMin, capacity), this.#pool, this.#isBefore);
  }

  get residentBytes(): number {
    return this.#current.residentBytes + (this.#next?.residentBytes ?? 0);
  }

  get isMigrating(): boolean {
    return this.#next !== undefined;
  }

  /** Number of slots, after a resize that is running. */
  get capacity(): number {
    return (this.#next ?? this.#current).capacity;
  }

  /** The table that holds the entries of this hash. Start at `table.home(hash)`. */
  tableOf(hash: number): IndexTable {
    return this.#next !== undefined && hash < this.#boundary ? this.#next : this.#current;
  }

  insert(hash: number, handle: number): void {
    this.size++;
    if (this.#next !== undefined) this.#migrate();
    else if (this.size > this.#current.capacity * loadMax) this.#resize(growth);
    this.tableOf(hash).insert(hash, handle);
  }

  remove(hash: number, handle: number): void {
    const table = this.tableOf(hash);
    table.removeAt(this.#slotOf(table, hash, handle));
    this.size--;
    if (this.#next !== undefined) this.#migrate();
    else if (this.size < this.#current.capacity * loadMin && this.#current.capacity > capacityMin) {
      this.#resize(shrinkage);
    }
  }

  /**
   * The access statistics of the key with this hash; 0 if there are none. Keys with the same hash share the
   * cell of the first.
   */
  useOf(hash: number): number {
    const table = this.tableOf(hash);
    const slot = table.seek(table.home(hash), hash);
    return slot < 0 ? 0 : table.useAt(slot) >>> 0;
  }

  /** Sets the access statistics of the key with this hash, if there is one. */
  setUse(hash: number, use: number): void {
    const table = this.tableOf(hash);
    const slot = table.seek(table.home(hash), hash);
    if (slot >= 0) table.setUse(slot, use);
  }

  forgetUses(): void {
    this.#current.forgetUses();
    this.#next?.forgetUses();
  }

  /** Replaces the handle of a record that was moved in memory. */
  relink(hash: number, from: number, to: number): void {
    const table = this.tableOf(hash);
    table.setHandle(this.#slotOf(table, hash, from), to);
  }

  /**
   * Visits entries in the order of their hashes, from `hash` on. Stops after `count` entries, but never between two with
   * the same hash. Returns the hash to continue from, or -1 after the last entry. `visit` must not change the index.
   */
  scan(hash: number, count: number, visit: (handle: number, hash: number) => void): number {
    let visited = 0;
    let lastHash = -1;
    let at = hash;
    for (;;) {
      const table = this.tableOf(at);
      const isFirst = table === this.#next;
      let slot = table.home(at);
      // Entries have moved only up to the boundary: after its home and the entries there, the second table is still empty.
      const last = isFirst ? table.home(this.#boundary) : table.slots;
      for (const end = table.slots; slot < end; slot++) {
        const handle = table.handleAt(slot);
        if (handle === 0) {
          if (slot > last) break;
          continue;
        }
        const found = table.hashAt(slot);
        // A smaller hash was pushed here from an earlier home, or was moved to the second table and left a copy.
        if (found < at) continue;
        if (visited >= count && found !== lastHash) return found;
        visit(handle, found);
        visited++;
        lastHash = found;
        at = found;
      }
      if (!isFirst) return -1;
      at = Math.max(at, this.#boundary);
    }
  }

  /** Removes all entries and returns the memory to the pool. */
  clear(): void {
    this.#current.releaseAll();
    this.#next?.releaseAll();
    this.#next = undefined;
    this.#current = new IndexTable(capacityMin, this.#pool, this.#isBefore);
    this.size = 0;
  }

  #slotOf(table: IndexTable, hash: number, handle: number): number {
    for (let slot = table.home(hash); ; slot++) {
      const there = table.handleAt(slot);
      assert(there !== 0, "an entry that is removed or moved is in the index");
      if (there === handle) return slot;
    }
  }

  #resize(factor: number): void {
    const capacity = Math.max(capacityMin, Math.ceil(this.#current.capacity * factor));
    this.#next = new IndexTable(capacity, this.#pool, this.#isBefore);
    this.#cursor = 0;
    this.#boundary = 0;
    this.#migrate();
  }

  /** Moves the next few entries to the second table. Entries with the same hash are moved together. */
  #migrate(): void {
    const from = this.#current;
    const to = this.#next!;
    const end = from.slots;
    let slot = this.#cursor;
    let moved = 0;
    let last = -1;
    for (const stop = slot + slotsPerMove * this.#movedPerChange; slot < end; slot++) {
      const handle = from.handleAt(slot);
      if (handle === 0) continue;
      const hash = from.hashAt(slot);
      if ((moved >= this.#movedPerChange || slot > stop) && hash !== last) {
        this.#cursor = slot;
        this.#boundary = hash;
        from.releaseBefore(from.home(hash));
        return;
      }
      to.insert(hash, handle);
      if (from.hasUses) to.setUse(this.#slotOf(to, hash, handle), from.useAt(slot));
      last = hash;
      moved++;
    }
    from.releaseAll();
    this.#current = to;
    this.#next = undefined;
  }
}

const capacityMin = 64;
const loadMax = 0.85;
/** Load after growing: 0.85 / 1.2 = 0.71. */
const growth = 1.2;
/** Load of a table that is made for a known number of entries: some more fit before it has to grow. */
const loadReserved = 0.78;
/** The most slots that are reserved for the key count that a snapshot announces. */
const capacityReservedMax: number = 2 ** 30;
/** Below this load the table shrinks, to a load of 0.5. */
const loadMin = 0.35;
const shrinkage = 0.7;
/** Empty slots that may be passed for each entry to move, since an almost empty table has long gaps. */
const slotsPerMove = 8;
