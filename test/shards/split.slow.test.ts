import assert from "node:assert/strict";
import { cpSync, mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { systemPlatform } from "../../src/platform/platform.ts";
import { call } from "../../src/replica/caller.ts";
import type { Member } from "../../src/replica/member.ts";
import { Survivor } from "../../src/replica/snapshots/survivor.ts";
import { Sweeper } from "../../src/shards/sweeper.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const keys = keysInSlots(0, 16_383, 5_000);
const flags = { redirect: "moved" };

async function fill(cluster: ShardedCluster): Promise<void> {
  const reply = await callLeader(cluster, 0, "MSET", ...keys.flatMap((key) => [key, key]));
  assert.equal(reply, "OK");
}

/** Sends a command to a shard's leader, and retries while the shard does not serve. */
async function callLeader(
  cluster: ShardedCluster,
  shard: number,
  ...words: readonly string[]
): Promise<unknown> {
  let reply: unknown;
  await until(async () => {
    const client = await cluster.client(await cluster.leaderOf(shard));
    reply = await client.call(...words);
    client.socket.destroy();
    return !/^-(TRYAGAIN|CLUSTERDOWN|LOADING)/.test(String(reply));
  }, 20);
  return reply;
}

/** Checks that the shards have each key once, and waits until they have deleted their copies of the others. */
async function assertDivided(cluster: ShardedCluster, shards: readonly number[]): Promise<void> {
  const found: string[] = [];
  for (const shard of shards)
    found.push(...((await callLeader(cluster, shard, "KEYS", "*")) as Buffer[]).map(String));
  assert.deepEqual(found.sort(), keys.toSorted());
  await until(
    async () => (await cluster.map()).reduce((sum, shard) => sum + shard.keys, 0) === keys.length,
    50,
  );
}

test("a shard and its child are split, and all three survive a restart of every member", async () => {
  await using cluster = await ShardedCluster.start(3, flags);
  await fill(cluster);
  await cluster.split(await cluster.split(0));
  await assertDivided(cluster, [0, 1, 2]);
  assert.equal(await callLeader(cluster, 2, "SAVE"), "OK");
  const ids = [...cluster.nodes.keys()];
  for (const id of ids) await cluster.kill(id);
  await Promise.all(ids.map((id) => cluster.startNode(id)));
  await assertDivided(cluster, [0, 1, 2]);
  const layout = (await cluster.map("n2.2")).map(({ shard, first, last, members }) => [
    shard,
    first,
    last,
    members.length,
  ]);
  assert.deepEqual(layout, [
    [0, 0, 8191, 3],
    [1, 8192, 12_287, 3],
    [2, 12_288, 16_383, 3],
  ]);
});

test("a new shard replaces a member that has lost its disk", async () => {
  await using cluster = await ShardedCluster.start(3, flags);
  await fill(cluster);
  await cluster.split(0);
  await cluster.kill("n3.1");
  rmSync(cluster.directoryOf("n3.1"), { recursive: true });
  const node = await cluster.startNode("n3.1", { join: cluster.peerOf("n1.1") });
  await until(
    () =>
      node.replica.status?.configuration.members.filter(({ isVoter }) => isVoter).length === 3 &&
      node.shards!.map.length === 2,
  );
  await cluster.kill("n1.1");
  await assertDivided(cluster, [0, 1]);
});

test("the parent takes its slots back if the new shard cannot elect a leader", async () => {
  await using cluster = await ShardedCluster.start(3, flags);
  await fill(cluster);
  const plan = await cluster.planSplit(0);
  // Two learners fail at the moment at which they would fork.
  const kills = plan.members.slice(1).map(async (id) => {
    const { shard } = cluster.nodes.get(id)!.replica.store;
    await new Promise<void>((resolve) =>
      shard.listen(() => {
        if (shard.ownership.split?.founders !== undefined) resolve();
      }),
    );
    await cluster.kill(id);
  });
  assert.deepEqual(await cluster.runSplit(0, plan), {
    phase: "canceled",
    reason: "the new shard did not elect a leader in time",
    isRefused: false,
  });
  await assertDivided(cluster, [0]);
  await Promise.all(kills);
  // The shard forms after all, but is refused its slots.
  await cluster.startNode(plan.members[1]!);
  const ending = await Promise.race(plan.members.slice(0, 2).map((id) => cluster.nodes.get(id)!.stopped));
  assert.match(ending!.reason, /has canceled split 1|was removed/);
  await assertDivided(cluster, [0]);
});

test("a split needs neither a follower that is down nor a learner that is stopping as removed", async () => {
  await using cluster = await ShardedCluster.start(3, flags);
  await fill(cluster);
  const plan = await cluster.planSplit(0);
  await Promise.all(plan.members.map((id) => cluster.nodes.get(id)!.ready));
  await cluster.kill((await cluster.leaderOf(0)) === "n1" ? "n2" : "n1");
  const removed = cluster.nodes.get("n3.1")!;
  (removed.replica.administration as Member).departure = "removed";
  assert.deepEqual(await cluster.runSplit(0, plan), { phase: "released" });
  await assertDivided(cluster, [0, 1]);
  assert.equal(removed.replica.store.shard.ownership.shard, 0);
});

test("INFO leaves out the moved keys before they are deleted", async (t) => {
  t.mock.method(Sweeper.prototype, "tick", () => {});
  await using cluster = await ShardedCluster.start(1, flags);
  const { replica } = cluster.nodes.get("n1")!;
  using client = await cluster.client("n1");
  for (const key of [...keysInSlots(0, 8191, 3), ...keysInSlots(8192, 16_383, 5)])
    await client.call("SET", key, 1, "EX", 600);
  const child = { shard: 1, first: 8192, ticket: 1, members: [] };
  assert.equal(await call(replica, ["KVORUM", "SHARD", "LOCATE", JSON.stringify(child)]), 1);
  assert.match(String(await client.call("INFO", "keyspace")), /db0:keys=3,expires=3,/);
  assert.equal(replica.store.keyspace(0).keys, 8);
});

test("a split names the learners that the parent cannot reach", async () => {
  await using cluster = await ShardedCluster.start(1);
  const plan = await cluster.planSplit(0);
  await cluster.nodes.get("n1.1")!.ready;
  await cluster.kill("n1.1");
  const progress = () => cluster.nodes.get("n1")!.shards!.ask(0, "split", plan);
  await until(async () => (await progress()).phase !== "copying");
  assert.deepEqual(await progress(), { phase: "joining", missing: ["n1.1"] });
});

test("a survivor that has missed the first split stays in its cluster, and gives up the moved slots", async () => {
  await using cluster = await ShardedCluster.start(1, flags);
  await fill(cluster);
  const directory = cluster.directoryOf("n2");
  await (await cluster.startNode("n2", { "replica-of": cluster.peerOf("n1") })).ready;
  const client = await cluster.client("n2");
  await until(async () => (await client.call("DBSIZE")) === keys.length);
  await cluster.kill("n2");
  await cluster.split(0);
  await cluster.kill("n1");
  mkdirSync(join(directory, "shard-1"));
  cpSync(join(cluster.directoryOf("n1.1"), "identity.json"), join(directory, "shard-1", "identity.json"));
  const survivor = await Survivor.open({ ...systemPlatform, directory });
  await survivor.bootstrap();
  await survivor.close();
  const { shard } = (await cluster.startNode("n2")).replica.store;
  await until(() => shard.ownership.last === 8191);
});

test("a split of a database with a history is refused with the reason", async () => {
  await using cluster = await ShardedCluster.start(1);
  await callLeader(cluster, 0, "ETCD", "KEEP", "");
  const progress = await cluster.runSplit(0, await cluster.planSplit(0));
  assert.ok(progress.phase === "canceled" && progress.isRefused);
  assert.match(progress.reason, /database 0 has a history/);
});
