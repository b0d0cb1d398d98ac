import { type ChangeNames, type Changes, usualRemoval } from "../../state/changes.ts";
import type { History } from "../../state/history/history.ts";
import type { Leases } from "../../state/leases.ts";
import type { Waiters } from "../../state/waiters/waiters.ts";
import { readKeyOf } from "../memory/record-key.ts";
import { kindOf, kinds } from "../trees/head.ts";
import { Span } from "../trees/item.ts";
import type { Keyspace } from "./keyspace.ts";
import type { Shared } from "./shared.ts";

/**
 * Tells what becomes of the keys of a database: listeners, the history of earlier revisions, leases, and commands that wait for a key.
 * Mostly there are none of them.
 */
export class Followers {
  readonly leases: Leases;
  readonly #keyspace: Keyspace;
  readonly #changes: Changes;
  readonly #history: History;
  readonly #waiters: Waiters;

  constructor(keyspace: Keyspace, { leases, changes, history, waiters }: Shared) {
    this.#keyspace = keyspace;
    this.leases = leases;
    this.#changes = changes;
    this.#history = history;
    this.#waiters = waiters;
  }

  /** Whether anything but waiting commands follows the keys. */
  get areThere(): boolean {
    const { db, candidates } = this.#keyspace;
    return this.#changes.isHeard || this.#hasHistory || this.leases.hasKeysIn(db) || candidates !== undefined;
  }

  /** A new key is there. */
  created(handle: number): void {
    if (this.#hasHistory) this.#history.creates(this.#keyspace, handle);
    if (this.#changes.isHeard) this.#changes.set(this.#keyspace, handle, true);
  }

  /** A record is about to change. */
  changes(handle: number): void {
    if (this.#changes.isHeard) this.#changes.set(this.#keyspace, handle, false);
    this.#keyspace.candidates?.add(this.#keyspace.hashOf(handle));
    if (this.#hasHistory) this.#history.replaces(this.#keyspace, handle);
  }

  /** A record is about to be removed. */
  removes(handle: number): void {
    if (this.#changes.isHeard) this.#changes.removed(this.#keyspace, handle);
    if (this.#hasHistory) this.#history.replaces(this.#keyspace, handle);
    this.leavesLease(handle);
    this.losesStream(handle);
  }

  /** A key has no lease any more, since it is set anew or removed. */
  leavesLease(handle: number): void {
    const { db, arena } = this.#keyspace;
    if (this.leases.hasKeysIn(db)) this.leases.detach(db, readKeyOf(arena, handle, named));
  }

  /** If the key is a stream, its readers hear that it ends. */
  losesStream(handle: number): void {
    if (this.#waiters.count > 0 && kindOf(this.#keyspace.arena, handle) === kinds.stream) this.wakens(handle);
  }

  /** A key has become a collection, or a stream with more entries or fewer groups: commands that wait for it look again. */
  wakens(handle: number): void {
    if (this.#waiters.count === 0) return;
    const { db, arena } = this.#keyspace;
    this.#waiters.changed(db, readKeyOf(arena, handle, named));
  }

  /** Fields of a hash are about to be removed, since they have expired. */
  expiresFields(): void {
    if (this.#changes.isHeard) this.#changes.namedBy(fieldsExpired);
  }

  /** Whether changes of this database are kept, so that earlier revisions can be read. */
  get #hasHistory(): boolean {
    return ((this.#history.kept >>> this.#keyspace.db) & 1) !== 0;
  }
}

/** The event of Redis for a hash that loses expired fields. */
const fieldsExpired: ChangeNames = { set: "hexpired", removed: usualRemoval };

const named: Span = new Span();
