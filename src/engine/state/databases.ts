import { limits } from "../../base/limits.ts";
import { endsAt } from "../storage/keys/apply-context.ts";
import { Keyspace } from "../storage/keys/keyspace.ts";
import type { Shared } from "../storage/keys/shared.ts";
import { type KeyDependents, KeyNotifier } from "./key-notifier.ts";

/** The database that holds the keys of etcd clients. */
export const etcdDatabase = 0;

/** The parts of the state that keyspaces use or notify. */
type Parts = KeyDependents & Pick<Shared, "pages" | "segments" | "context" | "accesses">;

/**
 * Which keyspace has the keys of which database. FLUSHDB and SWAPDB change that, also in a transaction that is undone later. A keyspace
 * that has left its database is retired when no transaction, image or long read needs it.
 */
export class Databases {
  /** By the numbers of the databases. */
  readonly keyspaces: Keyspace[] = [];
  readonly #parts: Parts;
  #shared: Shared;
  /** The keyspaces as the running transaction has found them; undefined while it has moved none. */
  #before: readonly Keyspace[] | undefined;
  /** The database that `tidy` checked last. */
  #lastChecked = 0;
  /** The database in which `tidy` last found work. */
  #lastBusy = 0;

  constructor(parts: Parts, hashKey: readonly [number, number]) {
    const { pages, segments, context, accesses, leases } = parts;
    const observerOf = (keyspace: Keyspace): KeyNotifier => new KeyNotifier(keyspace, parts);
    this.#parts = parts;
    this.#shared = { pages, segments, hashKey, context, accesses, leases, observerOf };
    for (let db = 0; db < limits.databases; db++) this.keyspaces.push(new Keyspace(this.#shared, db));
  }

  /** Sets the cluster's hash key, which a new member learns only after it starts. All databases must be empty. */
  rekey(hashKey: readonly [number, number]): void {
    this.#shared = { ...this.#shared, hashKey };
    for (const keyspace of this.keyspaces) keyspace.rekey(hashKey);
  }

  /**
   * Removes all keys of a database. Returns false if there were none. Takes hardly longer for many keys than for few.
   * While an image, a long read or an unfinished transaction needs the old keys, the database gets a new keyspace.
   */
  clear(db: number, version: number): boolean {
    const { history, leases, changes, waiters } = this.#parts;
    const keyspace = this.keyspaces[db]!;
    if (keyspace.records === 0) return false;
    if (history.isKept(db)) history.clears(keyspace, version);
    if (leases.hasKeysIn(db)) leases.detachAll(db);
    this.#rearrange();
    // What the running transaction has made itself can go at once.
    this.#empty(keyspace, this.#before?.includes(keyspace) === true);
    if (changes.isHeard) changes.database(db, "flushdb", true);
    waiters.databaseChanged(db);
    return true;
  }

  /** Gives each of two databases the keys of the other one. Returns false if that changes nothing. */
  swap(first: number, second: number): boolean {
    const { history, leases, changes, waiters } = this.#parts;
    const one = this.keyspaces[first]!;
    const other = this.keyspaces[second]!;
    if (one === other || one.records + other.records === 0) return false;
    for (const db of [first, second]) if (history.isKept(db)) history.restart(db);
    leases.swap(first, second);
    this.#rearrange();
    this.#place(other, first);
    this.#place(one, second);
    for (const db of [first, second]) {
      if (changes.isHeard) changes.database(db, "swapdb", false);
      waiters.databaseChanged(db);
    }
    return true;
  }

  /** Removes all keys, after a snapshot that was being loaded proved to be damaged. */
  reset(): void {
    for (const keyspace of this.keyspaces) this.#empty(keyspace, false);
  }

  /** Does background work in the next database, or, if that one has none, in the last one that had some. */
  tidy(): void {
    this.#lastChecked = (this.#lastChecked + 1) % limits.databases;
    if (this.keyspaces[this.#lastChecked]!.tidyTurn()) this.#lastBusy = this.#lastChecked;
    else this.keyspaces[this.#lastBusy]!.tidyTurn();
  }

  /** Ends a transaction that succeeded. */
  commit(): void {
    for (const keyspace of this.keyspaces) keyspace.commit();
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
      this.#place(keyspace, db);
      keyspace.undo();
    }
    this.#before = undefined;
    for (const keyspace of made) this.retireUnused(keyspace);
  }

  /** Gives back the memory of a keyspace if no database has it any more, and no image or long read goes through it. */
  retireUnused(keyspace: Keyspace): void {
    if (!keyspace.isRead && !this.keyspaces.includes(keyspace)) keyspace.clear();
  }

  /** Removes all keys of a keyspace, or puts an empty one in its place if something else needs the keys. */
  #empty(keyspace: Keyspace, isNeeded: boolean): void {
    if (isNeeded || keyspace.isRead) this.keyspaces[keyspace.db] = new Keyspace(this.#shared, keyspace.db);
    else keyspace.clear();
  }

  /** Keyspaces are about to change places: remembers where they are, for a transaction that may be undone. */
  #rearrange(): void {
    if (this.#shared.context.isUndoable) this.#before ??= [...this.keyspaces];
  }

  #place(keyspace: Keyspace, db: number): void {
    this.keyspaces[db] = keyspace;
    keyspace.db = db;
    endsAt(this.#shared.context, keyspace.earliestDeadline);
  }
}
