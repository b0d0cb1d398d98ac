import assert from "node:assert/strict";
import { test } from "node:test";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

for (const kind of ["lru", "lfu"])
  test(`a split and a merge keep the ${kind} statistics of the keys that they move`, async () => {
    await using cluster = await ShardedCluster.start(1, {
      "maxmemory-policy": `allkeys-${kind}`,
      maxmemory: "1gb",
    });
    const [hot, cold, hotList] = keysInSlots(12_000, 16_383, 3) as [string, string, string];
    using client = await cluster.client(await cluster.leaderOf(0));
    const heat = async (key: string): Promise<number> =>
      kind === "lru"
        ? -Number(await client.call("OBJECT", "IDLETIME", key))
        : Number(await client.call("OBJECT", "FREQ", key));
    for (const key of [hot, cold]) await client.call("SET", key, "1");
    await client.call("RPUSH", hotList, ...Array<string>(500).fill("x".repeat(100)));
    if (kind === "lru") await until(async () => (await heat(cold)) <= -2, 50);
    for (let i = 0; i < 3; i++) {
      await client.call("GET", hot);
      await client.call("LLEN", hotList);
    }
    // A read reaches the new shard through the access report of the next tick.
    const accesses = cluster.nodes.get(await cluster.leaderOf(0))!.replica.store.eviction.accesses;
    await until(() => !accesses.hasNews);
    const assertOrder = async (step: string): Promise<void> => {
      const heats = [await heat(hot), await heat(hotList), await heat(cold)] as const;
      assert.ok(Math.min(heats[0], heats[1]) > heats[2], `after the ${step}: ${heats}`);
    };
    await cluster.split();
    await assertOrder("split");
    await until(async () => {
      const shards = cluster.nodes.get(await cluster.leaderOf(1))?.shards;
      const progress = await shards?.ask(1, "merge", { ticket: 2, into: 0 }).catch(() => undefined);
      return (progress as { phase?: string } | undefined)?.phase === "released";
    }, 20);
    await until(async () => (await client.call("EXISTS", cold)) === 1, 20);
    await assertOrder("merge");
  });
