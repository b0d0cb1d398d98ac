import { limits } from "../../base/limits.ts";
import { stepsPerChange, uncounted } from "../costs.ts";
import { type Steps, withoutPauses } from "../executor/long/budget.ts";
import { countRecords, forEachKey, type KeyRange } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { markEtcdKey, valueLength } from "../storage/memory/record.ts";
import { isChunked, kinds } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import { EtcdFault, noLease } from "./fault.ts";
import { writeKeyValue } from "./key-value.ts";
import { partlyWriting } from "./partly-writing.ts";
import { PendingWrites } from "./pending-writes.ts";
import { keyRangeOf } from "./range.ts";
import { keyAfter, stepsPerKeyRead } from "./range-reader.ts";
import type { DeleteRequest, PutRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";
import { WorkMeter } from "./work-meter.ts";

/**
 * Executes the puts and deletes of one request, which share one revision. `put` and `delete` only write the
 * response and add to `pending`. The writes are applied once the whole response is built, and that cannot fail.
 * A request that fails has therefore changed nothing, however many time slices it took.
 */
export class EtcdWrites {
  /** Whether the request changes a key. If so, `revision` is the request's new revision. */
  changed = false;
  readonly meter: WorkMeter;
  readonly pending: PendingWrites;
  /** Number of keys in the ranges that `checkDelete` has validated, counted once for each range. */
  #toDelete = 0;
  /** The number of keys that applying the writes examines: those it changes, and expired ones in deleted ranges. */
  #scannedKeys = 0;
  /** The bytes of the keys that the request changes, and of their previous values. */
  #changedBytes = 0;
  readonly #state: State;
  readonly #writer: ResponseWriter;

  constructor(state: State, writer: ResponseWriter) {
    this.#state = state;
    this.#writer = writer;
    this.meter = WorkMeter.of(state);
    this.pending = new PendingWrites(state);
  }

  /** The store's revision as a reader inside the request sees it. */
  get revision(): number {
    return this.#state.revision + (this.changed ? 1 : 0);
  }

  /**
   * Executes the validated operations of a request, which `operations` performs, and applies their writes. Other
   * clients never see a part of them: see `State.partlyWritten`.
   */
  *execute(operations: Steps<unknown>): Steps {
    const state = this.#state;
    if (this.#appliesImmediately) {
      state.atomically(() => withoutPauses(operations));
      return;
    }
    yield* operations;
    if (this.#scannedKeys > limits.elementsAtOnce || this.#changedBytes > limits.etcdChangedBytesAtOnce)
      yield* partlyWriting(state, 1 << state.etcdDatabase, this.#apply());
    else withoutPauses(this.#apply());
  }

  /** Executes a PutRequest that is not part of a transaction. */
  executePut(request: PutRequest): void {
    this.changed = true;
    if (request.wantsPrevious) this.#answerPut(request);
    this.#applyPut(request);
  }

  /**
   * Engine versions before 8 apply each write immediately, and roll back if the request fails. Under those
   * versions a write can compact the history, which makes a later range of the same request fail.
   */
  get #appliesImmediately(): boolean {
    return !this.#state.rules.largeEtcdRequests;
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
    if (before.exists && before.kind !== kinds.string) {
      const held = before.hasText ? `a value of the type ${before.typeName}` : "a collection of Redis";
      throw new EtcdFault(
        "failedPrecondition",
        `the key holds ${held}, which a put does not replace: ${before.hasText ? "change it with a Redis client, or " : ""}delete it first`,
      );
    }
  }

  /** Under engine versions before 8, throws EtcdFault if the request deletes too many keys. */
  checkDelete({ key, rangeEnd }: DeleteRequest): void {
    if (rangeEnd === undefined || this.#state.rules.largeEtcdRequests) return;
    const count = countRecords(this.#state.etcdKeyspace, keyRangeOf(key, rangeEnd));
    this.#toDelete += count;
    if (this.#toDelete > oldDeletedMax) throw tooManyDeletes(count);
  }

  /** Adds a put, and writes the fields of PutResponse. Returns the total bytes of the key and its value. */
  put(request: PutRequest): number {
    const bytes = this.#answerPut(request);
    if (this.#appliesImmediately) this.#applyPut(request);
    else this.pending.writes.push({ kind: "put", request });
    return bytes;
  }

  /** Adds a delete, and writes the fields of DeleteRangeResponse. Returns the number of keys. */
  *delete({ key, rangeEnd, wantsPrevious }: DeleteRequest): Steps<number> {
    const { pending } = this;
    const writer = this.#writer;
    let deleted = 0;
    const answer = (each: Span, version: KeyVersion): boolean => {
      deleted++;
      this.#countChange(each, version);
      if (!wantsPrevious) return true;
      writeKeyValue(writer, 3, each, version);
      writer.checkSize();
      return true;
    };
    if (rangeEnd === undefined) {
      pending.read(key, before);
      if (before.exists) {
        answer(named.set(key, 0, key.length), before);
        pending.writes.push({ kind: "delete", key });
      }
    } else {
      const range = keyRangeOf(key, rangeEnd);
      // The work limit does not apply, because a request deletes each key at most once.
      const reader = pending.reader(uncounted, this.meter.budget);
      yield* reader.forEach(range, false, answer);
      this.#scannedKeys += reader.skippedKeys;
      pending.deleteRange(range);
    }
    writer.number(2, deleted);
    writer.checkSize();
    if (this.#appliesImmediately) withoutPauses(this.#apply());
    return deleted;
  }

  #answerPut({ key, value, wantsPrevious, ignoresValue }: PutRequest): number {
    const keyspace = this.#state.etcdKeyspace;
    before.readRecord(keyspace, keyspace.peek(key, 0, key.length));
    this.#countChange(named.set(key, 0, key.length), before);
    if (wantsPrevious && before.exists) writeKeyValue(this.#writer, 2, named, before);
    return key.length + (ignoresValue ? before.value : value).length;
  }

  #countChange(key: Span, previous: KeyVersion): void {
    this.changed = true;
    this.#scannedKeys++;
    this.#changedBytes += key.length + (previous.exists ? previous.value.storedLength : 0);
  }

  /** Applies the pending writes. */
  *#apply(): Steps {
    for (const write of this.pending.take()) {
      if (write.kind === "deleteRange") yield* this.#applyDeleteRange(write.range);
      else {
        const steps = write.kind === "put" ? this.#applyPut(write.request) : this.#applyDelete(write.key);
        if (this.meter.budget.spend(steps)) yield;
      }
    }
  }

  /** Sets a key. Returns the steps that it took. */
  #applyPut({ key, value, lease, ignoresValue, ignoresLease }: PutRequest): number {
    // Only log entries from before the key length check have such a key. Such a put consumed a revision and wrote
    // an unreadable record, so replaying it must still consume the revision.
    if (key.length > limits.keyBytesMax) return 0;
    const keyspace = this.#state.etcdKeyspace;
    const handle = keyspace.find(key, 0, key.length);
    before.readRecord(keyspace, handle);
    const previousBytes = before.exists ? before.value.length : 0;
    const owner = ignoresLease ? before.lease : lease;
    // A contiguous copy of a sparse string could need thousands of times its memory.
    if (ignoresValue && isChunked(keyspace.arena, handle)) keyspace.putSameValue(handle);
    else {
      const bytes = ignoresValue ? before.value.copy() : value;
      const record = keyspace.put(key, 0, key.length, bytes, 0, bytes.length, 0);
      if (this.#state.rules.markedEtcdKeys) markEtcdKey(keyspace.arena, record);
    }
    if (owner !== undefined) this.#state.leases.attach(keyspace.db, named.set(key, 0, key.length), owner);
    return stepsOfChange(key) + previousBytes + (ignoresValue ? previousBytes : value.length);
  }

  *#applyDeleteRange({ from, to }: KeyRange): Steps {
    const { budget } = this.meter;
    for (let rest = from; ;) {
      const keys: Buffer[] = [];
      let examined = 0;
      const examine = (each: Span): boolean => {
        if (++examined < keysPerLookup) return true;
        rest = keyAfter(each.copy());
        return false;
      };
      const collect = (each: Span): boolean => keys.push(each.copy()) > 0 && examine(each);
      forEachKey(this.#state.etcdKeyspace, { from: rest, to }, false, collect, uncounted, examine);
      for (const key of keys) if (budget.spend(this.#applyDelete(key))) yield;
      if (budget.spend((examined - keys.length) * stepsPerKeyRead)) yield;
      if (examined < keysPerLookup) return;
    }
  }

  /** Removes a key that exists. Returns the steps that it took. */
  #applyDelete(key: Buffer): number {
    const keyspace = this.#state.etcdKeyspace;
    const handle = keyspace.locate(key, 0, key.length);
    const steps = stepsOfChange(key) + valueLength(keyspace.arena, handle);
    keyspace.remove(handle);
    return steps;
  }
}

/** The steps to update the hash index, the ordered index and the history, apart from copying values. */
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
/** The number of keys that a delete takes from the ordered index at a time. */
const keysPerLookup = 256;
const named: Span = new Span();
const before: KeyVersion = new KeyVersion();
