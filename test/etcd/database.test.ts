import assert from "node:assert/strict";
import { test } from "node:test";
import type { Draft } from "../../src/etcd/messages/schema.ts";
import { LocalAlarms } from "../../src/node/health/alarms.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { flood, info } from "../support/server/cache-load.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { repeatWhile } from "../support/until.ts";

/** The setting `etcd-database` on a single node. */

const bytes = (text: string): Buffer => Buffer.from(text);
const everything = { key: Buffer.alloc(1), range_end: Buffer.alloc(1) };
const noSpace = { code: 8, message: /database space exceeded/ };

function put(etcd: GrpcClient, key: string, more: Draft<"PutRequest"> = {}) {
  return etcd.call("KV/Put", ["PutRequest", { key: bytes(key), ...more }], "PutResponse");
}

function grant(etcd: GrpcClient, ID: bigint) {
  return etcd.call("Lease/LeaseGrant", ["LeaseGrantRequest", { ID, TTL: 600n }], "LeaseGrantResponse");
}

async function list(etcd: GrpcClient) {
  const request = { ...everything, keys_only: true };
  return (await etcd.call("KV/Range", ["RangeRequest", request], "RangeResponse")).kvs;
}

async function countAlarms(etcd: GrpcClient): Promise<number> {
  return (await etcd.call("Maintenance/Alarm", ["AlarmRequest", {}], "AlarmResponse")).alarms.length;
}

function problemsOf({ redis }: Front): string[] {
  return new LocalAlarms(redis.server).current().map(({ summary }) => summary);
}

test("the default maxmemory of a container also limits the reserved database", async () => {
  await using front = await Front.start({
    etcdDatabase: 15,
    containerBytes: 2 ** 28,
    allowsDefaultMaxmemory: true,
  });
  front.redis.server.stats.emptyProcessBytes = 2 ** 30;
  await using etcd = await GrpcClient.connect(front.port);
  const value = Buffer.alloc(1_000_000);
  let count = 0;
  await assert.rejects(async () => {
    for (; count < 100; count++) await put(etcd, `key${count}`, { value });
  }, noSpace);
  assert.ok(count > 20, `${count} keys fit`);
  assert.ok(problemsOf(front).includes("the etcd database is full"));
});

test("in a container, the reserved database takes its room from a cache", async () => {
  await using front = await Front.start({
    ...{ etcdDatabase: 15, containerBytes: 2 ** 28, allowsDefaultMaxmemory: true },
    maxmemoryDatabases: [{ db: 0, limitBytes: 0, policy: "allkeys-lru" }],
  });
  front.redis.server.stats.emptyProcessBytes = 2 ** 30;
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  assert.deepEqual(await flood(redis, 600, (i) => ["SET", `page${i}`, "x".repeat(100_000)]), []);
  const value = Buffer.alloc(1_000_000);
  await Promise.all([
    redis.call("SETRANGE", "large", 20_000_000, "x"),
    ...Array.from({ length: 20 }, (_, i) => put(etcd, `key${i}`, { value })),
  ]);
  assert.equal((await list(etcd)).length, 20);
});

for (const db of [0, 15])
  test(`a limit on database ${db} applies to etcd clients, and evicts none of their keys`, async () => {
    const maxmemoryDatabases = [{ db, limitBytes: 1_000_000, policy: "allkeys-lru" }];
    await using front = await Front.start({ etcdDatabase: db, maxmemoryDatabases });
    await using etcd = await GrpcClient.connect(front.port);
    let count = 0;
    await assert.rejects(async () => {
      for (; count < 100; count++) await put(etcd, `key${count}`, { value: Buffer.alloc(100_000) });
    }, noSpace);
    assert.ok(count >= 8 && count <= 11, `${count} keys fit`);
    assert.deepEqual([(await list(etcd)).length, await countAlarms(etcd)], [count, 1]);
    await etcd.call("KV/DeleteRange", ["DeleteRangeRequest", everything], "DeleteRangeResponse");
    await put(etcd, "again");
    assert.equal(await countAlarms(etcd), 0);
  });

test("CONFIG SET changes the database while etcd clients have no keys", async () => {
  await using front = await Front.start({ etcdDatabase: 15 });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  assert.deepEqual(problemsOf(front), []);
  assert.equal(await redis.call("CONFIG", "SET", "etcd-database", 3), "OK");
  await put(etcd, "object");
  assert.match(String(await redis.call("INFO", "keyspace")), /db3:keys=1/);
  assert.deepEqual(problemsOf(front), ["etcd-database is not in effect"]);
});

test("keys, watches, locks and hashes of etcd clients are in their own database", async () => {
  await using front = await Front.start({ etcdDatabase: 15 });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const watch = etcd.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: everything });
  assert.ok((await watch.next()).value!.created);
  await redis.call("SET", "cached", "1");
  for (const id of [1n, 2n]) await grant(etcd, id);
  const lock = (lease: bigint) =>
    etcd.call("v3lockpb.Lock/Lock", ["LockRequest", { name: bytes("job"), lease }], "LockResponse");
  await lock(1n);
  const second = lock(2n);
  const seen: string[] = [];
  while (seen.length < 2) for (const { kv } of (await watch.next()).value!.events) seen.push(String(kv!.key));
  assert.deepEqual(seen, ["job/1", "job/2"]);
  watch.cancel();

  const hash = async () =>
    (await etcd.call("Maintenance/HashKV", ["HashKVRequest", {}], "HashKVResponse")).hash;
  const before = await hash();
  for (const command of [["MULTI"], ["SELECT", 15], ["FLUSHALL"], ["SWAPDB", 15, 0]])
    await redis.call(...command);
  assert.match(String(await redis.call("EXEC")), /^OK,OK,.*reserved by etcd-database/);
  assert.equal(await redis.call("DBSIZE"), 2);
  assert.equal(await hash(), before);
  assert.deepEqual(await redis.call("CONFIG", "GET", "etcd-database"), ["etcd-database", "15"]);
  assert.equal(front.redis.server.replica.store.history.firstKnown(0), 0, "database 0 has no history");

  await etcd.call("Lease/LeaseRevoke", ["LeaseRevokeRequest", { ID: 1n }], "HeaderOnly");
  assert.equal(String((await second).key), "job/2");
});

for (const maxmemoryPolicy of ["noeviction", "allkeys-lru", "volatile-ttl"]) {
  test(`a full cache and etcd clients do not use each other's memory under ${maxmemoryPolicy}`, async () => {
    const maxmemoryBytes = 4_000_000;
    await using front = await Front.start({ etcdDatabase: 15, maxmemoryBytes, maxmemoryPolicy });
    await using etcd = await GrpcClient.connect(front.port);
    using redis = await RawClient.connect(front.redis.port);
    const value = Buffer.alloc(50_000, "v");
    const errors = await flood(redis, 120, (i) => ["SET", `k${i}`, String(value)]);
    assert.equal(errors.length > 0, maxmemoryPolicy !== "allkeys-lru");
    const cached = Number(await redis.call("DBSIZE"));

    await grant(etcd, 7n);
    for (let i = 0; i < 8; i++) await put(etcd, `object${i}`, { value: Buffer.alloc(1_000_000), lease: 7n });
    assert.equal(await countAlarms(etcd), 0);
    assert.ok((await info(redis, "mem_not_counted_for_evict")) > 8_000_000);
    await flood(redis, 120, (i) => ["SET", `more${i}`, String(value)]);
    assert.ok(Number(await redis.call("DBSIZE")) > cached / 2);
    assert.equal((await list(etcd)).length, 8);
    await redis.call("FLUSHALL");
    assert.equal(await redis.call("SET", "k", "v"), "OK");
  });
}

test("the history of the etcd database neither is limited by maxmemory nor counts toward it", async () => {
  await using front = await Front.start({ etcdDatabase: 15, maxmemoryBytes: 4_000_000 });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const { revision } = (await put(etcd, "object", { value: bytes("first") })).header!;
  for (let i = 0; i < 8; i++) await put(etcd, "object", { value: Buffer.alloc(1_000_000) });
  await redis.call("ETCD", "KEEP", "");
  assert.deepEqual(await flood(redis, 100, () => ["SET", "cached", "v".repeat(10_000)]), []);
  const { budget, replica } = front.redis.server;
  await repeatWhile(
    () => budget.overdueChanges().length > 0,
    () => redis.call("PING"),
  );
  assert.ok(replica.store.history.bytesOf(0) < 400_000, "other histories get a tenth of maxmemory");
  const request = { key: bytes("object"), revision };
  const { kvs } = await etcd.call("KV/Range", ["RangeRequest", request], "RangeResponse");
  assert.equal(String(kvs[0]!.value), "first");
});

test("leases of Redis clients count toward maxmemory, and so cannot use up etcd-quota", async () => {
  await using front = await Front.start({ etcdDatabase: 15 });
  using redis = await RawClient.connect(front.redis.port);
  assert.deepEqual(await flood(redis, 100, () => ["LEASE", "GRANT", "600000"]), []);
  const { budget, replica } = front.redis.server;
  const { keyBytes } = replica.store.etcdMemory;
  assert.deepEqual([budget.assess().etcdBytes, budget.etcdSize.bytes > keyBytes], [keyBytes, true]);
});

test("etcd-quota rejects puts and lease grants until keys are deleted, and does not affect Redis clients", async () => {
  await using front = await Front.start({ etcdDatabase: 1, etcdQuotaBytes: 2_500_000 });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const value = Buffer.alloc(1_000_000);
  for (const key of ["a", "b", "c"]) await put(etcd, key, { value });
  await assert.rejects(put(etcd, "d"), noSpace);
  await assert.rejects(grant(etcd, 1n), noSpace);
  assert.equal(await countAlarms(etcd), 1);
  assert.deepEqual(problemsOf(front), ["the etcd database is full"]);
  assert.equal(await redis.call("SET", "cached", Buffer.alloc(5_000_000)), "OK");
  const { dbSizeInUse } = await etcd.call("Maintenance/Status", ["Nothing", {}], "StatusResponse");
  assert.ok(dbSizeInUse > 3_000_000 && dbSizeInUse < 4_000_000, `${dbSizeInUse} bytes are in use`);

  await etcd.call("KV/DeleteRange", ["DeleteRangeRequest", { key: bytes("a") }], "DeleteRangeResponse");
  assert.equal(await countAlarms(etcd), 0);
  await put(etcd, "d", { value });
  await redis.call("CONFIG", "SET", "etcd-quota", "0");
  await put(etcd, "e", { value });
});

test("the status warns above 90 % of etcd-quota", async () => {
  await using front = await Front.start({ etcdDatabase: 1 });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  await put(etcd, "a", { value: Buffer.alloc(100_000) });
  const { dbSizeInUse } = await etcd.call("Maintenance/Status", ["Nothing", {}], "StatusResponse");
  for (const [share, problems] of [
    [0.89, []],
    [0.91, ["the etcd database is almost full"]],
  ] as const) {
    await redis.call("CONFIG", "SET", "etcd-quota", String(Math.round(Number(dbSizeInUse) / share)));
    assert.deepEqual(problemsOf(front), problems);
  }
});

test("a shared database has the alarm NOSPACE only above maxmemory", async () => {
  await using front = await Front.start({ maxmemoryBytes: 4_000_000, maxmemoryScope: "data" });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const alarms: number[] = [];
  for (const command of [
    ["SET", "a", Buffer.alloc(3_700_000)],
    ["SET", "b", Buffer.alloc(500_000)],
    ["DEL", "b"],
  ]) {
    await redis.call(...command);
    alarms.push(await countAlarms(etcd));
  }
  assert.deepEqual(alarms, [0, 1, 0]);
});

test("moving the keys preserves their revisions and leases, and makes watchers list them again", async () => {
  await using front = await Front.start();
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  await grant(etcd, 7n);
  await put(etcd, "leased", { lease: 7n });
  await put(etcd, "object");
  const start_revision = (await put(etcd, "object")).header!.revision + 1n;
  const before = await list(etcd);
  const watch = etcd.open("Watch/Watch", "WatchRequest", "WatchResponse");
  // A watch of a future revision is not affected by a compaction, and would stay in database 0.
  watch.send({ create_request: { ...everything, start_revision: start_revision + 100n } });
  assert.ok((await watch.next()).value!.created);

  assert.match(String(await redis.call("CONFIG", "SET", "etcd-database", 15)), /ETCD DATABASE 15 MOVE/);
  assert.equal(await redis.call("ETCD", "DATABASE", 15, "MOVE"), "OK");
  await assert.rejects(watch.next(), { code: 14 });
  await redis.call("FLUSHALL");
  assert.deepEqual(await list(etcd), before);
  const resumed = etcd.open("Watch/Watch", "WatchRequest", "WatchResponse");
  resumed.send({ create_request: { ...everything, start_revision } });
  assert.ok((await resumed.next()).value!.created);
  assert.ok((await resumed.next()).value!.compact_revision >= start_revision);
  resumed.cancel();
  await etcd.call("Lease/LeaseRevoke", ["LeaseRevokeRequest", { ID: 7n }], "HeaderOnly");
  assert.deepEqual(await list(etcd), before.slice(1));
});
