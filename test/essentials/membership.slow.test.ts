import assert from "node:assert/strict";
import { test } from "node:test";
import { callAt, outputOf, runAt } from "../support/sharded-tools.ts";
import { ShardedCluster } from "../support/shards.ts";
import { repeatWhile } from "../support/until.ts";

test("a new member replaces the leader while a client writes, and then counts toward the majority", async () => {
  await using cluster = await ShardedCluster.start(3, { "write-timeout": "60000" });
  const leader = await cluster.leaderOf(0);
  const [kept, killed] = cluster.idsOf(0).filter((id) => id !== leader) as [string, string];
  using client = await cluster.client(kept);
  let [count, isReplaced] = [0, false];
  const writes = repeatWhile(
    () => !isReplaced,
    async () => {
      assert.deepEqual(
        await client.pipeline([
          ["INCR", "n"],
          ["BLPOP", "none", "0.01"],
        ]),
        [++count, null],
      );
    },
  );
  const joining = await cluster.startNode("n4", { "replica-of": cluster.peerOf(kept) });
  await joining.ready;
  outputOf(await runAt(cluster, kept, "member", "promote", "n4"));
  outputOf(await runAt(cluster, kept, "member", "remove", leader));
  assert.ok((await cluster.nodes.get(leader)!.stopped)?.removal);
  isReplaced = true;
  await writes;
  await cluster.kill(killed);
  assert.equal(await callAt(cluster, "n4", "INCR", "n"), count + 1);
});
