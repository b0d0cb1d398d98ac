import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";
import type { Reply } from "../../src/protocol/reply.ts";
import { requireProgram } from "../support/programs.ts";
import { ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const redisCli = requireProgram("redis-cli");

type SlotRange = [first: number, last: number, ...nodes: [host: string, port: number, name: string][]];

async function ask(cluster: ShardedCluster, id: string, ...args: string[]): Promise<Reply> {
  using client = await cluster.client(id);
  return await client.call(...args);
}

test("all members show the same slots, and never the learners of a split", redisCli, async () => {
  await using cluster = await ShardedCluster.start();
  const slotsAt = async (id: string): Promise<SlotRange[]> =>
    (await ask(cluster, id, "CLUSTER", "SLOTS")) as SlotRange[];
  const plan = await cluster.planSplit(0);
  const leader = await cluster.leaderOf(0);
  const marked = async (): Promise<number> =>
    String(await ask(cluster, leader, "KVORUM", "STATUS")).split(",split,1,").length - 1;
  await until(async () => (await marked()) === 3);
  for (const command of ["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "ROLE", "INFO replication"]) {
    const reply = String(await ask(cluster, leader, ...command.split(" ")));
    assert.match(reply, /\b7000\b/, command);
    assert.doesNotMatch(reply, /\b7001\b/, command);
  }

  assert.deepEqual(await cluster.runSplit(0, plan), { phase: "released" });
  const masters = await Promise.all([0, 1].map(async (shard) => cluster.leaderOf(shard)));
  const expected = masters.map((id, at) => [at * 8192, at * 8192 + 8191, cluster.addressOf(id).host, 3]);
  for (const id of cluster.nodes.keys())
    await until(async () => {
      const slots = await slotsAt(id);
      if (!Array.isArray(slots)) return false;
      const shown = slots.map(([first, last, ...nodes]) => [first, last, nodes[0]![0], nodes.length]);
      return String(shown) === String(expected);
    });
  const { host, port } = cluster.addressOf("n2.1");
  const { stdout } = await promisify(execFile)(redisCli.path, ["--cluster", "check", `${host}:${port}`]);
  assert.match(stdout, /in 2 masters.*All nodes agree about slots.*All 16384 slots covered/s);
  assert.match(String(await ask(cluster, "n1.1", "KVORUM", "STATUS")), /,shard,1,slots,8192-16383,/);
  assert.match(String(await ask(cluster, "n1.1", "CLUSTER", "INFO")), /known_nodes:6\r\ncluster_size:2/);
  const name = (await slotsAt("n1"))[1]![2]![2];
  assert.equal(await ask(cluster, masters[1]!, "CLUSTER", "MYID"), name);

  // A shard without a leader keeps its slots.
  const survivor = cluster.idsOf(1).find((id) => id !== masters[1])!;
  for (const id of cluster.idsOf(1)) if (id !== survivor) await cluster.kill(id);
  for (const id of [survivor, "n1"]) {
    await until(
      async () => /state:ok.*slots_fail:8192/s.test(String(await ask(cluster, id, "CLUSTER", "INFO"))),
      50,
    );
    assert.deepEqual(
      (await slotsAt(id)).map(([first, last]) => [first, last]),
      [
        [0, 8191],
        [8192, 16383],
      ],
    );
  }
});

test("a restarted member applies its log before it shows the slots", async () => {
  await using cluster = await ShardedCluster.start();
  // Replaying these scripts takes longer than CLUSTER SLOTS waits.
  for (let i = 0; i < 12; i++)
    await ask(cluster, "n1", "EVAL", "for i = 1, 1e5 do redis.call('incr', KEYS[1]) end", "1", "n");
  await cluster.split();
  const leader = await cluster.leaderOf(0);
  const follower = cluster.idsOf(0).find((id) => id !== leader)!;
  await cluster.kill(follower);
  await cluster.startNode(follower);
  await until(async () => {
    assert.doesNotMatch(String(await ask(cluster, follower, "CLUSTER", "NODES")), /connected 0-16383/);
    const slots = await ask(cluster, follower, "CLUSTER", "SLOTS");
    if (!Array.isArray(slots)) return false;
    assert.equal(slots.length, 2);
    return true;
  });
});
