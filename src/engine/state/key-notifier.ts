import type { Indexes } from "../indexes/indexes.ts";
import { hasExpired } from "../storage/keys/apply-context.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { KeyObserver } from "../storage/keys/shared.ts";
import {
  bytesOf,
  deadlineOf,
  isCollection,
  keyLength,
  keyStart,
  modifiedOf,
} from "../storage/memory/record.ts";
import { readKeyOf } from "../storage/memory/record-key.ts";
import { kindOf, kinds, typeOf } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import type { Changes } from "./changes.ts";
import type { History } from "./history/history.ts";
import type { Leases } from "./leases.ts";
import type { Returns } from "./returns/returns.ts";
import type { ShardState } from "./shard/shard-state.ts";
import type { Waiters } from "./waiters/waiters.ts";

/** The parts of the state that depend on changes of keys. */
export interface KeyDependents {
  readonly changes: Changes;
  readonly history: History;
  readonly indexes: Indexes;
  readonly leases: Leases;
  readonly waiters: Waiters;
  readonly returns: Returns;
  readonly shard: ShardState;
}

/** Forwards the changes of one keyspace to listeners, the history, search indexes, leases and blocked commands, if in use. */
export class KeyNotifier implements KeyObserver {
  readonly #keyspace: Keyspace;
  readonly #changes: Changes;
  readonly #history: History;
  readonly #indexes: Indexes;
  readonly #leases: Leases;
  readonly #waiters: Waiters;
  readonly #returns: Returns;
  readonly #shard: ShardState;

  constructor(
    keyspace: Keyspace,
    { changes, history, indexes, leases, waiters, returns, shard }: KeyDependents,
  ) {
    this.#keyspace = keyspace;
    this.#changes = changes;
    this.#history = history;
    this.#indexes = indexes;
    this.#leases = leases;
    this.#waiters = waiters;
    this.#returns = returns;
    this.#shard = shard;
  }

  get isActive(): boolean {
    const { db, candidates } = this.#keyspace;
    return (
      this.#changes.hasListeners ||
      this.#hasHistory() ||
      this.#isIndexed() ||
      this.#leases.hasKeysIn(db) ||
      candidates !== undefined ||
      this.#waiters.hasReservations
    );
  }

  created(handle: number): void {
    if (this.#hasHistory()) this.#history.creates(this.#keyspace, handle);
    if (this.#changes.hasListeners) this.#changes.set(this.#keyspace, handle, true);
  }

  updating(handle: number, delta?: Buffer): void {
    // A list or sorted set can have waiters although it exists, if all its elements are reserved.
    if (this.#waiters.hasReservations && kindOf(this.#keyspace.arena, handle) !== kinds.stream)
      this.ready(handle);
    if (this.#isReported(handle)) this.#changes.set(this.#keyspace, handle, false);
    this.#keyspace.candidates?.add(this.#keyspace.hashOf(handle));
    // A key that this revision has already written is marked.
    if (this.#isIndexed() && modifiedOf(this.#keyspace.arena, handle) !== this.#keyspace.context.revision)
      this.#markForIndexes(handle);
    if (!this.#hasHistory()) return;
    if (delta === undefined) this.#history.replaces(this.#keyspace, handle, this.#mayHaveLease(handle));
    else this.#history.edits(this.#keyspace, handle, delta);
  }

  replaced(handle: number): void {
    this.#detachFromLease(handle);
  }

  /** If the key holds a stream, wakes its blocked readers so that they learn of its deletion. */
  droppingCollection(handle: number): void {
    if (this.#waiters.count > 0 && kindOf(this.#keyspace.arena, handle) === kinds.stream) this.ready(handle);
  }

  overwriting(bytes: Buffer, from: number, to: number): void {
    if (this.#returns.isTracking) this.#returns.discarded(this.#keyspace.db, key.set(bytes, from, to));
  }

  discarding(handle: number): void {
    if (!this.#returns.isTracking) return;
    const { db, arena, context } = this.#keyspace;
    readKeyOf(arena, handle, key);
    // Writing a string is not reported, so its removal must drop the elements of the key that it has overwritten.
    if (typeOf(arena, handle) !== kinds.string && hasExpired(context, deadlineOf(arena, handle)))
      this.#returns.expired(db, key);
    else this.#returns.discarded(db, key);
  }

  removing(handle: number, isExpired: boolean): void {
    if (this.#isReported(handle)) this.#changes.removed(this.#keyspace, handle, isExpired);
    if (this.#hasHistory()) this.#history.removes(this.#keyspace, handle);
    this.#markForIndexes(handle);
    this.#detachFromLease(handle);
    this.droppingCollection(handle);
  }

  ready(handle: number): void {
    this.#markForIndexes(handle);
    if (this.#waiters.count === 0) return;
    const { db, arena } = this.#keyspace;
    this.#waiters.changed(db, readKeyOf(arena, handle, key));
  }

  /** Whether listeners are told of a change. The new owner reports on a key that a split has moved. */
  #isReported(handle: number): boolean {
    return this.#changes.hasListeners && !this.#shard.isForeign(this.#keyspace, handle);
  }

  #detachFromLease(handle: number): void {
    const { db, arena } = this.#keyspace;
    if (this.#mayHaveLease(handle)) this.#leases.detach(db, readKeyOf(arena, handle, key));
  }

  #mayHaveLease(handle: number): boolean {
    const { db, arena } = this.#keyspace;
    if (!this.#leases.hasKeysIn(db)) return false;
    const start = keyStart(arena, handle);
    return this.#leases.mayHave(db, bytesOf(arena, handle), start, start + keyLength(arena, handle));
  }

  /** A string is no document. If it becomes one, `ready` is called. */
  #markForIndexes(handle: number): void {
    if (this.#isIndexed() && isCollection(this.#keyspace.arena, handle)) this.#indexes.mark(handle);
  }

  #isIndexed(): boolean {
    return this.#indexes.keyspace === this.#keyspace;
  }

  #hasHistory(): boolean {
    return this.#history.isKept(this.#keyspace.db);
  }
}

const key: Span = new Span();
