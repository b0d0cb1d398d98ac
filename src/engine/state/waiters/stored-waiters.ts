import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber, readText, textEnd } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import {
  type AwaitedKey,
  awaitedKey,
  groupAt,
  groupClaimers,
  groupOf,
  groupReaders,
  offered,
  type QueuedWaiter,
  type Waiter,
} from "./waiter.ts";
import { readWaiter, writeWaiter } from "./waiter-row.ts";
import type { Shares } from "./waiter-state.ts";

/**
 * The waiters (blocked commands, such as BLPOP) that are stored as rows of the system tables. Snapshots and
 * the state hash contain waiters in this form.
 */
export class StoredWaiters {
  count = 0;
  /** Whether any waiter has reserved elements. */
  hasReservations = false;
  /** Cluster time at which the next waiter times out or is retried; Infinity if there is none. */
  earliest: number = Number.POSITIVE_INFINITY;

  readonly #tables: Tables;
  readonly #rows: Rows;
  /** Avoids parsing a command with many keys once for each of them. */
  #lastFound: Waiter | undefined;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  /** Adds a waiter. With an offer, it is only in the queues of its reserved elements, and cannot time out. */
  add(waiter: Waiter): void {
    const { id, deadline, session, sequence, firstKey, endKey, state } = waiter;
    this.update(waiter);
    if (session > 0)
      this.#tables.set(
        tables.numberedWaits,
        row.clear().number(session).number(sequence),
        value.clear().number(id),
      );
    this.count++;
    if (state.name === "reserved") this.#reserve(waiter, state.shares, 1);
    if (state.name !== "queued") return;
    for (let key = firstKey; key < endKey; key++)
      for (const kind of queuesOf(waiter))
        this.#tables.add(tables.awaited, keyOf(waiter, key, kind), value.clear().number(key));
    if (deadline === 0) return;
    this.#tables.set(tables.waitEnds, row.clear().number(deadline).number(id), nothing);
    this.earliest = Math.min(this.earliest, deadline);
  }

  remove(waiter: Waiter): void {
    const { id, deadline, session, sequence, firstKey, endKey, state } = waiter;
    this.#lastFound = undefined;
    this.#tables.delete(tables.waiters, row.clear().number(id));
    if (session > 0) this.#tables.delete(tables.numberedWaits, row.clear().number(session).number(sequence));
    this.count--;
    if (state.name === "reserved") this.#reserve(waiter, state.shares, -1);
    if (state.name !== "queued") return;
    for (let key = firstKey; key < endKey; key++)
      for (const kind of queuesOf(waiter)) this.#tables.delete(tables.awaited, keyOf(waiter, key, kind));
    if (deadline > 0) this.#tables.delete(tables.waitEnds, row.clear().number(deadline).number(id));
    if (deadline > 0 && deadline <= this.earliest) this.#readEarliest();
    if (waiter.kind === groupClaimers) this.#moveRetry(waiter, 0);
  }

  /** Writes a waiter's own row, without the rows that index it. */
  update(waiter: Waiter): void {
    this.#lastFound = undefined;
    this.#tables.set(tables.waiters, row.clear().number(waiter.id), writeWaiter(value, waiter));
  }

  /** Adds a waiter's reservation to the queues and totals of its keys, or removes it if `sign` is -1. */
  #reserve(waiter: Waiter, shares: Shares, sign: 1 | -1): void {
    const group = groupOf(waiter);
    for (const [index, count] of shares) {
      const key = awaitedKey(waiter.db, waiter.args.text(index));
      const total = this.reserved(key, group) + sign * count;
      const queue = queueOf(key, offered, group);
      if (total === 0) this.#tables.delete(tables.reserved, queue);
      else this.#tables.set(tables.reserved, queue, value.clear().number(total));
      if (sign < 0) this.#tables.delete(tables.awaited, queue.number(waiter.id));
      else this.#tables.add(tables.awaited, queue.number(waiter.id), value.clear().number(index));
    }
    this.#readHasReservations();
  }

  /** See `Waiters.reserved`. */
  reserved(key: AwaitedKey, group: string): number {
    const exists = this.#rows.seek(tables.reserved, queueOf(key, offered, group));
    return exists ? readNumber(this.#rows.readValue(found), 0) : 0;
  }

  /** Changes `Waiter.retryAt`. */
  setRetry(waiter: Waiter, retryAt: number): void {
    this.update({ ...waiter, retryAt });
    this.#moveRetry(waiter, retryAt);
  }

  /** Moves a waiter's row in the table of timeouts from its retry time to `to`. A time of 0 has no row. */
  #moveRetry({ id, retryAt }: Waiter, to: number): void {
    if (retryAt > 0) this.#tables.delete(tables.waitEnds, row.clear().number(retryAt).number(id));
    if (to > 0) this.#tables.set(tables.waitEnds, row.clear().number(to).number(id), nothing);
    this.#readEarliest();
  }

  find(id: number): Waiter | undefined {
    if (this.#lastFound?.id === id) return this.#lastFound;
    if (this.count === 0 || !this.#rows.seek(tables.waiters, row.clear().number(id))) return undefined;
    this.#lastFound = readWaiter(id, this.#rows.readValue(found));
    return this.#lastFound;
  }

  findNumbered(session: number, sequence: number): Waiter | undefined {
    if (this.count === 0) return undefined;
    const exists = this.#rows.seek(tables.numberedWaits, row.clear().number(session).number(sequence));
    return exists ? this.find(readNumber(this.#rows.readValue(found), 0)) : undefined;
  }

  /** Whether any waiter waits for this key. */
  awaits(db: number, { bytes, from, to }: Span): boolean {
    if (this.count === 0) return false;
    const rows = this.#rows;
    rows.seek(tables.awaited, row.clear().byte(db).text(bytes, from, to));
    return rows.isAt(tables.awaited) && rows.readKey(found).beginsWith(row, row.length);
  }

  /** The awaited keys of a database, as latin1 strings in ascending order. */
  keysIn(db: number): string[] {
    const names: string[] = [];
    const rows = this.#rows;
    for (rows.seek(tables.awaited, row.clear().byte(db)); rows.isAt(tables.awaited);) {
      rows.readKey(found);
      if (found.bytes[found.from] !== db) break;
      names.push(readText(found, 1).toString("latin1"));
      // Seek past all waiters for this key: 255 is greater than any `kind` byte, which follows the key.
      row.clear().rest(found.bytes, found.from, found.from + textEnd(found, 1));
      rows.seek(tables.awaited, row.byte(255));
    }
    return names;
  }

  /** The consumer groups that have blocked readers on this key, as latin1 strings in ascending order. */
  groupsOf({ db, key }: AwaitedKey): string[] {
    const groups: string[] = [];
    const rows = this.#rows;
    const start = (): RowKey => row.clear().byte(db).text(key, 0, key.length).byte(groupReaders);
    const { length } = start();
    for (rows.seek(tables.awaited, row); rows.isAt(tables.awaited);) {
      if (!rows.readKey(found).beginsWith(start(), length)) break;
      const group = readText(found, length);
      groups.push(group.toString("latin1"));
      // Seek past all waiters of this group: 255 is greater than the first byte of any waiter ID.
      rows.seek(tables.awaited, row.text(group, 0, group.length).byte(255));
    }
    return groups;
  }

  /** See `Waiters.next`. */
  next(key: AwaitedKey, kind: number, after: number, group: string): QueuedWaiter | undefined {
    if (this.count === 0) return undefined;
    const rows = this.#rows;
    const { length } = queueOf(key, kind, group);
    rows.seek(tables.awaited, kind === groupClaimers ? row : row.number(after + 1));
    if (!rows.isAt(tables.awaited) || !rows.readKey(found).beginsWith(row, length)) return undefined;
    const id = readNumber(found, found.length - 6);
    const index = readNumber(rows.readValue(found), 0);
    return { waiter: this.find(id)!, key: index };
  }

  /** The waiters with an ID above `after`, in the order of their IDs. */
  all(after: number): Waiter[] {
    const ids: number[] = [];
    const rows = this.#rows;
    if (this.count > 0)
      for (rows.seek(tables.waiters, row.clear().number(after + 1)); rows.isAt(tables.waiters); rows.next())
        ids.push(readNumber(rows.readKey(found), 0));
    return ids.map((id) => this.find(id)!);
  }

  /** The waiter with the lowest ID among those that time out or are retried at `earliest`, which must be finite. */
  firstToEnd(): Waiter | undefined {
    this.#rows.seek(tables.waitEnds, row.clear());
    return this.find(readNumber(this.#rows.readKey(found), 6));
  }

  /** Rebuilds the public fields from the rows. */
  reload(): void {
    this.#lastFound = undefined;
    this.count = this.#rows.countOf(tables.waiters);
    this.#readEarliest();
    this.#readHasReservations();
  }

  #readHasReservations(): void {
    this.#rows.seek(tables.reserved, row.clear());
    this.hasReservations = this.#rows.isAt(tables.reserved);
  }

  #readEarliest(): void {
    const rows = this.#rows;
    rows.seek(tables.waitEnds, row.clear());
    this.earliest = rows.isAt(tables.waitEnds)
      ? readNumber(rows.readKey(found), 0)
      : Number.POSITIVE_INFINITY;
  }
}

/**
 * The queues in which a waiter waits on each of its keys. A claimer (XREADGROUP CLAIM) waits both for idle
 * pending entries and for new ones.
 */
function queuesOf({ kind }: Waiter): readonly number[] {
  return kind === groupClaimers ? [groupClaimers, groupReaders] : [kind];
}

/**
 * The row key that indexes a waiter by one of its keys: database, key, kind, the group name for XREADGROUP,
 * the min-idle-time in the queue of claimers, and ID.
 */
function keyOf({ id, db, args, minIdle }: Waiter, key: number, kind: number): RowKey {
  row.clear().byte(db).text(args.bytes, args.start[key]!, args.end[key]!).byte(kind);
  if (kind >= groupClaimers) row.text(args.bytes, args.start[groupAt]!, args.end[groupAt]!);
  if (kind === groupClaimers) row.number(minIdle);
  return row.number(id);
}

/** The prefix that the row keys of one queue share. */
function queueOf({ db, key }: AwaitedKey, kind: number, group: string): RowKey {
  row.clear().byte(db).text(key, 0, key.length).byte(kind);
  return kind >= offered ? row.text(Buffer.from(group, "latin1"), 0, group.length) : row;
}

const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
const nothing: Span = new Span();
