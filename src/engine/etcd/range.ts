import { limits } from "../../base/limits.ts";
import type { ProtobufWriter } from "../../base/protobuf.ts";
import {
  type Spend,
  stepsPerCopiedKeyValue,
  stepsPerElement,
  stepsPerKeyValue,
  uncounted,
} from "../costs.ts";
import type { Slice } from "../executor/execution.ts";
import {
  countKeys,
  countKeysAt,
  countPartAt,
  forEachKey,
  forEachKeyAt,
  type KeyRange,
  type VisitKey,
} from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { Span } from "../storage/trees/item.ts";
import { compacted, EtcdFault, futureRevision } from "./fault.ts";
import { writeKeyValue } from "./key-value.ts";
import type { RangeRequest } from "./requests.ts";

/**
 * The keys of a request: one key, or [key, rangeEnd). In etcd, a `rangeEnd` of one zero byte means no upper
 * end.
 */
export function keyRangeOf(key: Buffer, rangeEnd: Buffer | undefined): KeyRange {
  if (rangeEnd === undefined) return { from: key, to: Buffer.concat([key, zero]) };
  return { from: key, to: rangeEnd.equals(zero) ? undefined : rangeEnd };
}

interface RangeOptions {
  /**
   * Whether the read is outside any transaction. Only then may it use this member's cache of key counts per
   * range (`state.listings`).
   */
  readonly isCommitted?: boolean;
  readonly spend?: Spend;
}

/**
 * Writes fields 2 to 4 of etcd's RangeResponse. `revision` is the store's current one, which inside a
 * transaction includes its earlier writes. Throws EtcdFault if the requested revision is compacted or in the
 * future.
 */
export function writeRange(
  state: State,
  request: RangeRequest,
  revision: number,
  writer: ProtobufWriter,
  { isCommitted = false, spend = uncounted }: RangeOptions,
): void {
  const { key, rangeEnd, keysOnly, limit } = request;
  const keyspace = state.etcdKeyspace;
  const { history } = state;
  checkRevision(state, request.revision, revision);
  const isPast = request.revision !== 0 && request.revision < revision;
  if (rangeEnd === undefined) {
    writeSingleKey(state, request, isPast, writer);
    return;
  }
  const range = keyRangeOf(key, rangeEnd);
  const count = isPast
    ? ((isCommitted ? state.listings.find(request.revision, range.from, range.to) : undefined) ??
      countKeysAt(keyspace, history, range, request.revision, spend))
    : countKeys(keyspace, range, spend);
  if (!request.countOnly && count > 0) {
    const taken = isInOrder(request) ? takeInOrder() : takeSorted();
    writer.boolean(3, taken);
  }
  writer.number(4, count);

  /** Writes the keys in their order until the limit. Returns whether there are more. */
  function takeInOrder(): boolean {
    let written = 0;
    let hasMore = false;
    let last: Buffer | undefined;
    visitAll((each, version) => {
      if (!isWanted(request, version)) return true;
      hasMore = limit > 0 && written === limit;
      if (hasMore) return false;
      spend(stepsPerKeyValue);
      writeKeyValue(writer, 2, each, version, keysOnly);
      checkLength(writer);
      if (++written === limit) last = each.copy();
      // Stop once all `count` keys are written. The rest of the range may hold very many keys that were
      // created after the requested revision.
      return written < count;
    });
    // Cache the number of remaining keys for the next page, unless expired keys await removal: this read
    // omits them, but a later read at this revision would include them.
    const isWhole = isCommitted && (isPast || keyspace.deadlines.forEachExpired(() => {}) === 0);
    if (hasMore && last !== undefined && isWhole && request.sortOrder !== 2 && !isFiltered(request))
      state.listings.setRemaining(isPast ? request.revision : revision, last, range.to, count - written);
    return hasMore;
  }

  /**
   * Sorts all keys by a field other than the key, then writes them up to the limit. Returns whether there are
   * more.
   */
  function takeSorted(): boolean {
    // Without a sort order, etcd sorts only the first limit + 1 keys, unless it filters by revision.
    const sortedMax = limit > 0 && request.sortOrder === 0 && !isFiltered(request) ? limit : Infinity;
    const found: Found[] = [];
    let bytes = 0;
    visitAll((each, version) => {
      if (!isWanted(request, version)) return true;
      spend(stepsPerCopiedKeyValue + version.value.length);
      const one = copyOf(each, version);
      bytes += one.key.length + one.version.value.length + keyOverheadBytes;
      if (bytes > limits.etcdResponseBytesMax) throw tooLong();
      found.push(one);
      return found.length <= sortedMax;
    });
    // Charge the sort's cost by an n log n formula, since its actual number of comparisons differs between
    // Node.js versions.
    const isByBytes = request.sortTarget < 1 || request.sortTarget > 3;
    const stepsPerLevel = found.length * stepsPerElement + (isByBytes ? bytes >>> 1 : 0);
    spend((32 - Math.clz32(found.length)) * stepsPerLevel);
    found.sort(orderOf(request));
    for (const one of limit === 0 ? found : found.slice(0, limit))
      writeKeyValue(writer, 2, one.key, one.version, keysOnly);
    return limit > 0 && found.length > limit;
  }

  function visitAll(visit: VisitKey): void {
    if (isPast) forEachKeyAt(keyspace, history, range, request.revision, visit, spend);
    else forEachKey(keyspace, range, request.sortTarget === 0 && request.sortOrder === 2, visit, spend);
  }

  /** Whether the keys are wanted in the order in which they are visited. */
  function isInOrder({ sortTarget, sortOrder }: RangeRequest): boolean {
    return sortTarget === 0 && (sortOrder !== 2 || !isPast);
  }
}

/**
 * Returns a slice function that incrementally counts the keys that a range had at an earlier revision. It
 * returns true once the count is cached or not needed. Writes may run between its calls.
 */
export function countingOf(state: State, request: RangeRequest): Slice {
  const { key, rangeEnd, revision } = request;
  if (rangeEnd === undefined || revision === 0) return () => true;
  const range = keyRangeOf(key, rangeEnd);
  let from: Buffer | undefined = range.from;
  let count = 0;
  return () => {
    const { history, listings } = state;
    const keyspace = state.etcdKeyspace;
    // There is nothing to count for a compacted or future revision; the reply reports the error.
    const isKept = history.isKept(state.etcdDatabase) && revision >= history.oldest(state.etcdDatabase);
    if (!isKept || revision >= state.revision) return true;
    if (listings.find(revision, range.from, range.to) !== undefined) return true;
    const part = countPartAt(keyspace, history, { from: from!, to: range.to }, revision, changedKeysPerSlice);
    count += part.count;
    from = part.next;
    if (from !== undefined) return false;
    listings.set(revision, range.from, range.to, count);
    return true;
  };
}

/** Throws EtcdFault if a revision is compacted or later than `now`. Revision 0 means the current one. */
export function checkRevision({ history, etcdDatabase }: State, revision: number, now: number): void {
  if (revision > now) throw futureRevision();
  if (revision === 0 || revision === now) return;
  if (!history.isKept(etcdDatabase) || revision < history.oldest(etcdDatabase)) throw compacted();
}

/** Writes the reply for a range of a single key. */
function writeSingleKey(state: State, request: RangeRequest, isPast: boolean, writer: ProtobufWriter): void {
  const { key } = request;
  const keyspace = state.etcdKeyspace;
  named.set(key, 0, key.length);
  if (isPast) state.history.readAt(keyspace, named, request.revision, present);
  else present.readRecord(keyspace, keyspace.find(key, 0, key.length));
  if (!present.exists) return;
  if (!request.countOnly && isWanted(request, present))
    writeKeyValue(writer, 2, named, present, request.keysOnly);
  writer.number(4, 1);
}

function isFiltered({ modifiedMin, modifiedMax, createdMin, createdMax }: RangeRequest): boolean {
  return modifiedMin !== 0 || modifiedMax !== 0 || createdMin !== 0 || createdMax !== 0;
}

function isWanted(request: RangeRequest, { created, modified }: KeyVersion): boolean {
  const { modifiedMin, modifiedMax, createdMin, createdMax } = request;
  if (modifiedMin !== 0 && modified < modifiedMin) return false;
  if (modifiedMax !== 0 && modified > modifiedMax) return false;
  if (createdMin !== 0 && created < createdMin) return false;
  return createdMax === 0 || created <= createdMax;
}

interface Found {
  readonly key: Span;
  readonly version: KeyVersion;
}

function copyOf(key: Span, version: KeyVersion): Found {
  const copy = new KeyVersion();
  copy.exists = true;
  copy.kind = version.kind;
  copy.created = version.created;
  copy.modified = version.modified;
  copy.version = version.version;
  copy.lease = version.lease;
  copy.value.set(version.value.copy(), 0, version.value.length);
  return { key: new Span().set(key.copy(), 0, key.length), version: copy };
}

/** Returns the comparator for a request's sort target and order. Ties stay in key order. */
function orderOf({ sortTarget, sortOrder }: RangeRequest): (a: Found, b: Found) => number {
  const sign = sortOrder === 2 ? -1 : 1;
  return (a, b) => sign * compareBy(sortTarget, a, b);
}

function compareBy(target: number, a: Found, b: Found): number {
  if (target === 1) return a.version.version - b.version.version;
  if (target === 2) return a.version.created - b.version.created;
  if (target === 3) return a.version.modified - b.version.modified;
  if (target === 4) return a.version.value.bytes.compare(b.version.value.bytes);
  return a.key.bytes.compare(b.key.bytes);
}

/** Throws EtcdFault if a reply has become too long. */
export function checkLength(writer: ProtobufWriter): void {
  if (writer.length > limits.etcdResponseBytesMax) throw tooLong();
}

function tooLong(): EtcdFault {
  const mib = limits.etcdResponseBytesMax / 2 ** 20;
  return new EtcdFault(
    "resourceExhausted",
    `the answer is longer than ${mib} MiB: read the range in pages, by limit`,
  );
}

/**
 * Number of keys changed since the requested revision that `countingOf` checks per time slice (about 4 ms).
 */
const changedKeysPerSlice = 1_000;
const zero: Buffer = Buffer.alloc(1);
/** Memory overhead in bytes per key during sorting. Also an upper bound for its overhead in a reply. */
export const keyOverheadBytes = 200;
const named: Span = new Span();
const present: KeyVersion = new KeyVersion();
