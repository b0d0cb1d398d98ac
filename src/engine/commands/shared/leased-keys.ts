import { stepsPerElement, stepsPerLookup } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { LeasedKey } from "../../state/leases.ts";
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

/** Counts the keys of each lease whose own TTL has ended and that are not removed yet. The IDs are Latin-1 strings. */
export function countExpiredLeasedKeys(x: Execution): Map<string, number> {
  const { keyspaces, leases, context } = x.state;
  const counts = new Map<string, number>();
  if (!context.hidesAllExpired) return counts;
  for (const keyspace of keyspaces) {
    if (!leases.hasKeysIn(keyspace.db)) continue;
    keyspace.deadlines.countUpTo(context.estimate, Number.POSITIVE_INFINITY, (handle) => {
      const { bytes, from, to } = readKeyOf(keyspace.arena, handle, name);
      const id = leases.ownerOf(keyspace.db, bytes, from, to)?.toString("latin1");
      x.work += id === undefined ? stepsPerElement : stepsPerLookup;
      if (id !== undefined && !keyspace.isLive(handle)) counts.set(id, (counts.get(id) ?? 0) + 1);
    });
  }
  return counts;
}

const name: Span = new Span();
