import { limits } from "../../../base/limits.ts";
import { viewOf } from "../../../base/words.ts";
import { stepsPerRevokedRow, stepsPerWalkedKey } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { LeaseId } from "../../state/leases.ts";
import { createdOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { rejectSyntax, syntaxError } from "../shared/errors.ts";
import { countExpiredLeasedKeys, liveKeysAmong } from "../shared/leased-keys.ts";
import { findKey } from "../shared/lookup.ts";
import { peekKey } from "../shared/peek.ts";
import { putArgument } from "../shared/values.ts";

/**
 * The LEASE commands. A lease expires unless its owner renews it, and its keys are then deleted. etcd clients
 * see the same leases.
 */
export const leaseCommands: EngineCommands = {
  "lease|grant": { run: grant, since: 5, allocates: "request", event: "none" },
  "lease|renew": { run: renew, since: 5, allocates: "request", event: "none" },
  "lease|revoke": { run: revoke, since: 5, allocates: "none", event: "none" },
  "lease|set": { run: set, since: 5, allocates: "request", event: ["string", "set"] },
  "lease|ttl": { run: ttl, since: 5, allocates: "none", event: "none" },
  "lease|keys": { run: keys, since: 5, allocates: "none", event: "none" },
  "lease|id": { run: leaseOfKey, since: 8, allocates: "none", event: "none" },
  "lease|list": { run: list, since: 8, allocates: "none", event: "none" },
};

/** LEASE GRANT milliseconds: replies with the lease's id. */
function grant(x: Execution): void {
  const ttlMs = readInteger(x, 2);
  if (ttlMs === undefined) return;
  if (ttlMs < 1 || ttlMs > limits.leaseMsMax) {
    x.out.error(`ERR a lease may last 1 to ${limits.leaseMsMax} milliseconds`);
    return;
  }
  const { leaseRefusal } = x.state;
  if (leaseRefusal !== "") {
    x.out.error(`BUSY ${leaseRefusal}`);
    return;
  }
  // The ID is the revision of this write, so `x.changed` must be set to advance the revision. Used IDs are
  // skipped, because a transaction may grant several leases in one revision.
  const number = x.state.leases.firstUnused(x.state.revision + 1);
  x.state.leases.grant(idOf(BigInt(number)), Number(ttlMs));
  x.changed = true;
  x.out.integer(number);
}

/** LEASE RENEW lease: resets the TTL and replies with it in ms, or with 0 if the lease has expired. */
function renew(x: Execution): void {
  const id = readId(x);
  if (id === undefined) return;
  const { leases } = x.state;
  const times = leases.read(id);
  if (times !== undefined) leases.grant(id, times.ttlMs);
  x.out.integer(times?.ttlMs ?? 0);
}

/** LEASE REVOKE lease: deletes the lease and its keys. Replies with 1, or with 0 if it did not exist. */
function revoke(x: Execution): void {
  const id = readId(x);
  if (id === undefined) return;
  const { leases, keyspaces } = x.state;
  const exists = leases.read(id) !== undefined;
  if (exists) {
    if (leases.keysOf(id, 1).length > 0) x.changed = true;
    addWork(x, leases.revoke(id, keyspaces) * stepsPerRevokedRow);
  }
  x.out.integer(exists ? 1 : 0);
}

/**
 * LEASE SET lease key value [NX]: sets a key that expires with the lease. Replies with the key's create
 * revision, which increases each time the key is created again. With NX, replies with null if the key exists.
 */
function set(x: Execution): void {
  const { args, out, state, db } = x;
  const isNew = args.count === 6 && args.is(5, "nx");
  if (args.count > 5 && !isNew) {
    out.error(syntaxError);
    return;
  }
  const id = readId(x);
  if (id === undefined) return;
  if (state.leases.read(id) === undefined) {
    out.error("NOLEASE the lease has ended, and its keys with it: grant another one");
    return;
  }
  const handle = findKey(x, 3);
  if (handle !== 0 && isNew) {
    out.null();
    return;
  }
  const record = putArgument(x, 3, 4, 0);
  state.leases.attach(db, readArgument(x, 3, key), id);
  out.integer(createdOf(x.keyspace.arena, record));
}

/** LEASE TTL lease: replies with the remaining time in ms, or with -2 if the lease does not exist. */
function ttl(x: Execution): void {
  const id = readId(x);
  if (id === undefined) return;
  const times = x.state.leases.read(id);
  x.out.integer(times === undefined ? -2 : x.state.leases.leftMsOf(times.deadline));
}

/** LEASE KEYS lease: replies with its keys in the selected database. */
function keys(x: Execution): void {
  const id = readId(x);
  if (id === undefined) return;
  const all = x.state.leases.keysOf(id, Number.POSITIVE_INFINITY);
  addWork(
    x,
    all.reduce((steps, { key: name }) => steps + stepsPerWalkedKey + name.length, 0),
  );
  const found = liveKeysAmong(
    x.state,
    all.filter(({ db }) => db === x.db),
  );
  x.out.array(found.length);
  for (const { key: name } of found) x.out.bulk(name, 0, name.length);
}

/** LEASE ID key: replies with the ID of the key's lease, or with null if it has none. */
function leaseOfKey(x: Execution): void {
  const exists = peekKey(x, 2) !== 0;
  const { bytes, from, to } = readArgument(x, 2, key);
  const id = exists ? x.state.leases.ownerOf(x.db, bytes, from, to) : undefined;
  if (id === undefined) x.out.null();
  else x.out.bigInteger(viewOf(id).getBigInt64(0));
}

/**
 * LEASE LIST [cursor]: replies with the cursor of the next page, or null after the last one, and with a page of
 * leases in the order of their IDs. The cursor is the first ID of a page.
 */
function list(x: Execution): void {
  const { args, out } = x;
  const { leases } = x.state;
  const first = args.count > 3 ? rejectSyntax(x) : args.count === 3 ? readId(x) : idOf(0n);
  if (first === undefined) return;
  const ids = leases.all(first, limits.listedLeasesMax + 1);
  const [next] = ids.splice(limits.listedLeasesMax);
  const page = ids.flatMap((id) => {
    const times = leases.read(id);
    return times === undefined ? [] : [{ id, ...times }];
  });
  x.work += 4 * ids.length * stepsPerWalkedKey;
  const expiredKeys = countExpiredLeasedKeys(
    x,
    page.map(({ id }) => id),
  );
  out.array(2);
  if (next === undefined) out.null();
  else out.bulkText(String(viewOf(next).getBigInt64(0)));
  out.array(page.length);
  for (const { id, ttlMs, deadline } of page) {
    const expired = expiredKeys.get(id.toString("latin1")) ?? 0;
    const firstKeys = liveKeysAmong(x.state, leases.keysOf(id, limits.listedLeaseKeysMax + expired));
    firstKeys.splice(limits.listedLeaseKeysMax);
    out.map(5);
    out.bulkText("id");
    out.bigInteger(viewOf(id).getBigInt64(0));
    out.bulkText("ttl");
    out.integer(x.state.leases.leftMsOf(deadline));
    out.bulkText("granted-ttl");
    out.integer(ttlMs);
    out.bulkText("key-count");
    out.integer(leases.countKeysOf(id) - expired);
    out.bulkText("first-keys");
    out.array(firstKeys.length);
    for (const { db, key: name } of firstKeys) {
      x.work += stepsPerWalkedKey + name.length;
      out.array(2);
      out.integer(db);
      out.bulk(name, 0, name.length);
    }
  }
}

/** Reads a lease id. Replies with an error and returns undefined if it is not an integer. */
function readId(x: Execution): LeaseId | undefined {
  const number = readInteger(x, 2);
  return number === undefined ? undefined : idOf(BigInt(number));
}

function idOf(number: bigint): LeaseId {
  const id = Buffer.alloc(8);
  viewOf(id).setBigInt64(0, number);
  return id;
}

const key: Span = new Span();
