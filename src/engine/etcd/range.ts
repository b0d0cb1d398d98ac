import { limits } from "../../base/limits.ts";
import type { ProtobufWriter } from "../../base/protobuf.ts";
import { type Spend, stepsPerKeyValue, uncounted } from "../costs.ts";
import type { Slice } from "../executor/execution.ts";
import type { Budget, Steps } from "../executor/long/budget.ts";
import { isLarge } from "../executor/long/runner.ts";
import { countPartAt, countRecords, forEachRecord, type KeyRange } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { mayHaveHiddenKeys } from "../storage/keys/expired-keys.ts";
import { Span } from "../storage/trees/item.ts";
import { compacted, futureRevision } from "./fault.ts";
import { keyOverheadBytes, writeKeyValue } from "./key-value.ts";
import type { PendingWrites } from "./pending-writes.ts";
import { isInHistory, keyAfter, RangeReader, sliceBudget } from "./range-reader.ts";
import { descending, isFiltered, isWanted, type RangeRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";
import { writeSorted } from "./sorted-range.ts";

/**
 * The keys of a request: one key, or [key, rangeEnd). In etcd, a `rangeEnd` of one zero byte means no upper
 * end.
 */
export function keyRangeOf(key: Buffer, rangeEnd: Buffer | undefined): KeyRange {
  if (rangeEnd === undefined) return { from: key, to: keyAfter(key) };
  return { from: key, to: rangeEnd.equals(zero) ? undefined : rangeEnd };
}

interface RangeOptions {
  /**
   * Whether the read is outside any transaction. Only such a read may use this member's cache of key counts
   * per range (`state.listings`), or return fewer keys than its limit because the response is full.
   */
  readonly isCommitted?: boolean;
  readonly spend?: Spend;
  /** Decides when to yield. */
  readonly budget?: Budget | undefined;
  /** The earlier writes of the transaction, which a read of the current revision must see. */
  readonly pending?: PendingWrites | undefined;
}

/**
 * Writes fields 2 to 4 of etcd's RangeResponse. `revision` is the store's current one, which inside a
 * transaction includes its earlier writes. Throws EtcdFault if the requested revision is compacted or in the
 * future. Throws ReadOvertaken if keys change during the read and the history lacks their old versions.
 */
export function writeRange(
  state: State,
  request: RangeRequest,
  revision: number,
  writer: ResponseWriter,
  options: RangeOptions,
): Steps {
  checkRevision(state, request.revision, revision);
  if (request.rangeEnd !== undefined) return writeKeys(state, request, revision, writer, options);
  // Most requests read a single key, which needs no generator.
  writeSingleKey(state, request, isPastOf(request, revision), writer, options);
  return noSteps;
}

function isPastOf(request: RangeRequest, revision: number): boolean {
  return request.revision !== 0 && request.revision < revision;
}

function* writeKeys(
  state: State,
  request: RangeRequest,
  revision: number,
  writer: ResponseWriter,
  { isCommitted = false, spend = uncounted, budget = sliceBudget(), pending }: RangeOptions,
): Steps {
  const { key, rangeEnd, keysOnly, limit, sortTarget, sortOrder } = request;
  const isPast = isPastOf(request, revision);
  const keyspace = state.etcdKeyspace;
  const range = keyRangeOf(key, rangeEnd);
  const reader =
    isPast || pending === undefined
      ? new RangeReader(state, isPast ? request.revision : 0, spend, budget)
      : pending.reader(spend, budget);
  reader.mayUseHistory = isCommitted && (isPast || !mayHaveHiddenKeys(keyspace));
  const cached =
    isPast && isCommitted ? state.listings.find(request.revision, range.from, range.to) : undefined;
  const count = cached ?? (yield* reader.count(range));
  if (!request.countOnly && count > 0) {
    const isInOrder = sortTarget === 0 && (sortOrder !== descending || !isPast);
    writer.boolean(3, yield* isInOrder ? writeInOrder() : writeSorted(state, request, range, reader, writer));
  }
  writer.number(4, count);

  /** Writes the keys in their order until the limit. Returns whether there are more. */
  function* writeInOrder(): Steps<boolean> {
    const mayEndEarly = isCommitted && limit > 0;
    let written = 0;
    let hasMore = false;
    let last: Buffer | undefined;
    yield* reader.forEach(range, sortOrder === descending, (each, version) => {
      if (!isWanted(request, version)) return true;
      hasMore = written > 0 && written === limit;
      if (hasMore) return false;
      if (!keysOnly) spend(version.value.stepsToFormat());
      const bytes = each.length + (keysOnly ? 0 : version.value.length) + keyOverheadBytes;
      hasMore = written > 0 && mayEndEarly && writer.size + bytes > writer.bytesMax;
      if (hasMore) return false;
      spend(stepsPerKeyValue);
      writeKeyValue(writer, 2, each, version, keysOnly);
      writer.checkSize();
      if (++written === limit) last = each.copy();
      // Stop once all `count` keys are written. The rest of the range may hold very many keys that were
      // created after the requested revision.
      return written < count;
    });
    // Cache the number of remaining keys for the next page, which is read from the history.
    const isCacheable = reader.mayUseHistory && sortOrder !== descending && !isFiltered(request);
    if (hasMore && last !== undefined && isCacheable)
      state.listings.setRemaining(isPast ? request.revision : revision, last, range.to, count - written);
    return hasMore;
  }
}

/**
 * Predicts whether a range needs several time slices, from the number of its keys and the sizes of the first
 * ones.
 */
export function isLongRange(state: State, request: RangeRequest): boolean {
  if (request.rangeEnd === undefined) return false;
  if (state.etcdKeyspace.order?.isComplete !== true) return true;
  if (request.countOnly) return false;
  const keys = countKeysToRead(state, request);
  return isLarge(keys, 0) || keys * sampleValueBytes(state, request) > limits.etcdSpareBytesMax;
}

/**
 * Returns the average size of the first values of a range, where a step of formatting counts as a byte. The ordered
 * index must be complete.
 */
function sampleValueBytes({ etcdKeyspace }: State, { key, rangeEnd }: RangeRequest): number {
  let sampled = 0;
  let bytes = 0;
  forEachRecord(etcdKeyspace, keyRangeOf(key, rangeEnd), false, true, (_, { value }) => {
    bytes += value.storedLength + value.stepsToFormat();
    return ++sampled < sampledKeys;
  });
  return bytes / Math.max(1, sampled);
}

/** Estimates how many keys a range reads, from the current keys. The ordered index must be complete. */
function countKeysToRead({ etcdKeyspace }: State, request: RangeRequest): number {
  const { key, rangeEnd, limit } = request;
  const readsAll = limit === 0 || request.sortTarget !== 0 || isFiltered(request);
  const count = countRecords(etcdKeyspace, keyRangeOf(key, rangeEnd));
  return readsAll ? count : Math.min(count, limit);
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
    if (!isInHistory(state, revision) || revision >= state.revision) return true;
    if (listings.find(revision, range.from, range.to) !== undefined) return true;
    const part = countPartAt(keyspace, history, { from: from!, to: range.to }, revision, countedKeysPerSlice);
    count += part.count;
    from = part.next;
    if (from !== undefined) return false;
    listings.set(revision, range.from, range.to, count);
    return true;
  };
}

/** Throws EtcdFault if a revision is compacted or later than `now`. Revision 0 means the current one. */
export function checkRevision(state: State, revision: number, now: number): void {
  if (revision > now) throw futureRevision();
  if (revision === 0 || revision === now) return;
  if (!isInHistory(state, revision)) throw compacted();
}

/** Writes the reply for a range of a single key. */
function writeSingleKey(
  state: State,
  request: RangeRequest,
  isPast: boolean,
  writer: ProtobufWriter,
  { pending, spend = uncounted }: RangeOptions,
): void {
  const { key } = request;
  const keyspace = state.etcdKeyspace;
  named.set(key, 0, key.length);
  if (isPast)
    state.history.readAt(
      keyspace,
      named,
      request.revision,
      present,
      spend,
      request.countOnly || request.keysOnly,
    );
  else if (pending !== undefined) pending.read(key, present);
  else present.readRecord(keyspace, keyspace.find(key, 0, key.length));
  if (!present.exists) return;
  if (!request.countOnly && isWanted(request, present)) {
    if (!request.keysOnly) spend(present.value.stepsToFormat());
    writeKeyValue(writer, 2, named, present, request.keysOnly);
  }
  writer.number(4, 1);
}

/**
 * Number of keys that `countingOf` checks per time slice (up to 4 ms).
 */
const countedKeysPerSlice = 2_000;
const zero: Buffer = Buffer.alloc(1);
/** The number of keys whose sizes `isLongRange` reads. */
const sampledKeys = 8;
/** A generator that has already finished. */
const noSteps: Steps = (function* (): Steps {})();
const named: Span = new Span();
const present: KeyVersion = new KeyVersion();
