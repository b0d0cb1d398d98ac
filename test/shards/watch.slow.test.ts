import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "ioredis";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import type { Send } from "../support/server/virtual-node.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";
import { checkWatchSequences } from "../support/watch-sequences.ts";

const [low] = keysInSlots(0, 4999, 1, "low") as [string];
const [high] = keysInSlots(5000, 16_383, 1, "high") as [string];

function sendTo(client: RawClient): Send {
  return async (pipeline) =>
    (await client.pipeline(pipeline.split("; ").map((line) => line.split(" ")))).map(String);
}

test("the model of WATCH agrees with Redis", redis8, async () => {
  await using redis = await startRedis8();
  using client = await RawClient.connect(redis.port);
  await checkWatchSequences(sendTo(client), 3);
});

test("all short sequences between WATCH and EXEC agree with the model, for the keys of any shard", async () => {
  await using cluster = await ShardedCluster.start(1, { fsync: "interval" });
  await cluster.split(0, 5000);
  using client = await cluster.client("n1");
  const send = sendTo(client);
  await checkWatchSequences(send, 2, low, high);
  await checkWatchSequences(send, 2, high, low);
  // The command for the other shard makes the rest of the pipeline use links too.
  const replies = await send(`DEL ${low}; WATCH ${low}; GET ${high}; SET ${low} 1; DEL ${low}; MULTI; EXEC`);
  assert.equal(replies.at(-1), "null");
});

for (const [place, port] of [
  ["with redirect moved", 7000],
  ["at the port for cluster clients", 7100],
] as const)
  test(`a WATCH that is redirected to another shard aborts only its own transaction, ${place}`, async () => {
    await using cluster = await ShardedCluster.start(1);
    await cluster.split(0, 5000);
    await cluster.kill("n1");
    const { host } = cluster.addressOf("n1");
    const flags = port === 7000 ? { redirect: "moved" } : { "cluster-client-listen": `${host}:${port}` };
    await (await cluster.startNode("n1", flags)).ready;
    using client = await RawClient.connect(port, host);
    const send = sendTo(client);
    const increment = `MULTI; INCR ${low}; EXEC`;
    const exec = async (commands: string) => (await send(commands)).at(-1)!;
    assert.match(await exec(`WATCH ${high}; ${increment}`), /^-EXECABORT/);
    assert.match(await exec(`WATCH ${high}`), /^-MOVED/);
    assert.equal(await exec(increment), "1");
    await send(`WATCH ${low}; WATCH ${high}`);
    assert.match(await exec(increment), /^-EXECABORT .*WATCH has failed/);
  });

test("ioredis follows a WATCH and its transaction to each new leader", async (t) => {
  await using cluster = await ShardedCluster.start(3, { redirect: "moved" });
  const redis = new Cluster([cluster.addressOf("n1")]);
  t.after(() => redis.disconnect());
  async function transferTo(id: string): Promise<void> {
    using client = await cluster.client(await cluster.leaderOf(0));
    await client.call("KVORUM", "TRANSFER", id);
    await until(() => [...cluster.nodes.values()].every(({ replica }) => replica.status?.leaderId === id));
  }
  const increment = () => redis.multi().incr("n").exec();
  const first = await cluster.leaderOf(0);
  const second = cluster.idsOf(0).find((id) => id !== first)!;
  assert.deepEqual(await increment(), [[null, 1]]);
  await transferTo(second);
  await redis.watch("n");
  assert.deepEqual(await increment(), [[null, 2]]);
  await transferTo(first);
  assert.deepEqual(await increment(), [[null, 3]]);
  await transferTo(second);
  // Both are sent to the previous leader in one write.
  const pipeline = redis.pipeline([["watch", "n"], ["multi"], ["incr", "n"], ["exec"]]);
  assert.deepEqual((await pipeline.exec())!.at(-1), [null, [4]]);
});
