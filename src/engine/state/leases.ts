import { limits } from "../../base/limits.ts";
import { viewOf } from "../../base/words.ts";
import { type ApplyContext, endsAt } from "../storage/keys/apply-context.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { LeaseLookup } from "../storage/keys/shared.ts";
import { Span } from "../storage/trees/item.ts";
import { RowKey, readNumber } from "./tables/row-key.ts";
import { Rows, type Table, type Tables, tables } from "./tables/tables.ts";

/** The ID of a lease: a positive 64-bit integer, big-endian. */
export type LeaseId = Buffer;

/** A key that is attached to a lease. */
export interface LeasedKey {
  readonly db: number;
  readonly key: Buffer;
}

/** The TTL and deadline of a lease. */
export interface LeaseTimes {
  /** The granted TTL in ms, which each renewal restores. */
  ttlMs: number;
  /** The cluster time at which the lease expires. */
  deadline: number;
}

/**
 * A pause in which clients could not renew leases. `now` and `until` are cluster time. All values are in ms.
 */
export interface Pause {
  /** When the pause ended. */
  readonly now: number;
  /** Leases with a later deadline need no extension. */
  readonly until: number;
  readonly pauseMs: number;
  /** The maximum total extension of a lease between two renewals, so that it expires even if pauses recur. */
  readonly totalMs: number;
}

/**
 * The etcd-style leases. When a lease expires, its attached keys are deleted, so the keys of a service
 * disappear soon after it stops renewing. Leases expire by cluster time. The leader extends them after
 * pauses and outages, in which they could not be renewed.
 *
 * A key has at most one lease. It is detached when it is overwritten or removed, but not by a command that
 * changes part of its value.
 */
export class Leases implements LeaseLookup {
  earliest: number = Number.POSITIVE_INFINITY;

  readonly #tables: Tables;
  readonly #context: ApplyContext;
  readonly #rows: Rows;
  /** The number of keys that have a lease, by database. */
  readonly #keys: Int32Array = new Int32Array(limits.databasesMax);
  /**
   * One flag per database and first key byte (see `initialOf`), set if such a key may have a lease. Writes of
   * other keys skip the lease lookup.
   */
  readonly #initials: Uint8Array = new Uint8Array(256 * limits.databasesMax);

  constructor(store: Tables, context: ApplyContext) {
    this.#tables = store;
    this.#context = context;
    this.#rows = new Rows(store);
  }

  /** Whether any key of a database has a lease. If not, writes to that database skip the lease lookup. */
  hasKeysIn(db: number): boolean {
    return this.#keys[db] !== 0;
  }

  /** Returns the first key of a database that has a lease, if any. */
  firstKeyIn(db: number): Buffer | undefined {
    if (!this.hasKeysIn(db)) return undefined;
    this.#rows.seek(tables.owners, row.clear().byte(db));
    return this.#rows.readKey(found).copy().subarray(1);
  }

  /** The number of keys in a database that have a lease. */
  countKeysIn(db: number): number {
    return this.#keys[db]!;
  }

  /** The approximate memory of all leases without their keys, in bytes. */
  get bytes(): number {
    return this.earliest === Number.POSITIVE_INFINITY ? 0 : this.count * leaseBytes;
  }

  get count(): number {
    const rows = this.#rows;
    this.#seekFirst(tables.leases);
    const first = rows.rank;
    this.#seekFirst(tables.ends);
    return rows.rank - first;
  }

  /** The approximate memory of the rows that attach the keys of a database to their leases, in bytes. */
  attachmentBytesIn(db: number): number {
    return this.#keys[db]! * attachmentBytes;
  }

  /** Returns the time that is left until a lease's deadline. */
  leftMsOf(deadline: number): number {
    return deadline - Math.min(this.#context.estimate, this.#context.leaseTimeMax);
  }

  /**
   * Finds a lease. Returns undefined if there is none, or if it has expired and its last keys are being
   * removed.
   */
  read(id: LeaseId): LeaseTimes | undefined {
    const rows = this.#rows;
    if (!rows.seek(tables.leases, rowKeyOf(id))) return undefined;
    rows.readValue(found);
    const times = { ttlMs: readNumber(found, 0), deadline: readNumber(found, 6) };
    if (times.deadline > Math.min(this.#context.estimate, this.#context.leaseTimeMax)) return times;
    // The lease has expired only by a read's estimate of the time, not by the log's, so it may still be
    // renewed. Setting `metOverdue` requests a retry of the read.
    if (times.deadline > this.#context.now) this.#context.metOverdue = true;
    return undefined;
  }

  deadlineOfKey(db: number, { bytes, from, to }: Span): number {
    const id = this.ownerOf(db, bytes, from, to);
    if (id === undefined || !this.#rows.seek(tables.leases, rowKeyOf(id))) return Number.POSITIVE_INFINITY;
    return readNumber(this.#rows.readValue(found), 6);
  }

  forEachDueKey(db: number, timeMs: number, limit: number, visit: (key: Span) => void): number {
    if (this.earliest > timeMs || !this.hasKeysIn(db)) return 0;
    const rows = this.#rows;
    const ids: LeaseId[] = [];
    for (this.#seekFirst(tables.ends); rows.isAt(tables.ends) && ids.length < limit; rows.next()) {
      if (readNumber(rows.readKey(found), 0) > timeMs) break;
      ids.push(found.copy().subarray(6));
    }
    let examined = ids.length;
    for (const id of ids)
      for (const leased of this.keysOf(id, limit - examined)) {
        examined++;
        if (leased.db === db) visit(found.set(leased.key, 0, leased.key.length));
      }
    return examined;
  }

  /**
   * Returns the lowest unused ID that is at least `first`. An expired lease keeps its ID while it has keys.
   */
  firstUnused(first: number): number {
    const id = Buffer.alloc(8);
    const rankOf = (offset: number): number => {
      viewOf(id).setBigInt64(0, BigInt(first + offset));
      this.#rows.seek(tables.leases, rowKeyOf(id));
      return this.#rows.rank;
    };
    // The first `count` IDs are all in use if their range has `count` rows, so binary search for the first
    // gap.
    const start = rankOf(0);
    const areUsed = (count: number): boolean => rankOf(count) - start === count;
    let used = 0;
    let step = 1;
    for (; areUsed(used + step); step *= 2) used += step;
    for (step /= 2; step >= 1; step /= 2) if (areUsed(used + step)) used += step;
    return first + used;
  }

  /** Grants or renews a lease, which then expires in `leftMs`. */
  grant(id: LeaseId, ttlMs: number, leftMs: number = ttlMs): void {
    this.#write(id, ttlMs, this.#context.now + leftMs, 0);
    this.#readEarliest();
  }

  /**
   * Extends the leases that expire by `until` by the duration of a pause, to at most their TTL from `now`.
   */
  extend({ now, until, pauseMs, totalMs }: Pause): void {
    this.#forEachExpiring(until, (id, { ttlMs, deadline }, gainedMs) => {
      const addedMs = Math.min(pauseMs, totalMs - gainedMs, now + ttlMs - deadline);
      if (addedMs > 0) this.#write(id, ttlMs, deadline + addedMs, gainedMs + addedMs);
    });
  }

  /**
   * Compensates for `outageMs` without a leader, which ended at `now`. Leases with less than `graceMs` left
   * are extended by `outageMs` and then topped up to `graceMs`, so that their holders can reconnect. Between
   * two renewals the top-ups of a lease total at most `graceMs`, so it expires however often the leader
   * changes. None gets more than its TTL from `now`.
   */
  extendAfterOutage(now: number, outageMs: number, graceMs: number): void {
    this.#forEachExpiring(now + graceMs, (id, { ttlMs, deadline }, gainedMs) => {
      const wantedMs = Math.min(graceMs, ttlMs);
      const leftMs = Math.min(Math.max(deadline + outageMs - now, 0), ttlMs);
      const topUpMs = Math.max(0, Math.min(wantedMs - leftMs, wantedMs - gainedMs));
      if (now + leftMs + topUpMs > deadline)
        this.#write(id, ttlMs, now + leftMs + topUpMs, gainedMs + topUpMs);
    });
  }

  /** Calls `extend` for the leases that have not expired and whose deadline is at most `until`. */
  #forEachExpiring(until: number, extend: (id: LeaseId, times: LeaseTimes, gainedMs: number) => void): void {
    const rows = this.#rows;
    const ids: LeaseId[] = [];
    rows.seek(tables.ends, row.clear().number(Math.max(0, this.#context.now + 1)));
    for (; rows.isAt(tables.ends) && ids.length < limits.extendedLeasesMax; rows.next()) {
      if (readNumber(rows.readKey(found), 0) > until) break;
      ids.push(found.copy().subarray(6));
    }
    for (const id of ids) {
      rows.seek(tables.leases, rowKeyOf(id));
      rows.readValue(found);
      const times = { ttlMs: readNumber(found, 0), deadline: readNumber(found, 6) };
      extend(id, times, found.to - found.from > 12 ? readNumber(found, 12) : 0);
    }
    this.#readEarliest();
  }

  /** Stores a lease. `gainedMs`, the time that pauses and top-ups have added since its last renewal, is omitted if it is 0. */
  #write(id: LeaseId, ttlMs: number, deadline: number, gainedMs: number): void {
    this.#deleteDeadlineRow(id);
    value.clear().number(ttlMs).number(deadline);
    this.#tables.set(tables.leases, rowKeyOf(id), gainedMs > 0 ? value.number(gainedMs) : value);
    this.#tables.set(tables.ends, row.clear().number(deadline).rest(id, 0, id.length), nothing);
  }

  #deleteDeadlineRow(id: LeaseId): void {
    if (!this.#rows.seek(tables.leases, rowKeyOf(id))) return;
    const deadline = readNumber(this.#rows.readValue(found), 6);
    this.#tables.delete(tables.ends, row.clear().number(deadline).rest(id, 0, id.length));
  }

  /** The leases in the order of their IDs: all of them, or up to `limit` starting at `first`. */
  all(first: LeaseId = Buffer.alloc(0), limit: number = Number.POSITIVE_INFINITY): LeaseId[] {
    const ids: LeaseId[] = [];
    const rows = this.#rows;
    for (
      rows.seek(tables.leases, rowKeyOf(first));
      rows.isAt(tables.leases) && ids.length < limit;
      rows.next()
    )
      ids.push(rows.readKey(found).copy());
    return ids;
  }

  /** The number of keys of a lease, in all databases. */
  countKeysOf(id: LeaseId): number {
    const rows = this.#rows;
    rows.seek(tables.leased, rowKeyOf(id));
    const first = rows.rank;
    this.#seekAfter(tables.leased, id);
    return rows.rank - first;
  }

  /** Up to `limit` keys of a lease, ordered by database and key. With `after`, only those that follow it. */
  keysOf(id: LeaseId, limit: number, after?: LeasedKey): LeasedKey[] {
    const keys: LeasedKey[] = [];
    const start = rowKeyOf(id);
    if (after !== undefined) start.byte(after.db).rest(after.key, 0, after.key.length).byte(0);
    const rows = this.#rows;
    for (rows.seek(tables.leased, start); rows.isAt(tables.leased) && keys.length < limit; rows.next()) {
      const key = rows.readKey(found).copy();
      if (key.compare(id, 0, id.length, 0, id.length) !== 0) break;
      keys.push({ db: key[id.length]!, key: key.subarray(id.length + 1) });
    }
    return keys;
  }

  /** Attaches a key to a lease. */
  attach(db: number, key: Span, id: LeaseId): void {
    this.detach(db, key);
    const { bytes, from, to } = key;
    this.#tables.set(tables.leased, rowKeyOf(id).byte(db).rest(bytes, from, to), nothing);
    this.#tables.set(
      tables.owners,
      row.clear().byte(db).rest(bytes, from, to),
      value.clear().rest(id, 0, id.length),
    );
    this.#keys[db]!++;
    this.#initials[initialOf(db, bytes, from, to)] = 1;
  }

  /** Detaches a key from its lease, if it has one. */
  detach(db: number, { bytes, from, to }: Span): void {
    const id = this.ownerOf(db, bytes, from, to);
    if (id === undefined) return;
    this.#tables.delete(tables.owners, row.clear().byte(db).rest(bytes, from, to));
    this.#tables.delete(tables.leased, rowKeyOf(id).byte(db).rest(bytes, from, to));
    this.#keys[db]!--;
  }

  /** Whether a key belongs to a lease. */
  has(db: number, { bytes, from, to }: Span): boolean {
    return this.ownerOf(db, bytes, from, to) !== undefined;
  }

  /** A quick test by the first byte of a key: returns false only if the key has no lease. */
  mayHave(db: number, bytes: Buffer, from: number, to: number): boolean {
    return this.hasKeysIn(db) && this.#initials[initialOf(db, bytes, from, to)] !== 0;
  }

  /** Returns the lease that a key is attached to, or undefined. */
  ownerOf(db: number, bytes: Buffer, from: number, to: number): LeaseId | undefined {
    if (!this.mayHave(db, bytes, from, to)) return undefined;
    const isOwned = this.#rows.seek(tables.owners, row.clear().byte(db).rest(bytes, from, to));
    return isOwned ? this.#rows.readValue(found).copy() : undefined;
  }

  /**
   * Revokes a lease: removes its keys in order, and then the lease. At most `limits.keysPerSlice` keys are
   * removed per call; later log entries remove the rest. Returns the cost, where removing one key that has no
   * lease costs 1.
   */
  revoke(id: LeaseId, keyspaces: readonly Keyspace[]): number {
    const keys = this.keysOf(id, limits.keysPerSlice);
    for (const { db, key } of keys) {
      const keyspace = keyspaces[db]!;
      const handle = keyspace.locate(key, 0, key.length);
      if (handle !== 0) keyspace.remove(handle);
    }
    if (keys.length === limits.keysPerSlice) {
      if (this.read(id) !== undefined) this.grant(id, 0);
      return workOf(keys.length);
    }
    this.#deleteDeadlineRow(id);
    this.#tables.delete(tables.leases, rowKeyOf(id));
    this.#readEarliest();
    return workOf(keys.length);
  }

  /** Detaches all keys of a database, which are about to be removed. */
  detachAll(db: number): void {
    for (const { key } of this.#owned(db)) this.detach(db, key);
  }

  /** Updates the lease attachments of the keys in two databases that are about to be swapped. */
  swap(one: number, other: number): void {
    const owned = [one, other].map((db) => this.#owned(db));
    this.detachAll(one);
    this.detachAll(other);
    for (const { key, id } of owned[0]!) this.attach(other, key, id);
    for (const { key, id } of owned[1]!) this.attach(one, key, id);
  }

  #owned(db: number): { readonly key: Span; readonly id: LeaseId }[] {
    const owned: { key: Span; id: LeaseId }[] = [];
    const rows = this.#rows;
    for (rows.seek(tables.owners, row.clear().byte(db)); rows.isAt(tables.owners); rows.next()) {
      const key = rows.readKey(found).copy();
      if (key[0] !== db) break;
      owned.push({ key: new Span().set(key, 1, key.length), id: rows.readValue(found).copy() });
    }
    return owned;
  }

  /** Revokes the lease that expired first. Returns the result of `revoke`, or 0 if none has expired. */
  expireFirst(keyspaces: readonly Keyspace[]): number {
    if (this.earliest > this.#context.now || !this.#seekFirst(tables.ends)) return 0;
    return this.revoke(this.#rows.readKey(found).copy().subarray(6), keyspaces);
  }

  /**
   * Rebuilds the cached counts and the earliest deadline from the rows, after a snapshot was loaded or a
   * transaction undone.
   */
  reload(): void {
    this.#keys.fill(0);
    this.#initials.fill(0);
    const rows = this.#rows;
    for (this.#seekFirst(tables.owners); rows.isAt(tables.owners);) {
      const { bytes, from, to } = rows.readKey(found);
      const db = bytes[from]!;
      const initial = initialOf(db, bytes, from + 1, to);
      const { rank } = rows;
      this.#seekAfter(tables.owners, Buffer.from([db, initial & 255]));
      this.#keys[db]! += rows.rank - rank;
      this.#initials[initial] = 1;
    }
    this.#readEarliest();
  }

  #readEarliest(): void {
    this.earliest = this.#seekFirst(tables.ends)
      ? readNumber(this.#rows.readKey(found), 0)
      : Number.POSITIVE_INFINITY;
    endsAt(this.#context, this.earliest);
  }

  /** Seeks the first row after those of a table whose keys start with `prefix`. */
  #seekAfter(table: Table, prefix: Buffer): void {
    const last = prefix.findLastIndex((byte) => byte < 255);
    if (last < 0) this.#seekFirst((table + 1) as Table);
    else
      this.#rows.seek(
        table,
        row
          .clear()
          .rest(prefix, 0, last)
          .byte(prefix[last]! + 1),
      );
  }

  /** Seeks the first row of a table. Returns false if it has none. */
  #seekFirst(table: Table): boolean {
    this.#rows.seek(table, row.clear());
    return this.#rows.isAt(table);
  }
}

/** The cost of revoking a lease with `keys` keys. The lease and each key have rows in two tables. */
function workOf(keys: number): number {
  return 2 * (keys + 1);
}

/** Combines a database and the first byte of a key into one number. The empty key counts as byte 0. */
function initialOf(db: number, bytes: Buffer, from: number, to: number): number {
  return 256 * db + (from < to ? bytes[from]! : 0);
}

function rowKeyOf(id: LeaseId): RowKey {
  return row.clear().rest(id, 0, id.length);
}

/** The memory of a lease's two rows. */
const leaseBytes = 56;
/** The memory of the two rows that attach a key of 64 bytes to its lease. */
const attachmentBytes = 200;

const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
const nothing: Span = new Span();
