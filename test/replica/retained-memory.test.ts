import assert from "node:assert/strict";
import { test } from "node:test";
import { takeCensus } from "../../sim/checkers/census.ts";
import { SimDisk } from "../../sim/disk/disk.ts";
import { limits } from "../../src/base/limits.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { EngineClient } from "../support/engine/harness.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { MortalClock } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

/** Returns the size of a field, as named in a census, among the objects that `root` references. */
function sizeOf(root: object, name: string): number {
  const isPlatform = (value: object): boolean => value instanceof SimDisk || value instanceof MortalClock;
  return takeCensus([root], isPlatform).get(name)?.size ?? 0;
}

test("a restarted member releases the entries that it has replayed", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"]);
  await cluster.nodes
    .get(await cluster.leader())!
    .client()
    .call("SET", "a", "1");
  await cluster.settled();
  const node = await cluster.startAgain("n1");
  assert.equal(await node.client().call("DEL", "a"), ":1\r\n");
  assert.equal(sizeOf(node.durable, "ApplyLoop.loaded"), 0);
});

test("a follower releases the entry that acknowledged its last forwarded write", async () => {
  await using cluster = await ClusterRun.start(["n1", "n2"]);
  const follower = cluster.nodes.get((await cluster.leader()) === "n1" ? "n2" : "n1")!;
  assert.equal(await follower.client().call("SET", "a", "1"), "+OK\r\n");
  assert.equal(sizeOf(follower.durable, "BatchReader.payload"), 0);
});

test("a member releases the batch that has reported a disconnected client", async () => {
  await using cluster = await ClusterRun.start(["n1"]);
  const node = cluster.nodes.get("n1")!;
  await until(() => node.engine.version === engineVersionMax);
  const client = node.client();
  void client.call("BLPOP", "list", "0");
  await until(() => node.engine.waiters.count === 1);
  client.isGone = true;
  node.durable.replica.waiting.leave(client);
  await until(() => node.engine.waiters.count === 0);
  await new Promise<void>((resolve) => node.clock.after(1_000, resolve, true));
  assert.equal(sizeOf(node.durable, "Batch.origins"), 0);
});

test("the engine releases the buffer in which it has collected a long reply", () => {
  const client = new EngineClient();
  const long = "x".repeat(2 * limits.spareReplyBytesMax);
  client.run("SET", "string", long);
  client.run("HSET", "hash", "field", long);
  client.run("XADD", "stream", "1", "field", long);
  client.run("XGROUP", "CREATE", "stream", "group", "0");
  client.run("XREADGROUP", "GROUP", "group", "first", "STREAMS", "stream", ">");
  for (const command of ["HSCAN hash 0", "RANGE PREFIX string", "XAUTOCLAIM stream group second 0 0"]) {
    assert.ok(client.run(...command.split(" ")).includes(long), command);
    assert.equal(sizeOf(client.engine, "ReplyWriter.buffer"), 0, command);
  }
});
