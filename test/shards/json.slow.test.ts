import assert from "node:assert/strict";
import { test } from "node:test";
import { createCluster } from "redis";
import { formatAddress } from "../../src/base/address.ts";
import { limits } from "../../src/base/limits.ts";
import { homeShard } from "../../src/protocol/shard-map.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const [low] = keysInSlots(0, 8191) as [string];
const [high] = keysInSlots(8192, 16_383) as [string];

/** A document of about 3 MiB, which is replicated in several parts. */
const items = Array.from({ length: 60_000 }, (_, id) => ({ id, name: `the name of item number ${id}` }));
const large = JSON.stringify({ visits: 0, items });

test("a follower forwards JSON writes, also large ones, and the documents survive the leader", async () => {
  await using cluster = await ShardedCluster.start(3);
  const leader = await cluster.leaderOf(0);
  const [first, second] = cluster.idsOf(0).filter((id) => id !== leader) as [string, string];
  using writer = await cluster.client(first);
  const replies = await writer.pipeline([
    ["JSON.SET", "a", "$", large],
    ["JSON.MSET", "b", "$", "[]", "c", "$", large],
    ["JSON.ARRAPPEND", "b", "$", "1", large],
    ["JSON.MERGE", "c", "$.visits", large],
    ["JSON.NUMINCRBY", "a", "$.visits", 1],
  ]);
  assert.deepEqual(replies, ["OK", "OK", [2], "OK", "[1]"]);
  await cluster.kill(leader);
  await cluster.leaderOf(0);
  using reader = await cluster.client(second);
  const expected = [JSON.stringify({ visits: 1, items }), `[1,${large}]`, large.replace("0", large)];
  const found = (await reader.call("JSON.MGET", "a", "b", "c", ".")) as string[];
  assert.deepEqual(
    found.map((text, i) => text === expected[i]),
    [true, true, true],
  );
});

test("documents and their TTLs move with their slots in a split and a merge", async () => {
  await using cluster = await ShardedCluster.start(1);
  using client = await cluster.client("n1");
  const keys = keysInSlots(0, 16_383, 200, "doc");
  await client.pipeline(keys.map((key, id) => ["JSON.SET", key, "$", `{"id":${id},"visits":0}`]));
  await client.call("JSON.SET", high, "$", large);
  await client.call("EXPIREAT", high, 4_000_000_000);
  let [visits, largeVisits] = [0, 0];
  const visitAll = async (includesLarge = true): Promise<void> => {
    if (includesLarge)
      assert.equal(await client.call("JSON.NUMINCRBY", high, ".visits", 1), String(++largeVisits));
    const replies = await client.pipeline(keys.map((key) => ["JSON.NUMINCRBY", key, ".visits", 1]));
    assert.deepEqual(new Set(replies), new Set([String(++visits)]));
    assert.deepEqual(
      await client.call("JSON.MGET", ...keys, "absent", ".id"),
      [...keys.keys()].map(String).concat([null!]),
    );
  };

  let isSplit = false;
  const splitting = cluster.split().finally(() => {
    isSplit = true;
  });
  while (!isSplit) await visitAll();
  const shard = await splitting;
  await visitAll();
  assert.match(String(await client.call("JSON.MSET", low, "$", "1", high, "$", "1")), /^-CROSSSLOT/);
  assert.match(String(await client.call("JSON.MGET", ...keys, "$[")), /^-ERR/);

  const shards = cluster.nodes.get("n1")!.shards!;
  await shards.ask(homeShard, "start-merge", { token: "merge", shard });
  // A merge is canceled after six slow rounds, and a busy machine needs that long to copy the large document in each.
  const quietFromMs = performance.now() + 4 * limits.mergeLastRoundMsMax;
  await until(async () => {
    await visitAll(performance.now() < quietFromMs);
    const { state, error } = (await shards.ask(homeShard, "operation")).operation as ShardOperation;
    assert.notEqual(state, "failed", error);
    return state === "done";
  }, 1);
  await cluster.kill(`n1.${shard}`);
  await visitAll();
  assert.ok((await client.call("JSON.GET", high)) === JSON.stringify({ visits: largeVisits, items }));
  assert.equal(await client.call("EXPIRETIME", high), 4_000_000_000);
});

test("the cluster client of node-redis uses documents in both shards", async (t) => {
  await using cluster = await ShardedCluster.start(1, { redirect: "moved" });
  await cluster.split();
  const rootNodes = [{ url: `redis://${formatAddress(cluster.addressOf("n1"))}` }];
  const client = await createCluster({ rootNodes })
    .on("error", () => {})
    .connect();
  t.after(() => client.destroy());
  for (const key of [low, high]) {
    const pair = [`{${key}}a`, `{${key}}b`];
    assert.equal(
      await client.json.mSet(pair.map((each) => ({ key: each, path: "$", value: { n: 1 } }))),
      "OK",
    );
    assert.deepEqual(await client.json.numIncrBy(pair[1]!, "$.n", 1), [2]);
    assert.deepEqual(await client.json.mGet(pair, "$.n"), [[1], [2]]);
  }
  await assert.rejects(client.json.mGet([low, high], "$"), /CROSSSLOT/);
});
