import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { keysInSlots } from "../support/shards.ts";
import { until } from "../support/until.ts";

test("a hung member fails the commands that were forwarded to it, but a blocked command outlasts the timeout", async () => {
  await using cluster = await ShardedProcesses.start({
    shards: 2,
    machines: 1,
    args: ["--write-timeout", "1500"],
  });
  const connect = (id: string): Promise<RawClient> =>
    RawClient.connect(cluster.addressOf(id).port, cluster.addressOf(id).host);
  const [key] = keysInSlots(12_000, 16_383) as [string];
  using client = await connect("n1");
  using target = await connect("n1.1");
  assert.equal(await client.call("BLPOP", key, 2.5), null);

  const pid = Number(/process_id:(\d+)/.exec(String(await target.call("INFO", "server")))![1]);
  process.kill(pid, "SIGSTOP");
  try {
    client.send(Buffer.concat([["GET", key], ["SET", key, 1], ["GET", key], ["PING"]].map(encodeRequest)));
    const codes = (await client.replies(4)).map((reply) => String(reply).split(" ")[0]);
    assert.deepEqual(codes, ["-CLUSTERDOWN", "-UNKNOWN_OUTCOME", "-CLUSTERDOWN", "PONG"]);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  await until(async () => (await client.call("SET", key, 2)) === "OK");
});

test("a frozen member's forwarded commands take no element, and block again when it continues", async () => {
  await using cluster = await ShardedProcesses.start({ shards: 2, machines: 1 });
  const connect = (id: string): Promise<RawClient> =>
    RawClient.connect(cluster.addressOf(id).port, cluster.addressOf(id).host);
  const [key] = keysInSlots(12_000, 16_383) as [string];
  using frozen = await connect("n1");
  using live = await connect("n1.1");
  using producer = await connect("n1.1");
  const pid = Number(/process_id:(\d+)/.exec(String(await frozen.call("INFO", "server")))![1]);
  for (const [before, worker] of [frozen, live].entries()) {
    worker.send(encodeRequest(["BLPOP", key, 0]));
    await until(async () =>
      String(await producer.call("INFO", "clients")).includes(`blocked_clients:${before + 1}`),
    );
  }

  process.kill(pid, "SIGSTOP");
  try {
    await producer.call("RPUSH", key, "first");
    assert.deepEqual(await live.reply(), [key, "first"]);
    await producer.call("RPUSH", key, "second");
    assert.equal(await producer.call("LLEN", key), 1);
  } finally {
    process.kill(pid, "SIGCONT");
  }
  assert.deepEqual(await frozen.reply(), [key, "second"]);
});

test("the wait for a link counts toward the timeout of a forwarded write", async () => {
  await using cluster = await ShardedProcesses.start({
    shards: 2,
    machines: 1,
    args: ["--write-timeout", "3000"],
  });
  const [key] = keysInSlots(12_000, 16_383) as [string];
  using client = await RawClient.connect(cluster.addressOf("n1").port, cluster.addressOf("n1").host);
  using target = await RawClient.connect(cluster.addressOf("n1.1").port, cluster.addressOf("n1.1").host);
  const pid = Number(/process_id:(\d+)/.exec(String(await target.call("INFO", "server")))![1]);
  // The receiver would execute the write when the pause ends.
  await target.call("CLIENT", "PAUSE", 15_000, "WRITE");
  process.kill(pid, "SIGSTOP");
  const reply = client.call("SET", key, 1);
  await setTimeout(1_500);
  process.kill(pid, "SIGCONT");
  assert.match(String(await reply), /^-(UNKNOWN_OUTCOME|CLUSTERDOWN) /);
});
