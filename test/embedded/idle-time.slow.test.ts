import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { type Member, startCluster } from "../../src/node/index.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { call } from "./call.ts";
import { hourMs, hoursOf } from "./check-advance.ts";

async function pipeline({ url }: Member, commands: string[][]): Promise<unknown[]> {
  const redis = new Redis(url);
  const results = await redis
    .pipeline(commands)
    .exec()
    .finally(() => redis.disconnect());
  return results!.map(([error, reply]) => error ?? reply);
}

async function idleHours(member: Member, ...keys: string[]): Promise<number[]> {
  const replies = await pipeline(
    member,
    keys.map((key) => ["object", "idletime", key]),
  );
  return replies.map((seconds) => hoursOf(Number(seconds) * 1000));
}

test("OBJECT IDLETIME is 0 in a read-only script, which cannot ask the other members", async () => {
  await using cluster = await startCluster();
  const [member] = cluster.members as [Member];
  await call(member, "SET", "idle", 1);
  await cluster.advanceTime(hourMs);
  assert.deepEqual(await idleHours(member, "idle"), [1]);
  assert.equal(
    await call(member, "EVAL_RO", "return redis.call('OBJECT', 'IDLETIME', KEYS[1])", 1, "idle"),
    0,
  );
});

for (const maxmemoryPolicy of ["noeviction", "volatile-ttl", "allkeys-lru"])
  test(`OBJECT IDLETIME counts the reads at every member under ${maxmemoryPolicy}`, async () => {
    await using cluster = await startCluster({ maxmemoryPolicy, enableDebugCommand: "yes" });
    const [first, second] = cluster.members as [Member, Member];
    await call(first, "MSET", "n1", 1, "n2", 1, "n3", 1, "idle", 1);
    for (const member of cluster.members) {
      await cluster.advanceTime(hourMs);
      await call(member, "GET", member.id);
    }
    await pipeline(first, [
      ["ttl", "idle"],
      ["type", "idle"],
      ["exists", "idle"],
      ["debug", "object", "idle"],
    ]);
    await pipeline(first, [
      ["client", "no-touch", "on"],
      ["get", "idle"],
    ]);
    await pipeline(first, [
      ["select", "1"],
      ["set", "idle", "1"],
      ["get", "idle"],
    ]);
    for (const member of cluster.members)
      assert.deepEqual(await idleHours(member, "n1", "n2", "n3", "idle"), [2, 1, 0, 3]);
    const script = "return redis.call('OBJECT', 'IDLETIME', KEYS[1]) * 1000";
    const knownHours = maxmemoryPolicy === "allkeys-lru" ? 3 : 0;
    assert.equal(await call(second, "EVAL", script, 1, "idle"), 0);
    assert.equal(hoursOf(await call(second, "EVAL_RO", script, 1, "idle")), knownHours);
    await cluster.kill(first);
    assert.deepEqual(await idleHours(second, "n3", "idle"), [0, knownHours]);
  });

test("OBJECT IDLETIME in a transaction counts the reads at other members until EXEC", async () => {
  await using cluster = await startCluster({ requirepass: "secret", clusterSecret: "s".repeat(32) });
  const keys = Array.from({ length: 5_000 }, (_, i) => `key:${i}`);
  for (const [i, member] of cluster.members.entries()) {
    using client = await RawClient.connect(member.port, member.host);
    await client.call("AUTH", "secret");
    await client.call("MSET", ...keys.flatMap((key) => [key, 1]));
    await cluster.advanceTime(hourMs);
    await client.call("MULTI");
    for (const key of keys) await client.call("OBJECT", "IDLETIME", key);
    await pipeline(cluster.members.at(i - 1)!, [["get", keys.at(-1)!]]);
    const hours = ((await client.call("EXEC")) as number[]).map((seconds) => hoursOf(seconds * 1000));
    assert.deepEqual(hours, [...keys.slice(1).map(() => 1), 0]);
  }
});

test("a key does not look idle because the member that read it is down, and ages from then on", async () => {
  await using cluster = await startCluster();
  const leader = await cluster.leader();
  const reader = cluster.members.find((member) => member !== leader)!;
  await call(leader, "SET", "key", 1);
  await cluster.advanceTime(hourMs);
  await call(reader, "GET", "key");
  await cluster.kill(reader);
  assert.deepEqual(await idleHours(leader, "key"), [0]);
  await until(async () => Number(await call(leader, "OBJECT", "IDLETIME", "key")) >= 2, 100);
});

test("a key does not look idle because the member that read it has restarted", async () => {
  await using cluster = await startCluster();
  const leader = await cluster.leader();
  const reader = cluster.members.find((member) => member !== leader)!;
  await call(leader, "SET", "key", 1);
  await until(async () => Number(await call(leader, "OBJECT", "IDLETIME", "key")) >= 4, 100);
  const readMs = Date.now();
  await call(reader, "GET", "key");
  await cluster.restart(reader);
  assert.ok(Number(await call(leader, "OBJECT", "IDLETIME", "key")) <= (Date.now() - readMs) / 1000 + 1);
});
