import { limits } from "../../../base/limits.ts";
import { type Spend, stepsPerHashedByte, stepsPerLookup, uncounted } from "../../costs.ts";
import type { KeyOrder } from "../../storage/keys/key-order.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { keyLength } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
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
export function countKeys(keyspace: Keyspace, range: KeyRange, spend: Spend = uncounted): number {
  let count = countRecords(keyspace, range);
  const expired = keyspace.deadlines.forEachExpired((handle) => {
    if (isWithin(keyOf(keyspace, handle), range.from, range.to)) count--;
  });
  skipped.rows += expired;
  spend(expired * stepsPerLookup);
  if (expired < limits.expiredPerTick) return count;
  // Only `limits.expiredPerTick` expired keys were checked, and which ones differs between members, so count
  // the live keys one by one.
  count = 0;
  forEachKey(keyspace, range, false, () => ++count > 0, spend);
  skipped.rows += count;
  return count;
}

/**
 * The number of keys that a range had at a revision: the current number, corrected by the changes since then.
 */
export function countKeysAt(
  keyspace: Keyspace,
  history: History,
  range: KeyRange,
  revision: number,
  spend: Spend = uncounted,
): number {
  return countPartAt(keyspace, history, range, revision, Number.POSITIVE_INFINITY, spend).count;
}

/** A partial count: the keys of a range before `next`, or all of its keys if `next` is undefined. */
export interface PartCount {
  readonly count: number;
  readonly next: Buffer | undefined;
}

/**
 * Like `countKeysAt`, but stops after `changedKeysMax` changed keys. The next part may be counted later,
 * after more changes, since the contents of a range at a revision never change.
 */
export function countPartAt(
  keyspace: Keyspace,
  history: History,
  { from, to }: KeyRange,
  revision: number,
  changedKeysMax: number,
  spend: Spend = uncounted,
): PartCount {
  let difference = 0;
  let checked = 0;
  let next: Buffer | undefined;
  const changed = history.changedAfter(keyspace.db, revision, { from, to }, spend);
  for (; changed.key !== undefined; changed.next()) {
    const { key, version } = changed;
    if (checked++ === changedKeysMax) {
      next = key;
      break;
    }
    difference += (version.exists ? 1 : 0) - (keyspace.locate(key, 0, key.length) === 0 ? 0 : 1);
  }
  return { count: countRecords(keyspace, { from, to: next ?? to }) + difference, next };
}

/** Visits the current keys of a range in order, descending if `isReversed`. */
export function forEachKey(
  keyspace: Keyspace,
  range: KeyRange,
  isReversed: boolean,
  visit: VisitKey,
  spend: Spend = uncounted,
): void {
  forEachRecord(keyspace, range, isReversed, false, visit, spend);
}

/** Like `forEachKey`. With `withExpired`, also visits expired keys that await removal. */
export function forEachRecord(
  keyspace: Keyspace,
  { from, to }: KeyRange,
  isReversed: boolean,
  withExpired: boolean,
  visit: VisitKey,
  spend: Spend = uncounted,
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
      return left > 0;
    }
    present.readRecord(keyspace, handle);
    return visit(keyOf(keyspace, handle), present) && left > 0;
  });
}

/** Visits the keys of a range as they were at a revision, in order. */
export function forEachKeyAt(
  keyspace: Keyspace,
  history: History,
  range: KeyRange,
  revision: number,
  visit: VisitKey,
  spend: Spend = uncounted,
): void {
  const changed = history.changedAfter(keyspace.db, revision, range, spend);
  let continues = true;
  // Include expired keys, since they still existed at that revision.
  forEachRecord(keyspace, range, false, true, visitCurrent, spend);
  if (continues) visitChangedBefore(undefined);

  function visitCurrent(key: Span, version: KeyVersion): boolean {
    if (!visitChangedBefore(key)) return false;
    if (changed.key === undefined || !isEqual(key, changed.key)) continues = visit(key, version);
    else continues = visitChanged(changed.key);
    return continues;
  }

  /** Visits the changed keys that sort before the current key `next`. */
  function visitChangedBefore(next: Span | undefined): boolean {
    while (continues && changed.key !== undefined) {
      const { key } = changed;
      if (next !== undefined && key.compare(next.bytes, next.from, next.to) >= 0) return true;
      continues = visitChanged(key);
    }
    return continues;
  }

  function visitChanged(key: Buffer): boolean {
    const wantsMore = !changed.version.exists || visit(past.set(key, 0, key.length), changed.version);
    changed.next();
    return wantsMore;
  }
}

function keyOf({ arena }: Keyspace, handle: number): Span {
  return readKeyOf(arena, handle, keySpan);
}

function isWithin({ bytes, from, to }: Span, first: Buffer, end: Buffer | undefined): boolean {
  if (first.compare(bytes, from, to) > 0) return false;
  return end === undefined || end.compare(bytes, from, to) > 0;
}

function isEqual({ bytes, from, to }: Span, key: Buffer): boolean {
  return key.length === to - from && key.compare(bytes, from, to) === 0;
}

const present: KeyVersion = new KeyVersion();
const keySpan: Span = new Span();
const past: Span = new Span();
