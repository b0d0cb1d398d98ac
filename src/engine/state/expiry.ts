import type { Keyspace } from "../storage/keys/keyspace.ts";
import { type ChangeNames, expiry } from "./changes.ts";
import type { State } from "./state.ts";

/** Removes up to `limit` expired keys, hash fields and leases in deadline order, and returns their number. */
export function removeExpired(state: State, limit: number): number {
  const { keyspaces, changes, leases } = state;
  let removed = 0;
  let movedBytes = 0;
  while (removed < limit) {
    const first = firstToExpire(keyspaces);
    const fields = first.removeExpiredFields(limit - removed);
    if (fields === 0) {
      if (!first.removeExpired()) break;
      state.expiredKeys++;
    }
    state.expiredFields += fields;
    removed += fields || 1;
    if (movedBytes < movedBytesMax) movedBytes += first.tidy();
  }
  if (changes.isHeard) changes.namedBy(leaseExpired);
  // A lease and each of its keys have rows in two tables, so they count twice.
  for (let ended = 1; ended > 0 && removed < limit; removed += 2 * ended)
    ended = leases.expireFirst(keyspaces);
  return removed;
}

function firstToExpire(keyspaces: readonly Keyspace[]): Keyspace {
  let first = keyspaces[0]!;
  for (const keyspace of keyspaces) if (keyspace.earliestDeadline < first.earliestDeadline) first = keyspace;
  return first;
}

/** The event for keys that are removed because their lease expired. */
const leaseExpired: ChangeNames = { set: "set", removed: expiry };
/** Bytes of records that one call may move to compact memory: under a millisecond. */
const movedBytesMax = 1 << 20;
