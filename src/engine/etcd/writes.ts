import { limits } from "../../base/limits.ts";
import type { ProtobufWriter } from "../../base/protobuf.ts";
import { stepsPerChange } from "../costs.ts";
import { countRecords, forEachKey } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { markEtcdKey } from "../storage/memory/record.ts";
import { Span } from "../storage/trees/item.ts";
import { introducedIn } from "../version.ts";
import { EtcdFault, noLease } from "./fault.ts";
import { writeKeyValue } from "./key-value.ts";
import { checkLength, keyRangeOf } from "./range.ts";
import type { DeleteRequest, PutRequest } from "./requests.ts";
import { WorkMeter } from "./work-meter.ts";

/**
 * Executes the puts and deletes of one request, which share one revision. Validate all of them before
 * executing any.
 */
export class EtcdWrites {
  /** Whether the request has changed a key yet. If so, `revision` is the request's new revision. */
  changed = false;
  readonly meter: WorkMeter;
  /** Number of keys in the ranges that `checkDelete` has validated. */
  #toDelete = 0;
  /** Number of keys that range deletes have removed so far. */
  #deleted = 0;
  readonly #state: State;
  readonly #writer: ProtobufWriter;

  constructor(state: State, writer: ProtobufWriter) {
    this.#state = state;
    this.#writer = writer;
    this.meter = WorkMeter.of(state);
  }

  /** The store's revision as a reader inside the request sees it. */
  get revision(): number {
    return this.#state.revision + (this.changed ? 1 : 0);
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
    if (wantsPrevious && before.exists) writeKeyValue(this.#writer, 2, named, before);
    const owner = ignoresLease ? before.lease : lease;
    const bytes = ignoresValue ? before.value.copy() : value;
    const record = keyspace.put(key, 0, key.length, bytes, 0, bytes.length, 0);
    if (this.#state.version >= introducedIn.containment) markEtcdKey(keyspace.arena, record);
    if (owner !== undefined) leases.attach(keyspace.db, named, owner);
    this.changed = true;
    return key.length + bytes.length;
  }

  /** Throws EtcdFault if a range has more keys than a request may delete. */
  checkDelete({ key, rangeEnd }: DeleteRequest): void {
    if (rangeEnd === undefined) return;
    const count = countRecords(this.#state.etcdKeyspace, keyRangeOf(key, rangeEnd));
    // With the work limit, `delete` enforces the total. Older log entries are limited by the sum over all
    // ranges, which counts a key once for each range that contains it.
    this.#toDelete = this.meter.isLimited ? count : this.#toDelete + count;
    if (this.#toDelete > deletedMax) throw tooManyDeletes(count);
  }

  /** Deletes keys, and writes fields of DeleteRangeResponse. Returns the number of keys. May throw after deleting some. */
  delete({ key, rangeEnd, wantsPrevious }: DeleteRequest): number {
    const keyspace = this.#state.etcdKeyspace;
    const { spend, isLimited } = this.meter;
    const keys: Buffer[] = [];
    if (rangeEnd === undefined) {
      if (keyspace.find(key, 0, key.length) !== 0) keys.push(key);
    } else {
      forEachKey(keyspace, keyRangeOf(key, rangeEnd), false, (each) => keys.push(each.copy()) > 0, spend);
      this.#deleted += keys.length;
      if (isLimited && this.#deleted > deletedMax) throw tooManyDeletes(this.#deleted);
    }
    this.#writer.number(2, keys.length);
    for (const each of keys) {
      const handle = keyspace.find(each, 0, each.length);
      before.readRecord(keyspace, handle);
      this.#spendOnChange(each, 0);
      if (wantsPrevious) {
        writeKeyValue(this.#writer, 3, named.set(each, 0, each.length), before);
        checkLength(this.#writer);
      }
      keyspace.remove(handle);
    }
    if (keys.length > 0) this.changed = true;
    return keys.length;
  }

  /**
   * Charges the work of changing the key that was read into `before`: updating the hash index, the ordered
   * index, and the history with its copy of the old value.
   */
  #spendOnChange(key: Buffer, valueBytes: number): void {
    const oldBytes = before.exists ? Math.min(before.value.length, limits.historyValueBytesMax) : 0;
    this.meter.spend(4 * (stepsPerChange + key.length) + valueBytes + (oldBytes >>> 1));
  }
}

function tooManyDeletes(count: number): EtcdFault {
  return new EtcdFault(
    "resourceExhausted",
    `the range has ${count} keys, and one request deletes ${deletedMax} at most: delete it in parts`,
  );
}

/** Maximum number of keys that one request may delete. That blocks every member for about 0.2 s. */
const deletedMax = 100_000;
const named: Span = new Span();
const before: KeyVersion = new KeyVersion();
