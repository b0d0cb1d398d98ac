import assert from "node:assert/strict";
import { test } from "node:test";
import { ReplyError } from "../../src/protocol/reply.ts";
import { TimedCluster } from "./timed-cluster.ts";

test("a follower's early commit neither delays WAIT nor precedes a change of users at the leader", async () => {
  const quick = { minMs: 0.05, meanMs: 0.2 };
  const cluster = new TimedCluster(1, {
    disk: { call: quick, sync: quick },
    clock: { turnMs: 0.01, latenessMs: 1 },
  });
  const violations = await cluster.run(async () => {
    const leader = cluster.nodes.find(({ member }) => member!.leads)!;
    const follower = cluster.nodes.find((node) => node !== leader)!;
    await cluster.pause(1_000);
    await cluster.call(follower, "SET", "a", 0);
    for (let i = 0; i < 50; i++) {
      const startMs = cluster.nowMs;
      const [, replicas] = await cluster.pipeline(follower, [
        ["SET", "a", "1"],
        ["WAIT", "2", "0"],
      ]);
      assert.equal(replicas, 2);
      assert.ok(cluster.nowMs - startMs < 12, `WAIT took ${cluster.nowMs - startMs} simulated ms`);
    }
    for (let i = 0; i < 50; i++) {
      await cluster.call(follower, "ACL", "SETUSER", "app", "on", `~keys${i}`);
      assert.ok(leader.member!.appliedIndex >= follower.member!.appliedIndex, "the leader has the change");
    }
  });
  assert.deepEqual(violations, []);
});

test("a sole voter needs a majority for reads as soon as it has appended a promotion", async () => {
  const cluster = new TimedCluster(1);
  const violations = await cluster.run(async () => {
    const leader = cluster.nodes.find(({ member }) => member!.leads)!;
    const others = leader.member!.consensus.configuration.members.filter(({ id }) => id !== leader.id);
    for (const { id, about } of others) await leader.member!.changeMembers({ type: "demote", id, about });
    await cluster.call(leader, "SET", "a", 1);
    await cluster.pause(1_000);
    cluster.isolate(leader);
    leader.member!.changeMembers({ type: "promote", id: others[0]!.id }).catch(() => {});
    await cluster.pause(5);
    assert.equal(leader.member!.consensus.isAlone, false);
    assert.ok((await cluster.call(leader, "GET", "a")) instanceof ReplyError);
  });
  assert.deepEqual(violations, []);
});
