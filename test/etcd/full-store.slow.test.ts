import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { flood, info } from "../support/server/cache-load.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** A store with a history, at its memory limit. */
const maxmemoryBytes = 8_000_000;
const value = "v".repeat(5_000);
const set = (i: number): string[] => ["SET", `k${i}`, value];
const bytes = (text: string): Buffer => Buffer.from(text);

test("a full store lets etcd clients free space and keep their leases", { timeout: 60_000 }, async ({
  signal,
}) => {
  await using front = await Front.start({ maxmemoryBytes });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const put = { key: bytes("a"), value: bytes("b") };
  await etcd.call("Lease/LeaseGrant", ["LeaseGrantRequest", { ID: 7n, TTL: 600n }], "LeaseGrantResponse");
  assert.match(String(await flood(redis, 2_000, set)), /^-OOM/);

  const full = { message: /database space exceeded/ };
  await assert.rejects(etcd.call("KV/Put", ["PutRequest", put], "PutResponse"), full);
  const nested = { failure: [{ request_txn: { success: [{ request_put: put }] } }] };
  await assert.rejects(etcd.call("KV/Txn", ["TxnRequest", nested], "TxnResponse"), full);
  const { alarms } = await etcd.call("Maintenance/Alarm", ["AlarmRequest", {}], "AlarmResponse");
  assert.equal(alarms.length, 1);

  const renew = ["LeaseKeepAliveRequest", { ID: 7n }] as const;
  assert.equal((await etcd.call("Lease/LeaseKeepAlive", renew, "LeaseKeepAliveResponse")).TTL, 600n);
  await etcd.call("Lease/LeaseRevoke", ["LeaseRevokeRequest", { ID: 7n }], "HeaderOnly");
  const deleting = { success: [{ request_delete_range: { key: bytes("k1") } }] };
  await etcd.call("KV/Txn", ["TxnRequest", deleting], "TxnResponse");
  assert.equal(await redis.call("EXISTS", "k1"), 0);
  const all = { key: bytes("k"), range_end: bytes("l") };
  await etcd.call("KV/DeleteRange", ["DeleteRangeRequest", all], "DeleteRangeResponse");

  // The deleted values remain in the history, and no further write arrives to free them.
  while ((await info(redis, "mem_history")) > maxmemoryBytes / 10) await pause(20, undefined, { signal });
  assert.deepEqual(await flood(redis, 500, set), []);
});

test("an alarm cannot be raised manually, and the error says so", async () => {
  await using front = await Front.start();
  await using etcd = await GrpcClient.connect(front.port);
  const [get, activate, deactivate] = [0, 1, 2];
  const ask = (action: number) =>
    etcd.call("Maintenance/Alarm", ["AlarmRequest", { action, alarm: 1 }], "AlarmResponse");
  await assert.rejects(ask(activate), { code: 12, message: /raises alarms only by itself/ });
  for (const action of [get, deactivate]) assert.deepEqual((await ask(action)).alarms, []);
});

test("a cache with a history accepts every write, and keeps most of its capacity for keys", async () => {
  await using front = await Front.start({ maxmemoryBytes, maxmemoryPolicy: "allkeys-lru" });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  await etcd.call("KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse");
  assert.deepEqual(await flood(redis, 6_000, set), []);
  const keys = Number(await redis.call("DBSIZE"));
  assert.ok(keys * value.length > 0.7 * maxmemoryBytes, `${keys} keys are left`);
  const history = await info(redis, "mem_history");
  assert.ok(history > 0 && history < 0.15 * maxmemoryBytes, `the history takes ${history} bytes`);
});

test("history-size is enforced when one database has many changes and another has large ones", async () => {
  await using front = await Front.start({ historyBytesMax: 1_000_000 });
  using redis = await RawClient.connect(front.redis.port);
  const fill = async (db: number, count: number, text: string): Promise<void> => {
    await redis.call("SELECT", db);
    await redis.call("CHANGES", "PREFIX", "", "TIMEOUT", 1);
    await flood(redis, count, () => ["SET", "k", text]);
  };
  await fill(1, 20, "v".repeat(200_000));
  const deadline = AbortSignal.timeout(30_000);
  do {
    deadline.throwIfAborted();
    await fill(0, 100, "v");
  } while ((await info(redis, "mem_history")) > 1_000_000);
});

test("a cache evicts no key of etcd clients, and raises the alarm when only those are left", async () => {
  await using front = await Front.start({ maxmemoryBytes, maxmemoryPolicy: "allkeys-lru" });
  await using etcd = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  let stored = 0;
  const put = async (): Promise<void> => {
    const request = { key: bytes(`/${stored}`), value: Buffer.alloc(50_000) };
    await etcd.call("KV/Put", ["PutRequest", request], "PutResponse");
    stored++;
  };
  while (stored < 20) await put();
  assert.deepEqual(await flood(redis, 3_000, set), []);
  await assert.rejects(async () => {
    while (stored < 300) await put();
  }, /database space exceeded/);
  // The next periodic compaction of the history may free some memory. Fill that too.
  await assert.rejects(async () => {
    while (stored < 300) {
      await until(() => front.redis.server.budget.overdueChanges().length === 0);
      await put();
    }
  }, /database space exceeded/);
  assert.match(String(await redis.call("SET", "k", value)), /^-OOM/);
  assert.equal(await redis.call("DBSIZE"), stored);
  assert.deepEqual(await redis.call("KEYS", "k*"), []);
  const { alarms } = await etcd.call("Maintenance/Alarm", ["AlarmRequest", {}], "AlarmResponse");
  assert.equal(alarms.length, 1);
});
