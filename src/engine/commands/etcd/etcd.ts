import { limits } from "../../../base/limits.ts";
import { ProtobufError, ProtobufReader, type ProtobufWriter } from "../../../base/protobuf.ts";
import { viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerRevokedKey } from "../../costs.ts";
import { refuseDuplicates } from "../../etcd/duplicate-keys.ts";
import { compacted, EtcdFault, futureRevision, noLease, tooManyOperations } from "../../etcd/fault.ts";
import { partlyWriting } from "../../etcd/partly-writing.ts";
import { countingOf, isLongRange, writeRange } from "../../etcd/range.ts";
import { ReadOvertaken, sliceBudget } from "../../etcd/range-reader.ts";
import { checkKey, checkTransaction, exceedsOperationLimits } from "../../etcd/request-limits.ts";
import { putsKeys, readDelete, readLease, readPut, readRange, readTransaction } from "../../etcd/requests.ts";
import type { ResponseWriter } from "../../etcd/response.ts";
import { EtcdTransaction } from "../../etcd/transaction.ts";
import { EtcdWrites } from "../../etcd/writes.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { buildOrder } from "../../state/history/key-range.ts";
import type { LeaseId } from "../../state/leases.ts";
import type { State } from "../../state/state.ts";
import { valueLength } from "../../storage/memory/record.ts";
import { liveKeysAmong } from "../shared/leased-keys.ts";
import { replying, replyingInSlices } from "./replying.ts";

/**
 * Executes etcd API requests as clients sent them, in Protocol Buffers. The reply is one bulk string: the
 * store's revision in 6 bytes, then the response without its header. The node that serves the client adds the
 * header.
 */
export const etcdCommands: EngineCommands = {
  "etcd|range": {
    run: replyingInSlices(range),
    since: 5,
    allocates: "none",
    event: "none",
    isLongRequest: isLongRangeRequest,
  },
  "etcd|put": { run: replying(put), since: 5, allocates: "value", event: ["string", "set"] },
  "etcd|deleterange": {
    run: replyingInSlices(deleteRange),
    since: 5,
    allocates: "none",
    event: ["string", "set"],
  },
  "etcd|txn": { run: replyingInSlices(transaction), since: 5, allocates: "value", event: ["string", "set"] },
  "etcd|txndelete": {
    run: replyingInSlices(deletingTransaction),
    since: 5,
    allocates: "none",
    event: ["string", "set"],
  },
  "etcd|compact": { run: replying(compact), since: 5, allocates: "none", event: "none" },
  "etcd|keep": { run: replying(keep), since: 5, allocates: "request", event: "none" },
  "etcd|leasegrant": { run: replying(grantLease), since: 5, allocates: "request", event: "none" },
  "etcd|leasecopy": { run: replying(copyLease), since: 5, allocates: "request", event: "none" },
  "etcd|leaserevoke": { run: replyingInSlices(revokeLease), since: 5, allocates: "none", event: "none" },
  "etcd|leasekeepalive": { run: replying(keepAlive), since: 5, allocates: "request", event: "none" },
  "etcd|leasetimetolive": { run: replyingInSlices(timeToLive), since: 5, allocates: "none", event: "none" },
  "etcd|leases": { run: replyingInSlices(listLeases), since: 5, allocates: "none", event: "none" },
};

function* range(x: Execution, request: ProtobufReader, response: ResponseWriter): Steps {
  const { state } = x;
  const wanted = readRange(request);
  if (wanted.rangeEnd !== undefined) {
    const isCounted = countingOf(state, wanted);
    const isOrdered = (): boolean => state.etcdKeyspace.orderKeys().build(limits.keysOrderedPerSlice);
    while (!isOrdered() || !isCounted()) yield;
  }
  // The read restarts if keys change between its time slices and the history lacks their old versions. Each
  // attempt gets longer slices, so that it finishes even under constant writes.
  for (let scale = 1; ; scale *= 4) {
    response.revision = state.revision;
    const budget = wanted.rangeEnd === undefined ? undefined : sliceBudget(scale);
    try {
      return yield* writeRange(state, wanted, state.revision, response, { isCommitted: x.maySlice, budget });
    } catch (error) {
      if (!(error instanceof ReadOvertaken)) throw error;
      response.restart();
    }
  }
}

function isLongRangeRequest(state: State, { bytes, start, end }: Arguments): boolean {
  try {
    return isLongRange(state, readRange(new ProtobufReader().open(bytes, start[2]!, end[2]!)));
  } catch (error) {
    // The handler will report the error.
    if (error instanceof EtcdFault || error instanceof ProtobufError) return false;
    throw error;
  }
}

function put(x: Execution, request: ProtobufReader, response: ResponseWriter): void {
  const writes = new EtcdWrites(x.state, response);
  const wanted = readPut(request);
  if (writes.meter.isLimited) checkKey(wanted);
  writes.checkPut(wanted);
  writes.executePut(wanted);
  finish(x, writes);
}

function* deleteRange(x: Execution, request: ProtobufReader, response: ResponseWriter): Steps {
  const writes = new EtcdWrites(x.state, response);
  const wanted = readDelete(request);
  if (wanted.rangeEnd !== undefined) yield* buildOrder(x.state.etcdKeyspace);
  writes.checkDelete(wanted);
  yield* finishing(x, writes, writes.execute(writes.delete(wanted)));
}

function transaction(x: Execution, request: ProtobufReader, response: ResponseWriter): Steps {
  const writes = new EtcdWrites(x.state, response);
  const { isLimited } = writes.meter;
  // Members may have different settings, so only the highest limits apply here.
  const { raisedEtcdLimits } = x.state.rules;
  const operationsMax = raisedEtcdLimits ? limits.etcdRaisedOperationsMax : limits.etcdOperationsMax;
  const { bytes, start, end } = x.args;
  if (isLimited && x.args.lengthOf(2) > uncountedBytesMax) {
    if (!raisedEtcdLimits) throw new EtcdFault("invalidArgument", "request is too large");
    if (exceedsOperationLimits(new ProtobufReader().open(bytes, start[2]!, end[2]!), operationsMax))
      throw tooManyOperations();
  }
  const wanted = readTransaction(request, isLimited ? limits.etcdOperationsMax : oldDepthMax, operationsMax);
  if (isLimited) checkTransaction(wanted, operationsMax);
  refuseDuplicates(wanted, writes.meter);
  return finishing(x, writes, new EtcdTransaction(x.state, response, writes, wanted).execute(x.out.muted));
}

/** Executes a transaction that has no puts. Unlike others, it is accepted even when the store is full. */
function deletingTransaction(x: Execution, request: ProtobufReader, response: ResponseWriter): Steps {
  const { bytes, start, end } = x.args;
  if (putsKeys(new ProtobufReader().open(bytes, start[2]!, end[2]!)))
    throw new EtcdFault("invalidArgument", "the txn request has a put");
  return transaction(x, request, response);
}

/** Executes `steps`. Unless they throw, records their CPU cost and whether they changed any key. */
function* finishing(x: Execution, writes: EtcdWrites, steps: Steps): Steps {
  yield* steps;
  finish(x, writes);
}

function finish(x: Execution, { changed, meter }: EtcdWrites): void {
  if (changed) x.changed = true;
  x.work += meter.steps;
}

/** Discards the history before a revision. */
function compact(x: Execution, request: ProtobufReader): void {
  const { history, revision } = x.state;
  const db = x.state.etcdDatabase || x.db;
  let wanted = 0;
  while (request.next()) {
    if (request.field === 1) wanted = request.number();
    else request.skip();
  }
  if (wanted > revision) throw futureRevision();
  if (wanted <= history.oldest(db) || !history.isKept(db)) throw compacted();
  history.forget(db, wanted);
}

/**
 * Starts recording the change history of the selected database. A node sends this before it serves its first
 * watch or its first etcd client.
 */
function keep(x: Execution): void {
  const { history } = x.state;
  if (history.isKept(x.db)) return;
  x.keyspace.orderKeys();
  history.keep(x.db);
  // Advance the revision. Clients start watching from a revision that they have read, so the history's first
  // revision must exist before they read.
  x.changed = true;
}

function grantLease(x: Execution, request: ProtobufReader, response: ProtobufWriter): void {
  let seconds = 0;
  let id: Buffer | undefined;
  while (request.next()) {
    if (request.field === 1) seconds = request.number();
    else if (request.field === 2) id = readLease(request);
    else request.skip();
  }
  const { leases } = x.state;
  if (id === undefined) throw noLease();
  if (seconds > leaseSecondsMax) throw new EtcdFault("outOfRange", "too large lease TTL");
  if (leases.read(id) !== undefined) throw leaseExists();
  checkNewLease(x.state, id);
  const granted = Math.max(seconds, leaseSecondsMin);
  leases.grant(id, granted * 1000);
  writeLease(response, id);
  response.number(3, granted);
}

/**
 * Imports a lease from another store with its remaining TTL. If the lease already exists, its TTL is
 * overwritten.
 */
function copyLease(x: Execution, request: ProtobufReader): void {
  let seconds = 0;
  let left = 0;
  let id: Buffer | undefined;
  while (request.next()) {
    if (request.field === 1) seconds = request.number();
    else if (request.field === 2) id = readLease(request);
    else if (request.field === 3) left = request.number();
    else request.skip();
  }
  if (id === undefined) throw noLease();
  if (Math.max(seconds, left) > leaseSecondsMax) throw new EtcdFault("outOfRange", "too large lease TTL");
  if (x.state.leases.read(id) === undefined) checkNewLease(x.state, id);
  x.state.leases.grant(id, Math.max(seconds, leaseSecondsMin) * 1000, Math.max(left, 0) * 1000);
}

function checkNewLease({ leaseRefusal, leases, rules }: State, id: LeaseId): void {
  // The new lease would revive the keys of an expired one with this ID that are not removed yet.
  if (rules.immediateExpiry && leases.countKeysOf(id) > 0) throw leaseExists();
  if (leaseRefusal !== "") throw new EtcdFault("resourceExhausted", leaseRefusal);
}

function leaseExists(): EtcdFault {
  return new EtcdFault("failedPrecondition", "lease already exists");
}

function* revokeLease(x: Execution, request: ProtobufReader): Steps {
  const id = readId(request);
  const { state } = x;
  const { leases, keyspaces } = state;
  if (id === undefined || leases.read(id) === undefined) throw noLease();
  const { length } = leases.keysOf(id, leasedKeysPerSlice);
  if (length === leasedKeysPerSlice && state.rules.largeEtcdRequests)
    yield* partlyWriting(state, allDatabases, removeLeasedKeys(state, id));
  if (length > 0) x.changed = true;
  leases.revoke(id, keyspaces);
}

/** Removes all keys of a lease in time slices. */
function* removeLeasedKeys({ leases, keyspaces }: State, id: LeaseId): Steps {
  const budget = sliceBudget();
  for (
    let keys = leases.keysOf(id, leasedKeysPerSlice);
    keys.length > 0;
    keys = leases.keysOf(id, leasedKeysPerSlice)
  )
    for (const { db, key } of keys) {
      const keyspace = keyspaces[db]!;
      const handle = keyspace.locate(key, 0, key.length);
      const bytes = key.length + valueLength(keyspace.arena, handle);
      keyspace.remove(handle);
      if (budget.spend(stepsPerRevokedKey + bytes)) yield;
    }
}

/** Resets the TTL of a lease. For an unknown lease the response has a TTL of 0 and no error. */
function keepAlive(x: Execution, request: ProtobufReader, response: ProtobufWriter): void {
  const id = readId(request);
  const { leases } = x.state;
  const times = id === undefined ? undefined : leases.read(id);
  if (id !== undefined) writeLease(response, id);
  if (id === undefined || times === undefined) return;
  leases.grant(id, times.ttlMs);
  response.number(3, times.ttlMs / 1000);
}

function* timeToLive(x: Execution, request: ProtobufReader, response: ResponseWriter): Steps {
  let id: Buffer | undefined;
  let wantsKeys = false;
  while (request.next()) {
    if (request.field === 1) id = readLease(request);
    else if (request.field === 2) wantsKeys = request.boolean();
    else request.skip();
  }
  const { leases } = x.state;
  const times = id === undefined ? undefined : leases.read(id);
  if (id !== undefined) writeLease(response, id);
  if (id === undefined || times === undefined) {
    response.number(3, -1);
    return;
  }
  response.number(3, Math.ceil(x.state.leases.leftMsOf(times.deadline) / 1000));
  response.number(4, times.ttlMs / 1000);
  const { etcdDatabase } = x.state;
  let keys = wantsKeys ? leases.keysOf(id, leasedKeysPerSlice) : [];
  while (keys.length > 0) {
    for (const { db, key } of liveKeysAmong(x.state, keys)) {
      if (etcdDatabase === 0 || db === etcdDatabase) response.bytes(5, key);
      response.checkSize();
    }
    if (keys.length < leasedKeysPerSlice) return;
    yield;
    keys = leases.keysOf(id, leasedKeysPerSlice, keys.at(-1));
  }
}

function* listLeases(x: Execution, _request: ProtobufReader, response: ProtobufWriter): Steps {
  const { leases, context } = x.state;
  for (let next: LeaseId | undefined; ; yield) {
    const ids = leases.all(next, leasedKeysPerSlice + 1);
    next = ids[leasedKeysPerSlice];
    for (const id of ids.slice(0, leasedKeysPerSlice)) {
      if (context.hidesAllExpired && leases.earliest <= x.now && leases.read(id) === undefined) continue;
      const status = response.begin(2);
      const view = viewOf(id);
      response.int64(1, view.getInt32(0), view.getInt32(4));
      response.end(status);
    }
    if (next === undefined) return;
  }
}

function readId(request: ProtobufReader): Buffer | undefined {
  let id: Buffer | undefined;
  while (request.next()) {
    if (request.field === 1) id = readLease(request);
    else request.skip();
  }
  return id;
}

function writeLease(response: ProtobufWriter, id: Buffer): void {
  const view = viewOf(id);
  response.int64(2, view.getInt32(0), view.getInt32(4));
}

/** A transaction up to this size is decoded without counting its operations first. Old log entries reject a larger one. */
const uncountedBytesMax = 4_194_304;
/** Maximum nesting depth of transactions in old log entries, which have no limit on their CPU cost. */
const oldDepthMax = 16;
/**
 * The number of keys of a lease that a request looks up at a time. A lease with fewer keys is handled without
 * yielding.
 */
const leasedKeysPerSlice = 1_000;
const allDatabases = -1;
const leaseSecondsMin = 1;
/** The maximum lease TTL in seconds, as in etcd. */
const leaseSecondsMax = 9_000_000_000;
