import assert from "node:assert/strict";
import { test } from "node:test";
import { homeShard } from "../../src/protocol/shard-map.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

test("Bloom filters keep every item through a split, a merge and the loss of the leader", async () => {
  await using cluster = await ShardedCluster.start(3);
  const leader = await cluster.leaderOf(0);
  using client = await cluster.client(cluster.idsOf(0).find((id) => id !== leader)!);
  const keys = keysInSlots(0, 16_383, 10, "filter");
  const [large] = keysInSlots(8192, 16_383) as [string];
  await client.call("BF.RESERVE", large, 0.0001, 500_000);
  await client.pipeline(keys.map((key) => ["BF.RESERVE", key, 0.0000001, 5]));
  keys.push(large);
  const items: string[] = [];
  const addToAll = async (): Promise<void> => {
    items.push(`item ${items.length}`);
    const replies = await client.pipeline(keys.map((key) => ["BF.ADD", key, items.at(-1)!]));
    assert.deepEqual(new Set(replies), new Set([1]));
  };

  let isSplit = false;
  const splitting = cluster.split().finally(() => {
    isSplit = true;
  });
  while (!isSplit) await addToAll();
  const shards = cluster.nodes.get("n1")!.shards!;
  await shards.ask(homeShard, "start-merge", { token: "merge", shard: await splitting });
  await until(async () => {
    await addToAll();
    const { state, error } = (await shards.ask(homeShard, "operation")).operation as ShardOperation;
    assert.notEqual(state, "failed", error);
    return state === "done";
  }, 5);

  await cluster.kill(await cluster.leaderOf(0));
  using reader = await cluster.client(await cluster.leaderOf(0));
  for (const key of keys) {
    assert.equal(await reader.call("BF.CARD", key), items.length);
    assert.deepEqual(await reader.call("BF.MEXISTS", key, "absent", ...items), [0, ...items.map(() => 1)]);
  }
});
