import assert from "node:assert/strict";
import { test } from "node:test";
import type { MergeProgress } from "../../src/shards/merge-source.ts";
import { ShardedCluster } from "../support/shards.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";

/** Starts two shards. Shard 1 has `keys` keys with the hash tag {a}, and a list of as many elements. */
async function startShards(members: number, keys: number): Promise<ShardedCluster> {
  const cluster = await ShardedCluster.start(members);
  await cluster.split();
  using client = await cluster.client(await cluster.leaderOf(1));
  for (let first = 0; first < keys; first += 5_000) {
    const names = Array.from({ length: 5_000 }, (_, i) => `{a}${first + i}`);
    assert.equal(await client.call("MSET", ...names.flatMap((name) => [name, name.padEnd(100)])), "OK");
    await client.call("RPUSH", "{a}queue", ...names);
  }
  return cluster;
}

/** Drives a merge of shard 1 into shard 0 to its end. */
async function merge(cluster: ShardedCluster, ticket: number): Promise<MergeProgress> {
  let progress: MergeProgress | undefined;
  await until(async () => {
    const shards = cluster.nodes.get(await cluster.leaderOf(1))?.shards;
    progress = (await shards?.ask(1, "merge", { ticket, into: 0 }).catch(() => undefined)) as typeof progress;
    return progress?.phase === "released" || progress?.phase === "canceled";
  }, 20);
  return progress!;
}

/** Resolves as soon as a member of the target has imported some keys. */
function untilImporting(cluster: ShardedCluster, id: string): Promise<void> {
  const { shard } = cluster.nodes.get(id)!.replica.store;
  return new Promise((resolve) =>
    shard.listen(() => {
      const { importing } = shard.ownership;
      if (importing !== undefined && importing.keys > 0) resolve();
    }),
  );
}

test("pipelines and blocked clients at both shards continue through a merge", async (t) => {
  const keys = testSize(20_000, 300_000);
  await using cluster = await startShards(3, keys);
  using blocked = await cluster.client("n2.1");
  const popped = blocked.call("BLPOP", "{a}empty", "0");
  using watcher = await cluster.client("n1");
  await watcher.call("WATCH", "{a}0");
  let [isMerged, slowestMs] = [false, 0];
  const writers = ["n1", "n2", "n3.1"].map(async (id) => {
    using client = await cluster.client(id);
    for (let count = 0; !isMerged; count += 3) {
      const startMs = performance.now();
      const [moved, ...replies] = await client.pipeline([
        ["LMOVE", "{a}queue", "{a}queue", "LEFT", "RIGHT"],
        ...Array(3).fill(["INCR", `{a}${id}`]),
      ]);
      assert.deepEqual(replies, [count + 1, count + 2, count + 3]);
      assert.match(String(moved), /^{a}/);
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    }
  });
  const startMs = performance.now();
  assert.deepEqual(await merge(cluster, 2), { phase: "released" });
  isMerged = true;
  await Promise.all(writers);
  t.diagnostic(
    `merged in ${Math.round(performance.now() - startMs)} ms; slowest pipeline ${Math.round(slowestMs)} ms`,
  );
  await watcher.call("MULTI");
  await watcher.call("RPUSH", "{a}empty", "x");
  assert.deepEqual(await watcher.call("EXEC"), [1]);
  assert.equal(String(await popped), "{a}empty,x");
  assert.deepEqual([await watcher.call("DBSIZE"), await watcher.call("LLEN", "{a}queue")], [keys + 4, keys]);
});

test("a crash of the source's leader cancels a merge, and one of the target's leader does not", async () => {
  await using cluster = await startShards(3, 20_000);
  const crashLeader = async (shard: number): Promise<void> => {
    await untilImporting(cluster, await cluster.leaderOf(0));
    await cluster.kill(await cluster.leaderOf(shard));
  };
  const [first] = await Promise.all([merge(cluster, 2), crashLeader(1)]);
  assert.ok(first.phase === "canceled" && !first.isRefused);
  const { store } = cluster.nodes.get(await cluster.leaderOf(0))!.replica;
  await until(() => store.keyspace(0).keys === 0);
  const [second] = await Promise.all([merge(cluster, 3), crashLeader(0)]);
  assert.deepEqual(second, { phase: "released" });
  using client = await cluster.client(await cluster.leaderOf(0));
  assert.equal(await client.call("DBSIZE"), 20_001);
});

test("a merge is refused at maxmemory, and copies again after FLUSHALL", async () => {
  await using cluster = await startShards(1, 20_000);
  using client = await cluster.client("n1");
  await client.call("CONFIG", "SET", "maxmemory", "1");
  assert.match(JSON.stringify(await merge(cluster, 2)), /too little memory.*"isRefused":true/);
  await client.call("CONFIG", "SET", "maxmemory", "0");
  const merged = merge(cluster, 3);
  await untilImporting(cluster, "n1");
  assert.equal(await client.call("FLUSHALL"), "OK");
  await until(async () => (await client.call("SET", "{a}new", "1")) === "OK");
  assert.deepEqual(await merged, { phase: "released" });
  assert.equal(String(await client.call("KEYS", "*")), "{a}new");
});
