import { limits } from "../../base/limits.ts";
import { endsAt } from "../storage/keys/apply-context.ts";
import { Keyspace } from "../storage/keys/keyspace.ts";
import type { Shared } from "../storage/keys/shared.ts";
import { type KeyDependents, KeyNotifier } from "./key-notifier.ts";

/** The parts of the state that keyspaces use or notify. */
type Parts = KeyDependents & Pick<Shared, "pages" | "segments" | "context" | "accesses">;

/**
 * Maps database numbers to keyspaces. FLUSHDB and SWAPDB change the mapping, and a transaction can undo that.
 * A keyspace that no longer belongs to a database is freed once no transaction, snapshot or long-running read
 * needs it.
 */
export class Databases {
  /** The keyspaces by database number. */
  readonly keyspaces: Keyspace[] = [];
  readonly #parts: Parts;
  #shared: Shared;
  /** The mapping at the start of the running transaction; undefined while it is unchanged. */
  #before: readonly Keyspace[] | undefined;
  /** The number of the database that `maintain` checked last. */
  #lastChecked = 0;
  /** The database in which `maintain` last found work. */
  #lastBusy = 0;

  constructor(parts: Parts, hashKey: readonly [number, number]) {
    const { pages, segments, context, accesses, leases } = parts;
    const observerOf = (keyspace: Keyspace): KeyNotifier => new KeyNotifier(keyspace, parts);
    this.#parts = parts;
    this.#shared = { pages, segments, hashKey, context, accesses, leases, observerOf };
    this.grow(limits.databases);
  }

  /** Adds empty keyspaces until there are `count`. Commands may name only `StoredSettings.databases` of them. */
  grow(count: number): void {
    for (let db = this.keyspaces.length; db < count; db++)
      this.keyspaces.push(new Keyspace(this.#shared, db));
  }

  /**
   * Sets the cluster's secret hash function key, which a new member learns only after it starts. All
   * databases must be empty.
   */
  rekey(hashKey: readonly [number, number]): void {
    this.#shared = { ...this.#shared, hashKey };
    for (const keyspace of this.keyspaces) keyspace.rekey(hashKey);
  }

  /**
   * Removes all keys of a database in nearly constant time. Returns false if there were none. If a snapshot,
   * a long-running read or an uncommitted transaction needs the old keys, the database gets a new keyspace.
   */
  clear(db: number): boolean {
    const { history, leases, changes, waiters, returns, shard } = this.#parts;
    const keyspace = this.keyspaces[db]!;
    if (returns.isTracking) returns.flushed(db);
    if (keyspace.records === 0) return false;
    if (db === 0) shard.updateImport({ status: "invalid", keys: 0 });
    if (history.isKept(db)) history.clears(keyspace);
    if (leases.hasKeysIn(db)) leases.detachAll(db);
    this.#saveMapping();
    // A keyspace that the running transaction created is not needed for an undo, so it can be cleared.
    this.#empty(keyspace, this.#before?.includes(keyspace) === true);
    if (changes.hasListeners) changes.database(db, "flushdb");
    waiters.databaseChanged(db);
    return true;
  }

  /** Swaps the keys of two databases. Returns false if that changes nothing. */
  swap(first: number, second: number): boolean {
    const { history, leases, changes, waiters, returns } = this.#parts;
    if (returns.isTracking) returns.swapped(first, second);
    const one = this.keyspaces[first]!;
    const other = this.keyspaces[second]!;
    if (one === other || one.records + other.records === 0) return false;
    for (const db of [first, second]) if (history.isKept(db)) history.restart(db);
    leases.swap(first, second);
    this.#saveMapping();
    this.#assign(other, first);
    this.#assign(one, second);
    for (const db of [first, second]) {
      if (changes.hasListeners) changes.database(db, "swapdb");
      waiters.databaseChanged(db);
    }
    return true;
  }

  /** Removes all keys, after a snapshot that was being loaded proved to be damaged. */
  reset(): void {
    for (const keyspace of this.keyspaces) this.#empty(keyspace, false);
  }

  /**
   * Runs one maintenance step in the next database (round robin). If that database is idle, runs it in the
   * one that last had work. Returns whether any work was done.
   */
  maintain(): boolean {
    this.#lastChecked = (this.#lastChecked + 1) % this.keyspaces.length;
    if (!this.keyspaces[this.#lastChecked]!.maintain()) return this.keyspaces[this.#lastBusy]!.maintain();
    this.#lastBusy = this.#lastChecked;
    return true;
  }

  /** Commits the running transaction. */
  commit(): void {
    for (const keyspace of this.keyspaces) if (keyspace.hasUncommitted) keyspace.commit();
    const before = this.#before;
    if (before === undefined) return;
    this.#before = undefined;
    for (const keyspace of before) {
      if (this.keyspaces.includes(keyspace)) continue;
      keyspace.commit();
      this.retireUnused(keyspace);
    }
  }

  /** Undoes the running transaction: each database has the keys that it had before. */
  undo(): void {
    const before = this.#before ?? this.keyspaces;
    const made = this.keyspaces.filter((keyspace) => !before.includes(keyspace));
    for (const [db, keyspace] of before.entries()) {
      this.#assign(keyspace, db);
      keyspace.undo();
    }
    this.#before = undefined;
    for (const keyspace of made) this.retireUnused(keyspace);
  }

  /** Frees a keyspace if it belongs to no database and no snapshot or long-running read uses it. */
  retireUnused(keyspace: Keyspace): void {
    if (!keyspace.isRead && !this.keyspaces.includes(keyspace)) keyspace.clear();
  }

  /** Clears a keyspace, or replaces it with an empty one if something else needs its keys. */
  #empty(keyspace: Keyspace, isNeeded: boolean): void {
    if (isNeeded || keyspace.isRead) this.keyspaces[keyspace.db] = new Keyspace(this.#shared, keyspace.db);
    else {
      this.#parts.indexes.forget(keyspace);
      keyspace.clear();
    }
  }

  /** Saves the mapping before it changes, in case the running transaction is undone. */
  #saveMapping(): void {
    if (this.#shared.context.isUndoable) this.#before ??= [...this.keyspaces];
  }

  #assign(keyspace: Keyspace, db: number): void {
    const { accesses } = this.#shared;
    if (accesses.kinds[db] !== accesses.kinds[keyspace.db]) keyspace.uses.forgetUses();
    this.keyspaces[db] = keyspace;
    keyspace.db = db;
    endsAt(this.#shared.context, keyspace.earliestDeadline);
  }
}
