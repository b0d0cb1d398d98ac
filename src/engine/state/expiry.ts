import type { Keyspace } from "../storage/keys/keyspace.ts";
import { removeExpiredFields } from "../structures/collections/field-expiry.ts";
import { type ChangeNames, type Changes, defaultRemovalEvent, expiry } from "./changes.ts";
import type { Leases } from "./leases.ts";
import type { ShardState } from "./shard/shard-state.ts";

/** Removes the keys, hash fields and leases that have expired by cluster time, earliest first. */
export class Expiry {
  /** Number of expired keys removed since startup. */
  keys = 0;
  /** Number of expired hash fields removed since startup. */
  fields = 0;
  /** Number of periodic batches that reached their limit, as counted by the replication layer. */
  fullBatches = 0;
  /** The time spent on periodic batches, as measured by the replication layer. */
  batchMs = 0;
  readonly #keyspaces: readonly Keyspace[];
  readonly #leases: Leases;
  readonly #changes: Changes;
  readonly #shard: ShardState;

  constructor(keyspaces: readonly Keyspace[], leases: Leases, changes: Changes, shard: ShardState) {
    this.#keyspaces = keyspaces;
    this.#leases = leases;
    this.#changes = changes;
    this.#shard = shard;
  }

  /** Whether an expired key or field with an absolute deadline (EXPIREAT) still awaits removal. */
  get hasPendingByWallTime(): boolean {
    return this.#keyspaces.some(
      ({ deadlines, expiring, context }) =>
        Math.min(deadlines.earliestAbsolute, expiring.earliestAbsolute) <= context.now,
    );
  }

  /**
   * Removes expired keys, hash fields and leases until their count reaches `limit`, and returns that count. A
   * lease and each of its keys count more than an ordinary key, since they cost more to remove.
   */
  remove(limit: number): number {
    let removed = 0;
    let movedBytes = 0;
    while (removed < limit && !this.#shard.suspendsExpiry) {
      const first = this.#firstToExpire();
      if (this.#defersNext(first)) {
        removed++;
        continue;
      }
      const fields = this.removeFields(first, limit - removed);
      if (fields === 0) {
        if (!first.removeExpired()) break;
        this.keys++;
      }
      this.fields += fields;
      removed += fields || 1;
      if (movedBytes < movedBytesMax) movedBytes += first.defragment();
    }
    if (this.#changes.hasListeners) this.#changes.setEventNames(leaseExpired);
    // Leases and their keys have rows in two system tables, so they count extra toward the limit.
    for (let ended = 1; ended > 0 && removed < limit; removed += 2 * ended)
      ended = this.#leases.expireFirst(this.#keyspaces);
    return removed;
  }

  /** Removes up to `limit` expired fields of one hash. Returns their number: 0 if there are none, or if a key expires first. */
  removeFields(keyspace: Keyspace, limit: number): number {
    const { earliest } = keyspace.expiring;
    if (earliest > keyspace.context.now || earliest >= keyspace.deadlines.earliest) return 0;
    if (this.#changes.hasListeners) this.#changes.setEventNames(fieldsExpired);
    return removeExpiredFields(keyspace, limit);
  }

  /** If the next key or hash to expire is being imported by a merge, defers its expiry and returns true. */
  #defersNext(keyspace: Keyspace): boolean {
    const shard = this.#shard;
    if (!shard.hasForeignKeys || keyspace.earliestDeadline > keyspace.context.now) return false;
    const { deadlines, expiring } = keyspace;
    const handle = expiring.earliest < deadlines.earliest ? expiring.first() : deadlines.first();
    if (!shard.isImported(keyspace, handle)) return false;
    shard.deferredExpiry.add(handle);
    return true;
  }

  #firstToExpire(): Keyspace {
    let first = this.#keyspaces[0]!;
    for (const keyspace of this.#keyspaces)
      if (keyspace.earliestDeadline < first.earliestDeadline) first = keyspace;
    return first;
  }
}

/** The event for keys that are removed because their lease expired. */
const leaseExpired: ChangeNames = { set: "set", removed: expiry };
/** Redis' event for a hash that loses expired fields. */
const fieldsExpired: ChangeNames = { set: "hexpired", removed: defaultRemovalEvent };
/** Maximum bytes of records that one `remove` call moves for defragmentation, which takes under 1 ms. */
const movedBytesMax = 1 << 20;
