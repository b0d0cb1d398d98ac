import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Engine } from "../../src/engine/engine.ts";
import { CatchUp } from "../../src/replica/snapshots/catch-up.ts";
import { testSize } from "../../test/support/test-size.ts";
import { SlowScripts } from "./slow-scripts.ts";
import { TimedCluster } from "./timed-cluster.ts";

/** The promised 5 s, and a margin for the scripts during which a snapshot begins. */
const replayMsMax = 6_000;
const scriptMs = 100;
const calls = 120;
const script = ["EVAL", "return redis.call('INCR', 'n')", "0"];

for (let seed = 1; seed <= testSize(2, 30); seed++)
  test(`a follower that missed a pipeline of slow scripts catches up in bounded time, seed ${seed}`, async (t) => {
    const reported = t.mock.method(CatchUp.prototype, "reported");
    const cluster = new TimedCluster(seed);
    const { nodes, random } = cluster;
    using scripts = new SlowScripts(nodes, scriptMs);
    const violations = await cluster.run(async () => {
      const follower = nodes.find(({ member }) => !member!.leads)!;
      const others = nodes.filter((node) => node !== follower);
      follower.crash("all-lost");
      const replies = await cluster.pipeline(random.pick(others), Array(calls).fill(script));
      assert.deepEqual(
        replies,
        Array.from(replies, (_, i) => i + 1),
      );
      follower.restart();
      await cluster.settled();
      const spentMs = scripts.spentMs.get(follower) ?? 0;
      assert.ok(spentMs <= replayMsMax, `replayed ${spentMs} ms of scripts`);
      for (const node of nodes) assert.equal(await cluster.call(node, "GET", "n"), String(calls));
    });
    assert.deepEqual(violations, []);
    assert.ok(reported.mock.callCount() > 0, "the follower received the entries and reported its backlog");
  });

test("another client's script does not wait for the end of a pipeline", async () => {
  const cluster = new TimedCluster(1);
  using _ = new SlowScripts(cluster.nodes, scriptMs);
  const violations = await cluster.run(async () => {
    const node = cluster.pickNode();
    const replies = cluster.pipeline(node, Array(calls).fill(script));
    await cluster.pause(500);
    const position = Number(await cluster.call(node, ...script));
    assert.ok(position < calls / 2, `executed as number ${position}`);
    await replies;
  });
  assert.deepEqual(violations, []);
});

for (let seed = 1; seed <= testSize(3, 30); seed++)
  test(`interrupted pipelines continue in order after the leader has crashed, seed ${seed}`, async (t) => {
    const { entryWorkMsMax } = limits;
    Object.assign(limits, { entryWorkMsMax: 0 });
    t.after(() => Object.assign(limits, { entryWorkMsMax }));
    const cluster = new TimedCluster(seed);
    const { nodes, random } = cluster;
    const violations = await cluster.run(async () => {
      const followers = nodes.filter(({ member }) => !member!.leads);
      const pipelines = followers.map((node) => {
        const increment = ["EVAL", "return redis.call('INCR', KEYS[1])", "1", node.id];
        const commands = Array.from({ length: calls }, () => [
          random.pick([increment, ["INCR", node.id]]),
          ["GET", node.id],
        ]);
        return cluster.pipeline(node, commands.flat());
      });
      const { sessions } = followers[0]!.member!.deadlines as Engine;
      while (!sessions.hasInterruptions) await cluster.pause(0.1);
      await cluster.crashLeader(1_000);
      const expected = Array.from({ length: calls }, (_, i) => [i + 1, `${i + 1}`]).flat();
      for (const replies of pipelines) assert.deepEqual(await replies, expected);
      for (const node of nodes)
        for (const { id } of followers) assert.equal(await cluster.call(node, "GET", id), `${calls}`);
    });
    assert.deepEqual(violations, []);
  });
