import { limits } from "../../base/limits.ts";
import { stepsPerChange } from "../costs.ts";
import { type Steps, withoutPauses } from "../executor/long/budget.ts";
import { countRecords, forEachKey, forEachRecord, type KeyRange } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { markEtcdKey } from "../storage/memory/record.ts";
import { Span } from "../storage/trees/item.ts";
import { introducedIn } from "../version.ts";
import { AppliedFault, EtcdFault, noLease } from "./fault.ts";
import { writeKeyValue } from "./key-value.ts";
import { partlyWriting } from "./partly-writing.ts";
import { countKeysToRead, keyRangeOf, sampleValueBytes } from "./range.ts";
import type { DeleteRequest, PutRequest, RangeRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";
import { WorkMeter } from "./work-meter.ts";

/**
 * Executes the puts and deletes of one request, which share one revision. Validate all of them before
 * executing any.
 *
 * A small request executes in one step and is rolled back if it fails. A request that deletes or reads much data
 * (`isLarge`) executes in time slices and cannot be rolled back, so none of its writes may fail.
 */
export class EtcdWrites {
  /** Whether the request has changed a key yet. If so, `revision` is the request's new revision. */
  changed = false;
  readonly meter: WorkMeter;
  #isLarge = false;
  /** Number of keys in the ranges that `checkDelete` has validated, counted once for each range. */
  #toDelete = 0;
  /** Bytes of those keys and their values. They are counted only until the request is large. */
  #bytesToDelete = 0;
  /** Why the response of a large request is incomplete. */
  #responseFault: EtcdFault | undefined;
  readonly #state: State;
  readonly #writer: ResponseWriter;

  constructor(state: State, writer: ResponseWriter) {
    this.#state = state;
    this.#writer = writer;
    this.meter = WorkMeter.of(state);
  }

  /** The store's revision as a reader inside the request sees it. */
  get revision(): number {
    return this.#state.revision + (this.changed ? 1 : 0);
  }

  /** Whether the request needs several time slices. */
  get isLarge(): boolean {
    return this.#isLarge;
  }

  /** Whether the response is still needed. It is not once `responseFailed` was called. */
  get isResponding(): boolean {
    return this.#responseFault === undefined;
  }

  /**
   * Executes the validated writes of a request, which `steps` performs. All of them take effect or none.
   * Other clients never see a part of them: see `State.partlyWritten`.
   */
  *execute(steps: Steps<unknown>): Steps {
    const state = this.#state;
    if (!this.isLarge) {
      state.atomically(() => withoutPauses(steps));
      return;
    }
    yield* partlyWriting(state, 1 << state.etcdDatabase, steps);
    if (this.#responseFault !== undefined) throw new AppliedFault(this.#responseFault);
  }

  /**
   * Handles an error in building the response. A small request fails with it. A large one completes its
   * writes and then reports it, as etcd does with a response that is too large to send.
   */
  responseFailed(error: unknown): void {
    if (!(this.isLarge && error instanceof EtcdFault)) throw error;
    this.#responseFault ??= error;
  }

  /**
   * Throws EtcdFault if a put is invalid. If both the lease and the key are missing, etcd reports the lease,
   * except in a transaction.
   */
  checkPut({ key, lease, ignoresValue, ignoresLease }: PutRequest, isInTransaction: boolean = false): void {
    const { leases } = this.#state;
    const keyspace = this.#state.etcdKeyspace;
    const lacksLease = lease !== undefined && leases.read(lease) === undefined;
    if (lacksLease && !isInTransaction) throw noLease();
    before.readRecord(keyspace, keyspace.find(key, 0, key.length));
    if ((ignoresValue || ignoresLease) && !before.exists)
      throw new EtcdFault("invalidArgument", "key not found");
    if (lacksLease) throw noLease();
    if (before.exists && before.kind !== 0)
      throw new EtcdFault(
        "failedPrecondition",
        "the key holds a collection of Redis, which a put does not replace: delete it first",
      );
  }

  /** Sets a key and writes the fields of PutResponse. Returns the total bytes of the key and its value. */
  put({ key, value, lease, wantsPrevious, ignoresValue, ignoresLease }: PutRequest): number {
    if (key.length > limits.keyBytesMax) {
      // Only log entries from before the key length check get here. Such a put consumed a revision and wrote
      // an unreadable record, so replaying it must still consume the revision.
      this.changed = true;
      return key.length;
    }
    const keyspace = this.#state.etcdKeyspace;
    const { leases } = this.#state;
    const handle = keyspace.find(key, 0, key.length);
    before.readRecord(keyspace, handle);
    this.#spendOnChange(key, ignoresValue ? before.value.length : value.length);
    named.set(key, 0, key.length);
    if (wantsPrevious && before.exists && this.isResponding) writeKeyValue(this.#writer, 2, named, before);
    const owner = ignoresLease ? before.lease : lease;
    const bytes = ignoresValue ? before.value.copy() : value;
    const record = keyspace.put(key, 0, key.length, bytes, 0, bytes.length, 0);
    if (this.#state.version >= introducedIn.containment) markEtcdKey(keyspace.arena, record);
    if (owner !== undefined) leases.attach(keyspace.db, named, owner);
    this.changed = true;
    return key.length + bytes.length;
  }

  /**
   * Measures a delete. Under engine versions before 8, throws EtcdFault if the request deletes too many
   * keys.
   */
  checkDelete({ key, rangeEnd }: DeleteRequest): void {
    if (rangeEnd === undefined || this.isLarge) return;
    const keyspace = this.#state.etcdKeyspace;
    const range = keyRangeOf(key, rangeEnd);
    const count = countRecords(keyspace, range);
    this.#toDelete += count;
    if (this.#state.version < introducedIn.largeEtcdRequests) {
      if (this.#toDelete > oldDeletedMax) throw tooManyDeletes(count);
      return;
    }
    if (this.#toDelete <= limits.elementsAtOnce)
      forEachRecord(keyspace, range, false, true, (each, { value }) => {
        this.#bytesToDelete += each.length + value.length;
        return true;
      });
    this.#isLarge = this.#toDelete > limits.elementsAtOnce || this.#bytesToDelete > deletedBytesAtOnce;
  }

  /**
   * Measures the ranges of a transaction. If they are likely to exceed the work limit, the request stays small,
   * so that it can be rolled back.
   */
  checkRanges(ranges: readonly RangeRequest[]): void {
    if (ranges.length === 0 || this.#state.version < introducedIn.largeEtcdRequests) return;
    let [keys, steps, largestCount, valueBytes] = [0, 0, 0, 0];
    for (const request of ranges) {
      const count = countKeysToRead(this.#state, request);
      // The values of the largest range so far stand for those of smaller ones.
      if (count > largestCount) [largestCount, valueBytes] = [count, sampleValueBytes(this.#state, request)];
      const isSorted = request.sortTarget !== 0;
      keys += count;
      steps += count * (isSorted ? stepsPerSortedKey + 1.5 * valueBytes : stepsPerListedKey + valueBytes / 2);
    }
    this.#isLarge ||= keys > limits.elementsAtOnce && this.meter.allows(steps);
  }

  /** Deletes keys, and writes the fields of DeleteRangeResponse. Returns the number of keys. */
  *delete({ key, rangeEnd, wantsPrevious }: DeleteRequest): Steps<number> {
    const range = rangeEnd === undefined ? undefined : keyRangeOf(key, rangeEnd);
    if (range !== undefined && this.isLarge) return yield* this.#deleteInSlices(range, wantsPrevious);
    const keyspace = this.#state.etcdKeyspace;
    const keys: Buffer[] = [];
    if (range !== undefined)
      forEachKey(keyspace, range, false, (each) => keys.push(each.copy()) > 0, this.meter.spend);
    else if (keyspace.find(key, 0, key.length) !== 0) keys.push(key);
    this.#writer.number(2, keys.length);
    for (const each of keys) this.#remove(each, keyspace.find(each, 0, each.length), wantsPrevious);
    return keys.length;
  }

  /** Also removes the expired keys in the range, so that overlapping ranges do not visit them again. */
  *#deleteInSlices(range: KeyRange, wantsPrevious: boolean): Steps<number> {
    const keyspace = this.#state.etcdKeyspace;
    let deleted = 0;
    for (let isLast = false; !isLast; ) {
      const keys: Buffer[] = [];
      forEachRecord(keyspace, range, false, true, (each) => keys.push(each.copy()) < keysPerLookup);
      isLast = keys.length < keysPerLookup;
      for (const key of keys) {
        const handle = keyspace.locate(key, 0, key.length);
        const isLive = keyspace.isLive(handle);
        const valueBytes = this.#remove(key, handle, wantsPrevious && isLive);
        if (isLive) deleted++;
        if (this.meter.budget.spend(stepsOfChange(key) + valueBytes)) yield;
      }
    }
    this.#writer.number(2, deleted);
    return deleted;
  }

  /** Removes a key. Returns the size of its value. */
  #remove(key: Buffer, handle: number, wantsPrevious: boolean): number {
    const keyspace = this.#state.etcdKeyspace;
    before.readRecord(keyspace, handle);
    this.#spendOnChange(key, 0);
    if (wantsPrevious && this.isResponding) {
      writeKeyValue(this.#writer, 3, named.set(key, 0, key.length), before);
      try {
        this.#writer.checkSize();
      } catch (error) {
        this.responseFailed(error);
      }
    }
    const valueBytes = before.value.length;
    keyspace.remove(handle);
    this.changed = true;
    return valueBytes;
  }

  /**
   * Charges the work of changing the key that was read into `before`: updating the hash index, the ordered
   * index, and the history with its copy of the old value. The writes of a large request are exempt: it
   * changes each key at most once, and does not block the member.
   */
  #spendOnChange(key: Buffer, valueBytes: number): void {
    if (this.isLarge) return;
    const oldBytes = before.exists ? Math.min(before.value.length, limits.historyValueBytesMax) : 0;
    this.meter.spend(stepsOfChange(key) + valueBytes + (oldBytes >>> 1));
  }
}

function stepsOfChange(key: Buffer): number {
  return 4 * (stepsPerChange + key.length);
}

function tooManyDeletes(count: number): EtcdFault {
  return new EtcdFault(
    "resourceExhausted",
    `the range has ${count} keys, and one request deletes ${oldDeletedMax} at most until all members are upgraded: delete it in parts`,
  );
}

/** Maximum number of keys that one request may delete under engine versions before 8. */
const oldDeletedMax = 100_000;
/** Maximum bytes that a request deletes in one step. Copying them to the history takes about 20 ms. */
const deletedBytesAtOnce = 16_777_216;
/** The number of keys that a large delete takes from the ordered index at a time. */
const keysPerLookup = 256;
/** Estimates of the steps to return a key apart from the bytes of its value, without and with sorting. */
const stepsPerListedKey = 1_500;
const stepsPerSortedKey = 4_500;
const named: Span = new Span();
const before: KeyVersion = new KeyVersion();
