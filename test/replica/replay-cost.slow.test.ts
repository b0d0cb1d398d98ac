import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { stepsPerMs } from "../../src/engine/costs.ts";
import { Executor } from "../../src/engine/executor/executor.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import { type DurableRun, MortalClock } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

/** The time by which each script advances the clocks. */
const scriptMs = 200;
const calls = 150;
/** The promised 5 s, and a margin for the scripts during which a snapshot begins. */
const replayMsMax = 6_500;

/** A cluster in which scripts take simulated time, so that the results do not depend on the machine's speed. */
async function start(t: TestContext, ...ids: string[]) {
  const spent = new Map<Executor, number>();
  const periodic: (() => void)[] = [];
  const speed = { isSlow: true, isCounted: false };
  let elapsedMs = 0;
  const { execute } = Executor.prototype;
  const { monotonicMs, wallMs, every } = MortalClock.prototype;
  Executor.prototype.execute = function (command, ...rest) {
    if (command.name === "eval" && speed.isSlow) {
      spent.set(this, (spent.get(this) ?? 0) + scriptMs);
      elapsedMs += scriptMs;
      for (const task of periodic) task();
    }
    if (command.name === "eval" && speed.isSlow && speed.isCounted) this.costlySteps += scriptMs * stepsPerMs;
    return execute.call(this, command, ...rest);
  };
  MortalClock.prototype.monotonicMs = () => cluster.time.monotonicMs() + elapsedMs;
  MortalClock.prototype.wallMs = () => cluster.time.wallMs() + elapsedMs;
  MortalClock.prototype.every = function (intervalMs, task) {
    if (intervalMs === scriptMs) periodic.push(() => this.nextTurn(task));
    return every.call(this, intervalMs, task);
  };
  const cluster = new ClusterRun(["n1"], { snapshotLogBytes: 64 * 2 ** 20 }, patientRaft);
  t.after(async () => {
    await cluster.close();
    Object.assign(Executor.prototype, { execute });
    Object.assign(MortalClock.prototype, { monotonicMs, wallMs, every });
  });
  const leader = await cluster.startNode("n1");
  // A snapshot of these values takes many event loop iterations.
  for (let i = 0; i < 40; i++) await leader.client().call("SET", `key${i}`, Buffer.alloc(100_000, i));
  for (const id of ids) {
    await leader.durable.member.changeMembers({ type: "addLearner", id, about: "" });
    await cluster.startNode(id, { members: [] });
  }
  await cluster.settled();
  const assertBounded = ({ engine }: DurableRun): void => {
    const ms = spent.get(engine.executor) ?? 0;
    assert.ok(ms <= replayMsMax, `replayed ${ms} ms of scripts`);
  };
  return { cluster, leader, assertBounded, speed };
}

/** Executes scripts from three clients, so that the node is never idle. */
async function runScripts(node: DurableRun, count: number): Promise<void> {
  let left = count;
  const run = async (): Promise<void> => {
    while (left-- > 0)
      assert.match(await node.client().call("EVAL", "return redis.call('INCR', 'n')", "0"), /^:/);
  };
  await Promise.all([run(), run(), run()]);
}

test("a restart replays a bounded amount of work, whenever the node crashes", async (t) => {
  const { cluster, assertBounded } = await start(t);
  let total = 0;
  // The short runs reach the limit only together.
  for (const count of [calls, 10, 10, 10, 10, 23, 37, 61]) {
    await runScripts(cluster.nodes.get("n1")!, count);
    total += count;
    cluster.kill("n1");
    const node = await cluster.startNode("n1");
    assertBounded(node);
    assert.equal(await node.client().call("INCRBY", "n", "0"), `:${total}\r\n`);
  }
});

test("a restart in the middle of a burst of scripts replays a bounded amount of work", async (t) => {
  const { cluster, leader, assertBounded } = await start(t);
  const replies = Array.from({ length: calls }, () => runScripts(leader, 1));
  await replies[calls / 2];
  cluster.kill("n1");
  assertBounded(await cluster.startNode("n1"));
});

test("a restart replays a bounded amount of work after fast scripts have become slow", async (t) => {
  const { cluster, leader, assertBounded, speed } = await start(t);
  speed.isSlow = false;
  await Promise.all(Array.from({ length: calls }, () => runScripts(leader, 1)));
  Object.assign(speed, { isSlow: true, isCounted: true });
  const replies = Array.from({ length: calls }, () => runScripts(leader, 1));
  await replies[calls / 2];
  cluster.kill("n1");
  const node = await cluster.startNode("n1");
  assertBounded(node);
  assert.ok(Number((await node.client().call("INCRBY", "n", "0")).slice(1)) > 1.5 * calls);
});

for (const absence of ["a crash", "a partition", "a crash of both members"])
  test(`a follower applies a bounded amount of work after ${absence}`, async (t) => {
    const { cluster, leader, assertBounded } = await start(t, "n2");
    if (absence === "a partition") cluster.loses = () => true;
    else cluster.kill("n2");
    await runScripts(leader, calls);
    cluster.loses = () => false;
    if (absence === "a crash of both members") {
      cluster.kill("n1");
      await cluster.startNode("n1");
    }
    const follower = cluster.nodes.get("n2") ?? (await cluster.startNode("n2", { members: [] }));
    await cluster.settled();
    assertBounded(follower);
    assert.equal(await follower.client().call("INCR", "n"), `:${calls + 1}\r\n`);
    cluster.kill("n2");
    const restarted = await cluster.startNode("n2", { members: [] });
    await cluster.settled();
    assertBounded(restarted);
    assert.equal(stateHash(restarted.engine), stateHash(cluster.nodes.get("n1")!.engine));
  });

test("a follower that is as busy as the leader gets no snapshot, and takes its own", async (t) => {
  const { cluster, leader, speed } = await start(t, "n2");
  const types = new Set<string>();
  cluster.loses = ({ type }) => !types.add(type);
  // After a pipeline of fast calls, the slow ones form a single entry.
  speed.isSlow = false;
  await Promise.all(Array.from({ length: calls }, () => runScripts(leader, 1)));
  await cluster.settled();
  speed.isSlow = true;
  await Promise.all(Array.from({ length: calls }, () => runScripts(leader, 1)));
  await cluster.settled();
  assert.deepEqual([types.has("backlogReport"), types.has("snapshotPiece")], [true, false]);
  await until(() => cluster.nodes.get("n2")!.durable.lastSaveMs > 0);
});
