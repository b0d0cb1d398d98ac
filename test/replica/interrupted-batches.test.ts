import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { ClusterRun, patientRaft } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

const calls = 16;
const elementsAtOnce = 50;
const script = "return redis.call('INCR', KEYS[1])";

function burst(node: DurableRun, key: string): Promise<string>[] {
  return Array.from({ length: calls }, () => node.client().call("EVAL", script, "1", key));
}

/** Starts a cluster whose members admit a whole burst at once, and interrupt it after each script. */
async function start(t: TestContext, ...others: string[]) {
  const lowered = lowerLimits({ entryWorkMsMax: 0, elementsAtOnce });
  const cluster = new ClusterRun(["n1"], {}, patientRaft);
  t.after(() => {
    lowered[Symbol.dispose]();
    return cluster.close();
  });
  const leader = await cluster.startNode("n1");
  for (const id of others) {
    await leader.durable.member.changeMembers({ type: "addLearner", id, about: "" });
    await cluster.startNode(id, { members: [] });
  }
  await cluster.settled();
  // A sole voter on a simulated disk would finish a whole burst in one event loop iteration.
  const { member } = leader.durable;
  if (others.length > 0)
    await until(() =>
      member.changeMembers({ type: "promote", id: "n2" }).then(
        () => true,
        () => false,
      ),
    );
  for (const node of cluster.nodes.values()) for (const _ of [1, 2]) await Promise.all(burst(node, "w"));
  return { cluster, leader, follower: cluster.nodes.get("n2")! };
}

for (const id of ["n1", "n2"])
  test(`interrupted batches of ${id} are executed once and in order, also from a snapshot`, async (t) => {
    const { cluster, leader } = await start(t, "n2", "n3");
    cluster.delays = ({ type }) => (type === "forward" ? [0, 0, 3] : [0]);
    const node = cluster.nodes.get(id)!;
    const before = leader.durable.member.appliedIndex;
    const replies = burst(node, "n");
    await replies[5];
    replies.push(node.client().call("INCR", "n"), ...burst(node, "n"));
    await cluster.nodes.get("n3")!.durable.save(true);
    assert.deepEqual(
      await Promise.all(replies),
      replies.map((_, i) => `:${i + 1}\r\n`),
    );
    assert.ok(leader.durable.member.appliedIndex - before >= 2 * calls);
    cluster.kill("n3");
    await cluster.startNode("n3", { members: [] });
    await cluster.settled();
    for (const { engine } of cluster.nodes.values()) {
      assert.equal(stateHash(engine), stateHash(leader.engine));
      assert.equal(engine.sessions.hasInterruptions, false);
    }
  });

for (const state of ["blocked", "in flight"])
  test(`a push that overtakes an interrupted batch is not served to a disconnected client (${state})`, async (t) => {
    const { leader, follower } = await start(t, "n2");
    const worker = leader.client();
    const block = (): void => void worker.call("BRPOPLPUSH", "jobs", "taken", "0");
    if (state === "blocked") {
      block();
      await until(() => leader.engine.waiters.count === 1);
    }
    const replies = burst(leader, "n");
    await replies[0];
    if (state === "in flight") block();
    await replies[2];
    assert.ok(!leader.durable.member.isAtRest);
    worker.isGone = true;
    leader.durable.member.waiting.leave(worker);
    assert.equal(await follower.client().call("RPUSH", "jobs", "job"), ":1\r\n");
    await follower.client().call("RPUSH", "jobs", "job");
    await Promise.all(replies);
    await until(() => leader.durable.member.isAtRest && leader.engine.waiters.count === 0);
    assert.equal(await leader.client().call("RPUSH", "jobs", "job"), ":3\r\n");
  });

test("the growth limit applies to the rest of an interrupted batch", async (t) => {
  const { leader } = await start(t);
  const scriptMemory = { isLimited: true, allowance: () => [-1, Number.POSITIVE_INFINITY] };
  const clients = [1, 2, 3].map(() => Object.assign(leader.client(), { scriptMemory }));
  for (const reply of await Promise.all(clients.map((client) => client.call("EVAL", script, "1", "n"))))
    assert.match(reply, /^-OOM /);
});

test("a client that sends the number of an interrupted batch gets a reply", async (t) => {
  const { cluster, leader } = await start(t, "n2", "n3");
  await burst(cluster.nodes.get("n3")!, "n")[0];
  cluster.kill("n3");
  await cluster.settled();
  const { sessions } = leader.engine;
  const { id, low } = [...sessions.all()].find((one) => sessions.interruptionOf(one.id, one.low))!;
  const reply = await leader.client().call("SESSION", "ID", `${id}`, `${low}`, `${low}`, "INCR", "n");
  assert.match(reply, /^\*1\r\n-/);
});

for (const members of [10, 2 * elementsAtOnce])
  test(`a burst of SORT STORE on ${members} members is interrupted alike on all nodes`, async (t) => {
    const { cluster, leader } = await start(t, "n2");
    const sorts = () => [1, 2, 3, 4].map(() => leader.client().call("SORT", "s", "STORE", "sorted"));
    for (const _ of [1, 2]) await Promise.all(sorts());
    await leader.client().call("SADD", "s", ...Array.from({ length: members }, (_, i) => `${i}`));
    const before = leader.durable.member.appliedIndex;
    assert.deepEqual(await Promise.all(sorts()), new Array(4).fill(`:${members}\r\n`));
    assert.ok(leader.durable.member.appliedIndex - before >= 4);
    await cluster.settled();
    for (const { engine } of cluster.nodes.values())
      assert.equal(stateHash(engine), stateHash(leader.engine));
  });

test("a sole voter interrupts a burst of list searches", async (t) => {
  const { leader } = await start(t);
  const searches = () => [1, 2, 3, 4].map(() => leader.client().call("LREM", "list", "0", "missing"));
  for (const _ of [1, 2]) await Promise.all(searches());
  await leader.client().call("RPUSH", "list", "element");
  const before = leader.durable.member.appliedIndex;
  assert.deepEqual(await Promise.all(searches()), new Array(4).fill(":0\r\n"));
  assert.ok(leader.durable.member.appliedIndex - before >= 4);
});
