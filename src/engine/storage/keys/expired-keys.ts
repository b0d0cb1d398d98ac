import { limits } from "../../../base/limits.ts";
import { deadlineOf } from "../memory/record.ts";
import { readKeyOf } from "../memory/record-key.ts";
import { mayHaveFieldTtls } from "../trees/head.ts";
import { Span } from "../trees/item.ts";
import { expiredAsOf } from "./apply-context.ts";
import { areAllFieldsDue, countDueFields } from "./expiring-hashes.ts";
import type { Keyspace } from "./keyspace.ts";

/** Whether any key may have expired indirectly at `timeMs`: with its lease, or with the last field of its hash. */
export function mayExpireIndirectly({ leases, expiring, context }: Keyspace, timeMs: number): boolean {
  return (leases.earliest <= timeMs || expiring.earliest <= timeMs) && context.hidesAllExpired;
}

/** Like `hasExpired`, for the lease of a key and the fields of a hash. */
export function hasExpiredIndirectly(keyspace: Keyspace, handle: number): boolean {
  const { context } = keyspace;
  if (!hasExpiredAt(keyspace, handle, context.estimate)) return false;
  if (context.estimate === context.now || hasExpiredAt(keyspace, handle, context.now)) return true;
  context.metOverdue = true;
  return false;
}

function hasExpiredAt(keyspace: Keyspace, handle: number, timeMs: number): boolean {
  const { arena, leases, expiring, db } = keyspace;
  if (
    expiring.earliest <= timeMs &&
    mayHaveFieldTtls(arena, handle) &&
    areAllFieldsDue(keyspace, handle, timeMs)
  )
    return true;
  const leaseMs = Math.min(timeMs, keyspace.context.leaseTimeMax);
  return leases.earliest <= leaseMs && leases.deadlineOfKey(db, readKeyOf(arena, handle, key)) <= leaseMs;
}

/** Sets `metOverdue` if a record has a field that only the estimate has expired. For reads that do not check each field. */
export function checkOverdueFields(keyspace: Keyspace, handle: number): void {
  const { arena, context, expiring } = keyspace;
  const { now, estimate } = context;
  if (estimate === now || expiring.earliest > estimate || !mayHaveFieldTtls(arena, handle)) return;
  if (countDueFields(keyspace, handle, estimate) > countDueFields(keyspace, handle, now))
    context.metOverdue = true;
}

/** Whether the keyspace may have records that `isLive` hides at the time of the last log entry. */
export function mayHaveHiddenKeys(keyspace: Keyspace): boolean {
  const { now } = keyspace.context;
  return keyspace.deadlines.earliest <= now || mayExpireIndirectly(keyspace, now);
}

/**
 * Visits each record once that may have expired by the estimate. A count that is taken from an index must call `isLive`
 * for these. Returns the number of index entries examined; if that reaches `limits.expiredPerTick`, some were left out.
 */
export function forEachDue(keyspace: Keyspace, visit: (handle: number) => void): number {
  const direct = keyspace.deadlines.countUpTo(keyspace.context.estimate, limits.expiredPerTick, visit);
  return direct + forEachDueIndirectly(keyspace, limits.expiredPerTick - direct, visit);
}

/** Like `forEachDue`, without the records whose own deadline has passed. Examines up to `limit` index entries. */
export function forEachDueIndirectly(
  keyspace: Keyspace,
  limit: number,
  visit: (handle: number) => void,
): number {
  const { arena, context, leases, expiring, db } = keyspace;
  if (!mayExpireIndirectly(keyspace, context.estimate)) return 0;
  const handles = new Set<number>();
  const add = (name: Span): void => void handles.add(keyspace.locate(name.bytes, name.from, name.to));
  let examined = expiring.forEachDue(context.estimate, limit, add);
  examined += leases.forEachDueKey(
    db,
    Math.min(context.estimate, context.leaseTimeMax),
    limit - examined,
    add,
  );
  const isOver = expiredAsOf(context);
  for (const handle of handles) if (!isOver(deadlineOf(arena, handle))) visit(handle);
  return examined;
}

const key: Span = new Span();
