import { stepsPerLookup } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { LeasedKey, LeaseId } from "../../state/leases.ts";
import type { State } from "../../state/state.ts";
import { mayExpireIndirectly } from "../../storage/keys/expired-keys.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";

/** Omits the keys that have expired, with their lease or by their own TTL, and are not removed yet. */
export function liveKeysAmong({ keyspaces, context }: State, keys: LeasedKey[]): LeasedKey[] {
  if (!context.hidesAllExpired) return keys;
  return keys.filter(({ db, key }) => {
    const keyspace = keyspaces[db]!;
    const { estimate } = context;
    const isAnyDue = keyspace.deadlines.earliest <= estimate || mayExpireIndirectly(keyspace, estimate);
    return !isAnyDue || keyspace.peek(key, 0, key.length) !== 0;
  });
}

/**
 * Counts the keys of these leases whose own TTL has ended and that are not removed yet, by ID as a Latin-1 string. Either
 * can be millions, so it examines the expired keys or the keys of the leases, whichever are fewer.
 */
export function countExpiredLeasedKeys(x: Execution, ids: readonly LeaseId[]): Map<string, number> {
  const { leases, context } = x.state;
  const counts = new Map<string, number>();
  if (!context.hidesAllExpired) return counts;
  const keyspaces = x.state.keyspaces.filter(({ db }) => leases.hasKeysIn(db));
  const leased = ids.reduce((sum, id) => sum + leases.countKeysOf(id), 0);
  const due = keyspaces.reduce(
    (sum, { deadlines }) => sum + deadlines.countUpTo(context.estimate, leased),
    0,
  );
  x.work += Math.min(due, leased) * stepsPerLookup;
  if (due >= leased) {
    for (const id of ids) {
      const keys = leases.keysOf(id, leased);
      counts.set(id.toString("latin1"), keys.length - liveKeysAmong(x.state, keys).length);
    }
    return counts;
  }
  for (const keyspace of keyspaces)
    keyspace.deadlines.countUpTo(context.estimate, due, (handle) => {
      const { bytes, from, to } = readKeyOf(keyspace.arena, handle, name);
      const id = leases.ownerOf(keyspace.db, bytes, from, to)?.toString("latin1");
      if (id !== undefined && !keyspace.isLive(handle)) counts.set(id, (counts.get(id) ?? 0) + 1);
    });
  return counts;
}

const name: Span = new Span();
