import type { PagePool } from "../memory/pages.ts";
import type { Span } from "../trees/item.ts";
import type { Accesses } from "./accesses.ts";
import type { ApplyContext } from "./apply-context.ts";
import type { SegmentPool } from "./index-table.ts";
import type { Keyspace } from "./keyspace.ts";

/** Resources shared by all keyspaces of one `State`. */
export interface Shared {
  readonly pages: PagePool;
  readonly segments: SegmentPool;
  /** The cluster's hash key. It is the same on all members, so a SCAN cursor is valid on each of them. */
  readonly hashKey: readonly [number, number];
  readonly context: ApplyContext;
  readonly accesses: Accesses;
  readonly leases: LeaseLookup;
  /** Creates the observer of a new keyspace. */
  observerOf(keyspace: Keyspace): KeyObserver;
}

/** Finds the lease that a key is attached to, and the keys of expired leases. */
export interface LeaseLookup {
  /** Cluster time at which the next lease expires; Infinity if there is none. */
  readonly earliest: number;
  /** Returns the cluster time at which the lease of a key expires; Infinity if it has none. */
  deadlineOfKey(db: number, key: Span): number;
  /**
   * Visits a database's keys whose leases have expired at `timeMs`. Examines up to `limit` leases and keys, and returns
   * their number.
   */
  forEachDueKey(db: number, timeMs: number, limit: number, visit: (key: Span) => void): number;
  /** Returns the id of the lease of the key `bytes[from..to)`, or undefined if it has none. */
  ownerOf(db: number, bytes: Buffer, from: number, to: number): Buffer | undefined;
}

/** Observes the changes to one keyspace, for change listeners, the history, leases and blocked commands. */
export interface KeyObserver {
  /** Whether `updating` and `replaced` must be called. If false, writes may skip them. */
  readonly isActive: boolean;
  /** A new key has been created. */
  created(handle: number): void;
  /** A record is about to get its next version. If there is a `delta`, it turns the next value into the current one. */
  updating(handle: number, delta?: Buffer): void;
  /** A key has been given a whole new value, as by SET. */
  replaced(handle: number): void;
  /** A collection is about to be overwritten by a string. */
  droppingCollection(handle: number): void;
  /** A command such as COPY or ZUNIONSTORE is about to store its result under this key, which may not exist. */
  overwriting(bytes: Buffer, from: number, to: number): void;
  /** Precedes `removing`, unless the key has lost its last element, or is renamed or moved. */
  discarding(handle: number): void;
  /** A record is about to be removed. The elements of a collection may be gone already. */
  removing(handle: number, isExpired: boolean): void;
  /**
   * A key may now unblock a command: it became a collection, or its stream gained an entry or lost a group.
   */
  ready(handle: number): void;
}
