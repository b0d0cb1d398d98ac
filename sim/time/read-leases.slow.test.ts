import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { ReplyError } from "../../src/protocol/reply.ts";
import type { ShardNode } from "../shards/node.ts";
import { TimedCluster } from "./timed-cluster.ts";

/** Runs `scenario` at the leader and at a follower, each of which holds a lease and has read the key `a`. */
function testAtHolders(
  name: string,
  scenario: (cluster: TimedCluster, holder: ShardNode) => Promise<void>,
): void {
  for (const leads of [true, false]) {
    test(`${name}, at ${leads ? "the leader" : "a follower"}`, async () => {
      const quick = { minMs: 0.05, meanMs: 0.2 };
      const cluster = new TimedCluster(1, {
        disk: { call: quick, sync: quick },
        clock: { turnMs: 0.01, latenessMs: 1 },
      });
      const violations = await cluster.run(async () => {
        const holder = cluster.nodes.find(({ member }) => member!.leads === leads)!;
        await cluster.pause(1_000);
        await cluster.call(holder, "SET", "a", 1);
        await cluster.call(holder, "GET", "a");
        await cluster.pause(50);
        assert.equal(await stats(cluster, holder), "held:0 hits:0 misses:0");
        await cluster.pipeline(holder, [
          ["CONFIG", "SET", "read-mode", "lease"],
          ["GET", "a"],
        ]);
        await cluster.pause(50);
        assert.equal(await stats(cluster, holder), "held:1 hits:0 misses:1");
        await scenario(cluster, holder);
      });
      assert.deepEqual(violations, []);
    });
  }
}

async function stats(cluster: TimedCluster, node: ShardNode): Promise<string> {
  return String(await cluster.call(node, "INFO", "stats"))
    .match(/(?<=read_lease_)\S+/g)!
    .join(" ");
}

testAtHolders(
  "a lease shows all writes, and is renewed only while reads continue",
  async (cluster, holder) => {
    for (let i = 0; i < 50; i++) {
      await cluster.call(cluster.pickNode(), "SET", "a", i);
      assert.equal(String(await cluster.call(holder, "GET", "a")), String(i));
      await cluster.pause(i);
    }
    await cluster.pause(2 * limits.readLeaseIdleMs);
    assert.equal(await stats(cluster, holder), "held:0 hits:50 misses:1");
    await cluster.call(holder, "CONFIG", "RESETSTAT");
    assert.equal(await stats(cluster, holder), "held:0 hits:0 misses:0");
  },
);

testAtHolders(
  "a partitioned holder reads until its lease ends, except for locks",
  async (cluster, holder) => {
    const script = await cluster.call(holder, "SCRIPT", "LOAD", "return redis.call('LOCK', 'HOLDER', 'l')");
    cluster.isolate(holder);
    assert.equal(String(await cluster.call(holder, "GET", "a")), "1");
    const refused = [
      [["LOCK", "HOLDER", "l"]],
      [["EVALSHA_RO", String(script), "0"]],
      [["RANGE", "PREFIX", "a"]],
      [
        ["CONSISTENCY", "READ", "LINEARIZABLE"],
        ["CONFIG", "SET", "read-mode", "lease"],
        ["GET", "a"],
      ],
    ].map((commands) => cluster.pipeline(holder, commands));
    await cluster.pause(limits.readLeaseMs);
    refused.push(cluster.pipeline(holder, [["GET", "a"]]));
    for (const replies of await Promise.all(refused)) {
      const reply = replies.at(-1);
      assert.match(reply instanceof ReplyError ? reply.message : String(reply), /^CLUSTERDOWN/);
    }
  },
);

testAtHolders("a leased read never returns an expired key", async (cluster, holder) => {
  for (let ttlMs = 10; ttlMs < 30; ttlMs++) {
    await cluster.call(holder, "SET", "a", 1, "PX", ttlMs);
    await cluster.pause(ttlMs + 2);
    assert.equal(await cluster.call(holder, "GET", "a"), null);
  }
});
