import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { ReplyError } from "../../src/protocol/reply.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { CounterLoad } from "./counter-load.ts";

test("a merge survives its controller, and leaves an unsplit cluster that can be split again", async () => {
  await using cluster = await ShardedProcesses.start({ shards: 2 });
  await using load = new CounterLoad(cluster.founders.map((id) => cluster.addressOf(id)));
  const hasSource = (id: string): boolean =>
    existsSync(join(cluster.directoryOf(id), "shard-1", "identity.json"));
  await load.check();

  const controller = await cluster.leaderOf(0);
  assert.equal((await cluster.control("MERGE", "1"))?.phase, "copying");
  await cluster.killMachine(controller);
  await cluster.untilServing(1);
  await load.check();
  assert.ok(hasSource(controller));
  cluster.startMachine(controller);
  await cluster.until(() => !cluster.founders.some(hasSource));

  // All machines still have --shards 2.
  assert.match((await cluster.run("shard", "merge")).stderr, /the cluster has only one shard/);
  assert.equal(await cluster.split(), 2);
  const { stdout, stderr } = await cluster.run("shard", "merge");
  assert.equal(stdout, "shard 2 was merged into shard 0, which now has its slots 8192-16383\n", stderr);
  await load.check();

  using client = await RawClient.connect(cluster.addressOf().port, cluster.addressOf().host);
  const lease = String(await client.call("LEASE", "GRANT", 60_000));
  const replies = await client.pipeline([
    ["LOCK", "ACQUIRE", "job", lease],
    ["MSET", "a", 1, "b", 2],
    ["MOVE", "a", 1],
    ["EVAL", "return redis.call('DBSIZE')", 0],
    ["HELLO", 3],
    ["WATCHKEYS", "PREFIX", "k"],
  ]);
  assert.deepEqual(
    replies.filter((reply) => reply instanceof ReplyError),
    [],
  );
});
