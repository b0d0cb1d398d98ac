import type { Execution } from "../../executor/execution.ts";
import type { LeaseId } from "../../state/leases.ts";
import { placeOf } from "../../state/returns/place.ts";
import { placeAt, spanOf } from "../../state/waiters/waiter.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import {
  bytesOf,
  deadlineOf,
  flagsOf,
  isCollection,
  isEtcdKey,
  setFlagsAndLength,
  valueLength,
  valueStart,
} from "../../storage/memory/record.ts";
import { kinds, mayHaveFieldTtls, typeOf } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { TreeCopy } from "../../structures/collections/tree-copy.ts";
import { readArgument } from "../shared/arguments.ts";
import { findKey } from "../shared/lookup.ts";

/**
 * Copies the value and TTL of record `handle` to the key in argument `key`, in database `target`. For a large
 * collection, `trees` holds the trees that the caller has already copied.
 */
export function copyRecord(
  x: Execution,
  handle: number,
  target: Keyspace,
  key: number,
  trees: TreeCopy,
): void {
  const copy = copyValue(x, handle, target, key);
  trees.giveTo(copy);
  if (mayHaveFieldTtls(target.arena, copy)) target.expiring.enter(copy);
}

/** Moves the value and TTL of the record `handle` to the key in argument `key`. */
export function renameRecord(x: Execution, handle: number, key: number): void {
  const { keyspace } = x;
  const copy = copyValue(x, handle, keyspace, key);
  // Look up the source again, because allocating the copy may have moved its record.
  const source = findKey(x, 1);
  if (mayHaveFieldTtls(keyspace.arena, source)) {
    keyspace.expiring.leave(source);
    keyspace.expiring.enter(copy);
  }
  const owner = leaseOf(x);
  movePopped(x, source, keyspace, key);
  keyspace.removeRecord(source);
  if (owner !== undefined) x.state.leases.attach(x.db, readArgument(x, key, renamed), owner);
}

/**
 * Returns the lease of the command's first key, if any. RENAME and MOVE preserve the lease as they do the
 * TTL.
 */
export function leaseOf({ args, db, keyspace }: Execution): LeaseId | undefined {
  return keyspace.leases.ownerOf(db, args.bytes, args.start[1]!, args.end[1]!);
}

/**
 * Lets the elements that were popped from the command's first key, whose record is `source`, return to argument `key` in
 * database `target`.
 */
export function movePopped(x: Execution, source: number, target: Keyspace, key: number): void {
  const { returns } = x.state;
  if (!returns.isTracking) return;
  returns.moved(placeAt(x, 1), placeOf(target.db, spanOf(x, key)));
  // The string has overwritten any queue of that name, so no element may fall back to it.
  if (typeOf(x.keyspace.arena, source) === kinds.string) returns.discarded(x.db, spanOf(x, 1));
}

const renamed: Span = new Span();

/** Copies a record. The copy of a large collection shares the tree nodes of the original. */
function copyValue(x: Execution, handle: number, target: Keyspace, key: number): number {
  const { args } = x;
  const { arena } = x.keyspace;
  // The flag that marks a key as written through etcd belongs to the key, so it is not copied with the value.
  const flags = isEtcdKey(arena, handle) ? 0 : flagsOf(arena, handle);
  const start = valueStart(arena, handle);
  const length = valueLength(arena, handle);
  x.work += length;
  x.changed = true;
  const copy = target.put(
    args.bytes,
    args.start[key]!,
    args.end[key]!,
    bytesOf(arena, handle),
    start,
    start + length,
    deadlineOf(arena, handle),
  );
  setFlagsAndLength(target.arena, copy, flags, length);
  x.state.changes.copied(target, copy);
  if (isCollection(target.arena, copy)) target.observer.ready(copy);
  return copy;
}
