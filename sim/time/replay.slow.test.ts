import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Engine } from "../../src/engine/engine.ts";
import { Sessions } from "../../src/engine/state/sessions/session.ts";
import type { ReplyError } from "../../src/protocol/reply.ts";
import { CatchUp } from "../../src/replica/snapshots/catch-up.ts";
import { testSize } from "../../test/support/test-size.ts";
import type { ShardNode } from "../shards/node.ts";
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

/** A script whose duration depends on a key, so that its arguments do not predict it. */
const loop = ["EVAL", "for i = 1, redis.call('GET', 'loops') do end return redis.call('INCR', 'n')", "0"];

async function turnSlow(cluster: TimedCluster, node: ShardNode, loops: number): Promise<void> {
  await cluster.pipeline(node, [["SET", "loops", "1"], ...Array(calls).fill(loop)]);
  await cluster.call(node, "MSET", "loops", loops, "n", 0);
}

for (let seed = 1; seed <= testSize(2, 30); seed++) {
  test(`slow calls in many uncommitted entries leave a bounded amount of work, seed ${seed}`, async () => {
    const cluster = new TimedCluster(seed);
    const violations = await cluster.run(async () => {
      const leader = cluster.nodes.find(({ member }) => member!.leads)!;
      const followers = cluster.nodes.filter((node) => node !== leader);
      await turnSlow(cluster, leader, 20_000_000);
      for (const { machine } of followers) machine.process!.pause();
      for (let i = 0; i < 30; i++) {
        void cluster.call(leader, ...loop);
        await cluster.pause(10);
      }
      const restarted = cluster.crashLeader(5_000);
      for (const { machine } of followers) machine.process!.resume();
      await restarted;
      const executed = Number(await cluster.call(leader, "GET", "n"));
      assert.ok(executed > 0 && executed < 10, `executed ${executed} calls`);
    });
    assert.deepEqual(violations, []);
  });

  test(`a pipeline of aborted scripts is interrupted and keeps its reduced limit, seed ${seed}`, async (t) => {
    const { entryWorkMsMax } = limits;
    Object.assign(limits, { entryWorkMsMax: 20 });
    t.after(() => Object.assign(limits, { entryWorkMsMax }));
    const interrupt = t.mock.method(Sessions.prototype, "interrupt");
    const cluster = new TimedCluster(seed);
    const violations = await cluster.run(async () => {
      const node = cluster.pickNode();
      await cluster.call(node, "CONFIG", "SET", "busy-reply-threshold", 30);
      await turnSlow(cluster, node, 1e12);
      const errors = (await cluster.pipeline(node, Array(calls).fill(loop))) as ReplyError[];
      const reduced = errors.filter(({ message }) => message.includes("than 2 ms")).length;
      assert.ok(reduced >= calls - 6, `${reduced} calls had the lowest limit`);
      assert.ok(interrupt.mock.callCount() >= 10 * cluster.nodes.length, "too few interruptions");
      await cluster.call(node, "SET", "loops", 1_000_000);
      assert.equal(await cluster.call(node, ...loop), 1);
    });
    assert.deepEqual(violations, []);
  });
}
