import { limits } from "../../../base/limits.ts";
import {
  type Spend,
  stepsPerHashedByte,
  stepsPerLookup,
  stepsPerRemovedKey,
  uncounted,
} from "../../costs.ts";
import { forEachDue } from "../../storage/keys/expired-keys.ts";
import type { KeyOrder } from "../../storage/keys/key-order.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { keyLength } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { scannedPerVersion } from "./database-history.ts";
import type { History } from "./history.ts";
import { KeyVersion } from "./key-version.ts";
import { skipped } from "./skipped-rows.ts";

/** The keys in [from, to), in byte order. If `to` is undefined, the range has no upper end. */
export interface KeyRange {
  readonly from: Buffer;
  readonly to: Buffer | undefined;
}

/**
 * Visits a key and its version, and returns false to stop. Both objects are reused for the next key, so copy
 * whatever must outlive the call.
 */
export type VisitKey = (key: Span, version: KeyVersion) => boolean;

/**
 * Called for a key that a scan examines and omits, because it has expired or did not exist at the requested
 * revision. Returns false to stop.
 */
export type SkipKey = (key: Span) => boolean;

/** Returns the ordered key index of a keyspace, after building the rest of it if necessary. */
function orderOf(keyspace: Keyspace): KeyOrder {
  const order = keyspace.orderKeys();
  while (!order.build(limits.keysPerSlice));
  return order;
}

/** Builds the rest of the ordered key index, and yields after each time slice of that work. */
export function* buildOrder(keyspace: Keyspace): Generator<void, void> {
  while (!keyspace.orderKeys().build(limits.keysOrderedPerSlice)) yield;
}

/** The number of keys in a range, including expired ones that await removal. Takes O(log n). */
export function countRecords(keyspace: Keyspace, { from, to }: KeyRange): number {
  const order = orderOf(keyspace);
  const first = order.rankOf(from, 0, from.length);
  const end = to === undefined ? order.count : order.rankOf(to, 0, to.length);
  return Math.max(0, end - first);
}

/** The number of keys in a range that a reader can see. */
export function countKeys(keyspace: Keyspace, range: KeyRange): number {
  const known = countWithoutScan(keyspace, range, uncounted);
  if (known !== undefined) return known;
  let count = 0;
  forEachKey(keyspace, range, false, () => ++count > 0);
  skipped.rows += count;
  return count;
}

/** Like `countKeys`, but returns undefined if so many keys have expired that the range must be scanned. */
export function countWithoutScan(keyspace: Keyspace, range: KeyRange, spend: Spend): number | undefined {
  let count = countRecords(keyspace, range);
  const examined = forEachDue(keyspace, (handle) => {
    if (isWithin(keyOf(keyspace, handle), range.from, range.to) && !keyspace.isLive(handle)) count--;
  });
  skipped.rows += examined;
  spend(examined * stepsPerLookup);
  // At most `limits.expiredPerTick` expired keys were checked, and which ones differs between members.
  if (examined < limits.expiredPerTick) return count;
  const { context } = keyspace;
  // A long scan is likely to find an overdue key, and its result would be discarded.
  if (context.estimate > context.now && count > limits.keysPerSlice) context.metOverdue = true;
  return context.metOverdue ? count : undefined;
}

/**
 * The number of keys that a range had at a revision. It scans the changes since then or the keys of the range,
 * whichever is faster.
 */
export function countKeysAt(keyspace: Keyspace, history: History, range: KeyRange, revision: number): number {
  return countPartAt(keyspace, history, range, revision, Number.POSITIVE_INFINITY).count;
}

/** Whether scanning a number of changes is at least as fast as looking up a number of keys in the history. */
export function isScanFaster(changes: number, keys: number): boolean {
  return changes <= scannedPerVersion * keys;
}

/** A partial count: the keys of a range before `next`, or all of its keys if `next` is undefined. */
export interface PartCount {
  readonly count: number;
  readonly next: Buffer | undefined;
}

/**
 * Like `countKeysAt`, but stops after the work for `keysMax` keys. The next part may be counted later,
 * after more changes, since the contents of a range at a revision never change.
 */
export function countPartAt(
  keyspace: Keyspace,
  history: History,
  range: KeyRange,
  revision: number,
  keysMax: number,
): PartCount {
  const changes = history.of(keyspace.db);
  const { journal } = changes;
  const records = countRecords(keyspace, range);
  const start = journal.seek(revision + 1);
  const later = journal.tail - start;
  if (isScanFaster(later, Math.min(records, keysMax)))
    return { count: records - changes.growth(start, later, range.from, range.to), next: undefined };
  let count = 0;
  let checked = 0;
  let next: Buffer | undefined;
  const visit: VisitKey = (key, version) => {
    if (checked++ === keysMax) next = key.copy();
    else if (version.exists) count++;
    return next === undefined;
  };
  forEachVersionAt(keyspace, history, range, revision, visit, uncounted, true);
  skipped.rows += count;
  return { count, next };
}

/** Visits the current keys of a range in order, descending if `isReversed`. */
export function forEachKey(
  keyspace: Keyspace,
  range: KeyRange,
  isReversed: boolean,
  visit: VisitKey,
  spend: Spend = uncounted,
  skip?: SkipKey,
): void {
  forEachRecord(keyspace, range, isReversed, false, visit, spend, skip);
}

/** Like `forEachKey`. With `withExpired`, also visits expired keys that await removal. */
export function forEachRecord(
  keyspace: Keyspace,
  { from, to }: KeyRange,
  isReversed: boolean,
  withExpired: boolean,
  visit: VisitKey,
  spend: Spend = uncounted,
  skip?: SkipKey,
): void {
  const order = orderOf(keyspace);
  const first = order.rankOf(from, 0, from.length);
  const end = to === undefined ? order.count : order.rankOf(to, 0, to.length);
  let left = end - first;
  if (left <= 0) return;
  order.forEach(isReversed ? end - 1 : first, isReversed, (handle) => {
    left--;
    spend(stepsPerLookup + stepsPerHashedByte * keyLength(keyspace.arena, handle));
    if (!withExpired && !keyspace.isLive(handle)) {
      skipped.rows++;
      return skip?.(keyOf(keyspace, handle)) !== false && left > 0;
    }
    present.readRecord(keyspace, handle);
    return visit(keyOf(keyspace, handle), present) && left > 0;
  });
}

/** Visits the keys of a range as they were at a revision, in order. With `keysOnly`, their values must not be used. */
export function forEachKeyAt(
  keyspace: Keyspace,
  history: History,
  range: KeyRange,
  revision: number,
  visit: VisitKey,
  { spend = uncounted, skip, keysOnly = false }: { spend?: Spend; skip?: SkipKey; keysOnly?: boolean } = {},
): void {
  const visitExisting: VisitVersion = (key, version, isCompacted) =>
    version.exists ? visit(key, version) : isCompacted || skip?.(key) !== false;
  forEachVersionAt(keyspace, history, range, revision, visitExisting, spend, keysOnly);
}

/** Like `VisitKey`. `isCompacted` marks a removed key that other members may have freed already. */
type VisitVersion = (key: Span, version: KeyVersion, isCompacted: boolean) => boolean;

/**
 * Merges the current keys of a range with its removed ones, and visits each with its version at a revision,
 * even if it did not exist then.
 */
function forEachVersionAt(
  keyspace: Keyspace,
  history: History,
  range: KeyRange,
  revision: number,
  visit: VisitVersion,
  spend: Spend,
  keysOnly: boolean,
): void {
  const changes = history.of(keyspace.db);
  const { removals } = changes;
  let removed = removals.nextKey(past.set(range.from, 0, range.from.length), false);
  let continues = true;
  // Include expired keys, since they still existed at that revision.
  forEachRecord(keyspace, range, false, true, visitCurrent, spend);
  while (continues && removed !== undefined && (range.to === undefined || removed.compare(range.to) < 0))
    visitRemoved(removed);

  function rewind(key: Span, version: KeyVersion): void {
    const steps = changes.rewind(keyspace, key, revision, version, spend, keysOnly);
    if (steps > 0) spend(steps);
  }

  function visitCurrent(key: Span, version: KeyVersion): boolean {
    while (continues && removed !== undefined) {
      const order = removed.compare(key.bytes, key.from, key.to);
      if (order > 0) break;
      if (order < 0) visitRemoved(removed);
      else removed = removals.nextKey(key, true);
    }
    if (!continues) return false;
    rewind(key, version);
    continues = visit(key, version, false);
    return continues;
  }

  function visitRemoved(key: Buffer): void {
    past.set(key, 0, key.length);
    removed = removals.nextKey(past, true);
    removedVersion.exists = false;
    rewind(past, removedVersion);
    // Compacted removals must not affect the step count, because each member frees them at its own pace.
    const isCompacted =
      !removedVersion.exists && removals.firstAfter(past, history.firstKnown(keyspace.db) - 1) < 0;
    if (!isCompacted) {
      spend(stepsPerRemovedKey + 8 * key.length);
      skipped.rows += stepsPerRemovedKey / stepsPerLookup;
    }
    continues = visit(past, removedVersion, isCompacted);
  }
}

function keyOf({ arena }: Keyspace, handle: number): Span {
  return readKeyOf(arena, handle, keySpan);
}

function isWithin({ bytes, from, to }: Span, first: Buffer, end: Buffer | undefined): boolean {
  if (first.compare(bytes, from, to) > 0) return false;
  return end === undefined || end.compare(bytes, from, to) > 0;
}

const present: KeyVersion = new KeyVersion();
const removedVersion: KeyVersion = new KeyVersion();
const keySpan: Span = new Span();
const past: Span = new Span();
