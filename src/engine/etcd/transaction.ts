import type { ProtobufWriter } from "../../base/protobuf.ts";
import { Span } from "../collections/item.ts";
import type { Engine } from "../engine.ts";
import { markEtcdKey } from "../memory/record.ts";
import { countRecords, forEachKey } from "../tables/key-range.ts";
import { KeyVersion } from "../tables/key-version.ts";
import { broughtBy } from "../version.ts";
import { stepsPerChange } from "../work.ts";
import { holds } from "./compare.ts";
import { EtcdFault, noLease } from "./fault.ts";
import { writeKeyValue } from "./key-value.ts";
import { answerRange, checkLength, checkRevision, etcdDatabase, keyRangeOf } from "./range.ts";
import type { DeleteRequest, Operation, PutRequest, TransactionRequest } from "./requests.ts";

/**
 * Carries out the writes of one request: a put, a delete, or a transaction with what it decides to do. All of them take the same
 * revision. `check` goes first, since a request changes either all that it asks for or nothing.
 */
export class EtcdWrites {
  /** Whether a key has changed so far: then the store's revision is the one that this request takes. */
  changed = false;
  /** Steps of work (../work.ts). */
  work = 0;
  /** Keys in the ranges that are to be deleted. */
  #toDelete = 0;
  readonly #engine: Engine;
  readonly #writer: ProtobufWriter;

  constructor(engine: Engine, writer: ProtobufWriter) {
    this.#engine = engine;
    this.#writer = writer;
  }

  /** The store's revision as a reader inside the request sees it. */
  get revision(): number {
    return this.#engine.revision + (this.changed ? 1 : 0);
  }

  /** Throws EtcdFault if a put cannot be done. Of two reasons, etcd names the lease first, but not in a transaction. */
  checkPut({ key, lease, ignoresValue, ignoresLease }: PutRequest, isInTransaction: boolean = false): void {
    const { leases } = this.#engine;
    const keyspace = this.#engine.keyspaces[etcdDatabase]!;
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

  /** Sets a key, and writes fields of PutResponse. */
  put({ key, value, lease, wantsPrevious, ignoresValue, ignoresLease }: PutRequest): void {
    const keyspace = this.#engine.keyspaces[etcdDatabase]!;
    const { leases } = this.#engine;
    const handle = keyspace.find(key, 0, key.length);
    before.readRecord(keyspace, handle);
    named.set(key, 0, key.length);
    if (wantsPrevious && before.exists) writeKeyValue(this.#writer, 2, named, before);
    const owner = ignoresLease ? before.lease : lease;
    const bytes = ignoresValue ? before.value.copy() : value;
    const record = keyspace.put(key, 0, key.length, bytes, 0, bytes.length, 0);
    if (this.#engine.version >= broughtBy.containment) markEtcdKey(keyspace.arena, record);
    if (owner !== undefined) leases.attach(etcdDatabase, named, owner);
    this.changed = true;
    this.work += stepsPerChange + bytes.length;
  }

  /** Throws EtcdFault if the ranges of a request have more keys than it may delete. */
  checkDelete({ key, rangeEnd }: DeleteRequest): void {
    if (rangeEnd === undefined) return;
    const count = countRecords(this.#engine.keyspaces[etcdDatabase]!, keyRangeOf(key, rangeEnd));
    this.#toDelete += count;
    if (this.#toDelete > deletedMax)
      throw new EtcdFault(
        "resourceExhausted",
        `the range has ${count} keys, and one request deletes ${deletedMax} at most: delete it in parts`,
      );
  }

  /** Deletes keys, and writes fields of DeleteRangeResponse. */
  delete({ key, rangeEnd, wantsPrevious }: DeleteRequest): void {
    const keyspace = this.#engine.keyspaces[etcdDatabase]!;
    const keys: Buffer[] = [];
    if (rangeEnd === undefined) {
      if (keyspace.find(key, 0, key.length) !== 0) keys.push(key);
    } else
      forEachKey(keyspace, keyRangeOf(key, rangeEnd), false, (each) => {
        keys.push(each.copy());
        return true;
      });
    this.#writer.number(2, keys.length);
    for (const each of keys) {
      const handle = keyspace.find(each, 0, each.length);
      if (wantsPrevious) {
        before.readRecord(keyspace, handle);
        writeKeyValue(this.#writer, 3, named.set(each, 0, each.length), before);
        checkLength(this.#writer);
      }
      keyspace.remove(handle);
    }
    if (keys.length > 0) this.changed = true;
    this.work += keys.length * stepsPerChange;
  }

  /** Carries out a transaction, and writes fields of TxnResponse. */
  transaction(request: TransactionRequest): void {
    const branches = new Map<TransactionRequest, boolean>();
    this.#decide(request, branches);
    // Puts are checked before ranges, as in etcd, so that a client gets the same error.
    for (const taken of branches.keys())
      for (const operation of operationsOf(taken, branches))
        if (operation.kind === "range")
          checkRevision(this.#engine, operation.request.revision, this.#engine.revision);
    this.#do(request, branches);
  }

  /** Decides each transaction, also those within, and checks what it is to do. */
  #decide(request: TransactionRequest, branches: Map<TransactionRequest, boolean>): void {
    branches.set(
      request,
      request.compares.every((compare) => holds(this.#engine, compare)),
    );
    for (const operation of operationsOf(request, branches)) {
      if (operation.kind === "put") this.checkPut(operation.request, true);
      else if (operation.kind === "delete") this.checkDelete(operation.request);
      else if (operation.kind === "transaction") this.#decide(operation.request, branches);
    }
  }

  #do(request: TransactionRequest, branches: Map<TransactionRequest, boolean>): void {
    const writer = this.#writer;
    writer.boolean(2, branches.get(request)!);
    for (const operation of operationsOf(request, branches)) {
      const response = writer.begin(3);
      const inner = writer.begin(fieldOf[operation.kind]);
      this.#doOne(operation, branches);
      checkLength(writer);
      const header = writer.begin(1);
      // etcd leaves the revision out of the header of a transaction in a transaction.
      if (operation.kind !== "transaction") writer.number(3, this.revision);
      writer.end(header);
      writer.end(inner);
      writer.end(response);
    }
  }

  #doOne(operation: Operation, branches: Map<TransactionRequest, boolean>): void {
    if (operation.kind === "put") this.put(operation.request);
    else if (operation.kind === "delete") this.delete(operation.request);
    else if (operation.kind === "range")
      answerRange(this.#engine, operation.request, this.revision, this.#writer);
    else this.#do(operation.request, branches);
  }
}

/** What a transaction does, once it is decided. */
function operationsOf(
  request: TransactionRequest,
  branches: ReadonlyMap<TransactionRequest, boolean>,
): readonly Operation[] {
  return branches.get(request) ? request.success : request.failure;
}

/** The fields of RequestOp and ResponseOp. */
const fieldOf = { range: 1, put: 2, delete: 3, transaction: 4 } as const;
/** Keys that one request may delete: some 0.2 s, half of the shortest time after which followers elect another leader. */
const deletedMax = 100_000;
const named: Span = new Span();
const before: KeyVersion = new KeyVersion();
