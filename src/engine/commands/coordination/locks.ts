import { limits } from "../../../base/limits.ts";
import { viewOf } from "../../../base/words.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import type { LeaseId } from "../../state/leases.ts";
import { createdOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { readInteger } from "../shared/arguments.ts";
import { rejectSyntax } from "../shared/errors.ts";
import { listQueueEntries, type QueueEntry, queueIsFull, queueKeyOf, readQueue } from "./lock-queue.ts";

/**
 * The LOCK commands. Each lease that holds or waits for a lock has a key in the lock's queue, and the oldest
 * key is the holder. The server implements the blocking LOCK ACQUIRE with LOCK JOIN and LOCK LEAVE.
 */
export const lockCommands: EngineCommands = {
  "lock|try": { run: withClaim(tryLock), since: 7, allocates: "request", event: ["string", "set"] },
  "lock|join": { run: withClaim(join), since: 7, allocates: "request", event: ["string", "set"] },
  "lock|leave": { run: withClaim(leave), since: 7, allocates: "none", event: ["generic", "del"] },
  "lock|release": { run: withClaim(release), since: 7, allocates: "none", event: ["generic", "del"] },
  "lock|holder": { run: holder, since: 7, allocates: "none", event: "none" },
  "lock|list": { run: list, since: 8, allocates: "none", event: "none" },
};

/** The state of the lease and the lock given in a command's arguments. */
interface Claim {
  readonly id: LeaseId;
  readonly isAlive: boolean;
  readonly key: Buffer;
  readonly queue: readonly QueueEntry[];
  /** Position of the lease in the queue: 0 if it holds the lock, -1 if it is not queued. */
  readonly position: number;
}

/**
 * LOCK TRY name lease: acquires the lock without waiting. Replies with the fencing token, even if the lease
 * already held the lock, or with null if another lease holds it.
 */
function tryLock(x: Execution, claim: Claim): void {
  if (!claim.isAlive) x.out.error(noLease);
  else if (claim.queue.length === 0 || claim.position === 0) join(x, claim);
  else x.out.null();
}

/**
 * LOCK JOIN name lease: adds the lease to the queue unless it is already queued. Replies with the fencing
 * token if the lease holds the lock. Otherwise replies with what the waiter must watch: the current revision,
 * the lease's own key, and the key of its predecessor.
 */
function join(x: Execution, claim: Claim): void {
  const { out } = x;
  const { queue, position, key } = claim;
  const token = claim.isAlive ? (queue[position]?.token ?? enqueue(x, claim)) : noLease;
  const predecessor = queue[(position < 0 ? queue.length : position) - 1];
  if (typeof token === "string") out.error(token);
  else if (predecessor === undefined) out.integer(token);
  else {
    out.array(3);
    out.integer(x.state.revision);
    out.bulk(key, 0, key.length);
    out.bulk(predecessor.key, 0, predecessor.key.length);
  }
}

/**
 * LOCK LEAVE name lease: stops waiting and replies with null. A lease that has acquired the lock meanwhile
 * keeps it and gets its fencing token, because another cluster member may already have reported success to
 * the client.
 */
function leave(x: Execution, claim: Claim): void {
  if (claim.position === 0 && claim.isAlive) x.out.integer(claim.queue[0]!.token);
  else {
    dequeue(x, claim);
    x.out.null();
  }
}

/** LOCK RELEASE name lease: removes the lease from the queue. Replies with 1 if it held the lock. */
function release(x: Execution, claim: Claim): void {
  dequeue(x, claim);
  x.out.integer(claim.position === 0 ? 1 : 0);
}

/**
 * LOCK HOLDER name: replies with the holder's lease, fencing token and key and the number of waiters, or with
 * null if the lock is free.
 */
function holder(x: Execution): void {
  const { out } = x;
  const name = readName(x);
  const queue = name && readQueue(x, name);
  if (queue === undefined) return;
  const [first] = queue;
  if (first === undefined) {
    out.null();
    return;
  }
  out.map(4);
  out.bulkText("lease");
  out.bigInteger(first.lease);
  out.bulkText("token");
  out.integer(first.token);
  out.bulkText("key");
  out.bulk(first.key, 0, first.key.length);
  out.bulkText("waiting");
  out.integer(queue.length - 1);
}

/**
 * LOCK LIST [cursor]: replies with the cursor of the next page, or null after the last one, and with a page of
 * the holders and waiters of all locks.
 */
function list(x: Execution): void {
  const { args, out } = x;
  if (args.count > 3 || (args.count === 3 && args.lengthOf(2) > limits.keyBytesMax + 1)) {
    rejectSyntax(x);
    return;
  }
  const { entries, next } = listQueueEntries(x, args.count === 3 ? args.copyOf(2) : Buffer.alloc(0));
  out.array(2);
  if (next === undefined) out.null();
  else out.bulk(next, 0, next.length);
  out.array(entries.length);
  for (const { db, name, lease, token } of entries) {
    out.map(4);
    out.bulkText("db");
    out.integer(db);
    out.bulkText("name");
    out.bulk(name, 0, name.length);
    out.bulkText("lease");
    out.bigInteger(lease);
    out.bulkText("token");
    out.integer(token);
  }
}

/** Adds the lease to the queue. Returns its token, or an error message. */
function enqueue(x: Execution, { id, key, queue }: Claim): number | string {
  const { keyspace } = x;
  if (queue.length === limits.lockQueueLengthMax) return queueIsFull;
  if (keyspace.find(key, 0, key.length) !== 0)
    return "ERR the key for this lease below the lock's name holds other data: choose a name below which no keys lie";
  x.changed = true;
  const token = createdOf(keyspace.arena, keyspace.put(key, 0, key.length, key, 0, 0, 0));
  x.state.leases.attach(x.db, new Span().set(key, 0, key.length), id);
  return token;
}

function dequeue(x: Execution, { key, position }: Claim): void {
  if (position < 0) return;
  x.changed = true;
  x.keyspace.remove(x.keyspace.find(key, 0, key.length));
}

function withClaim(run: (x: Execution, claim: Claim) => void): Handler {
  return (x) => {
    const name = readName(x);
    const number = name && readInteger(x, 3);
    if (name === undefined || number === undefined) return;
    const queue = readQueue(x, name);
    if (queue === undefined) return;
    const lease = BigInt(number);
    const id = Buffer.alloc(8);
    viewOf(id).setBigInt64(0, lease);
    const isAlive = x.state.leases.read(id) !== undefined;
    const position = queue.findIndex((entry) => entry.lease === lease);
    run(x, { id, isAlive, key: queueKeyOf(name, lease), queue, position });
  };
}

/** Reads the name of a lock. Replies with an error and returns undefined on invalid input. */
function readName({ args, out }: Execution): Buffer | undefined {
  if (args.lengthOf(2) > 0 && args.lengthOf(2) <= limits.lockNameBytesMax) return args.copyOf(2);
  out.error(wrongLockName);
  return undefined;
}

export const wrongLockName: string = `ERR the name of a lock may have 1 to ${limits.lockNameBytesMax} bytes`;
const noLease = "NOLEASE the lease has ended or was never granted: get one with LEASE GRANT, and renew it";
