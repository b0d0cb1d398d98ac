import { assert } from "../../../base/assert.ts";
import { type HandleOrder, IndexTable, type SegmentPool } from "./index-table.ts";

/**
 * A hash index from key hashes to record handles. It is resized incrementally, so no write waits for a full
 * rehash.
 *
 * During a resize, entries move to a second table from front to back. Both tables are sorted by hash, so
 * `#boundary` determines which one holds an entry:
 *
 *     hash <  boundary   in #next      [ moved ……………… |             ]
 *     hash >= boundary   in #current   [ (released)   | still here …… ]
 *
 * Each insert or removal moves `movedPerChange` entries, so a resize ends long before the next one is due.
 * The load factor stays between 0.7 and 0.88 while keys are added.
 *
 * Hashes are not always spread evenly, because clients and splits delete or copy keys in the order of SCAN. The
 * densest range of hashes therefore determines the capacity. Otherwise its entries would form one long run.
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

  /** The memory of the old table during a resize, or 0. */
  get oldTableBytes(): number {
    return this.#next === undefined ? 0 : this.#current.residentBytes;
  }

  /** Number of slots. During a resize, this is the capacity of the new table. */
  get capacity(): number {
    return (this.#next ?? this.#current).capacity;
  }

  /** Returns the table that holds the entries with this hash. Probing starts at `table.home(hash)`. */
  tableOf(hash: number): IndexTable {
    return this.#next !== undefined && hash < this.#boundary ? this.#next : this.#current;
  }

  insert(hash: number, handle: number): void {
    this.size++;
    if (this.#next !== undefined) this.#migrate();
    else if (this.size > this.#current.capacity * loadMax) this.#resize(growth);
    const probes = this.tableOf(hash).insert(hash, handle);
    if (probes > probesMax) this.#relieve(probes);
  }

  /** Grows the table because of a long run. A resize in progress is accelerated, since the run grows until it ends. */
  #relieve(probes: number): void {
    const capacityMax = Math.min(this.size * slotsPerEntryMax, capacityReservedMax);
    if (this.#next === undefined && this.capacity * denseGrowth <= capacityMax) this.#resize(denseGrowth);
    for (let rest = probes; rest > 0 && this.#next !== undefined; rest -= probesPerMigration) this.#migrate();
  }

  remove(hash: number, handle: number): void {
    const table = this.tableOf(hash);
    table.removeAt(this.#slotOf(table, hash, handle));
    this.size--;
    if (this.#next !== undefined) this.#migrate();
    else if (this.size < table.capacity * loadMin && table.capacity > capacityRetained && !table.isDense)
      this.#resize(shrinkage);
  }

  /**
   * Returns the LRU or LFU statistics of the key with this hash; 0 if there are none. Keys with the same hash
   * share the statistics of the first such key.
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
      // The new table is filled only up to `#boundary`, so an empty slot past the boundary's home slot ends
      // the scan of that table.
      const last = isFirst ? table.home(this.#boundary) : table.slots;
      for (const end = table.slots; slot < end; slot++) {
        const handle = table.handleAt(slot);
        if (handle === 0) {
          if (slot > last) break;
          slot = table.skipEmpty(slot);
          continue;
        }
        const found = table.hashAt(slot);
        // Skip smaller hashes: entries displaced from an earlier slot, or stale copies of migrated entries.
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
      const occupant = table.handleAt(slot);
      assert(occupant !== 0, "an entry that is removed or moved is in the index");
      if (occupant === handle && table.hashAt(slot) === hash) return slot;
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
      if (handle === 0) {
        slot = from.skipEmpty(slot);
        continue;
      }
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
/**
 * A table of up to this capacity does not shrink. That would free no segment, and a job queue whose few keys
 * come and go would resize it all the time.
 */
const capacityRetained = 512;
const loadMax = 0.85;
/** Growth factor of a resize. The load factor afterwards is 0.85 / 1.2 = 0.71. */
const growth = 1.2;
/** An insert that passes more slots makes the table grow by `denseGrowth`. Evenly spread hashes never cause that. */
const probesMax = 3_000;
const denseGrowth = 1.5;
const probesPerMigration = 256;
/** Limits the memory that later keys can occupy after a few keys with adjacent hashes have enlarged the table. */
const slotsPerEntryMax = 500;
/** Load factor of a table sized by `reserve`, which leaves headroom before the first resize. */
const loadReserved = 0.78;
/** Maximum number of slots that `reserve` allocates for the key count declared in a snapshot. */
const capacityReservedMax: number = 2 ** 30;
/** Below this load factor the table shrinks, to a load factor of 0.5. */
const loadMin = 0.35;
const shrinkage = 0.7;
/** Slots that a resize step may scan per entry to move. Bounds the work in an almost empty table. */
const slotsPerMove = 8;
