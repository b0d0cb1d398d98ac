import assert from "node:assert/strict";
import { test } from "node:test";
import { Engine } from "../../src/engine/engine.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { MemoryReplica } from "../../src/replica/memory.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { TestClient } from "../support/replica/durable-run.ts";
import { leaveDuring, startAtVersion } from "../support/replica/leaving-workers.ts";
import { testClock } from "../support/test-clock.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

const ids = ["n1", "n2", "n3"];
const listOfAB = "*2\r\n$1\r\na\r\n$1\r\nb\r\n";

for (const [members, at, role] of [
  [["n1"], 0, "single node"],
  [ids, 0, "leader"],
  [ids, 1, "follower"],
] as const) {
  test(`a ${role} that shuts down returns the elements of its workers first`, async () => {
    await using cluster = new ClusterRun(members);
    const node = (await startAtVersion(cluster, members, engineVersionMax))[at]!;
    const { id } = node.durable.member.status;
    await leaveDuring(cluster, [node, node], "BLPOP q 0", node, ["RPUSH q a b"], async () => {
      await node.close();
      node.die();
      await cluster.startNode(id);
      await cluster.leader();
    });
    assert.equal(await cluster.nodes.get(id)!.client().call("LRANGE", "q", "0", "-1"), listOfAB);
  });
}

test("the elements of a worker at another shard return with a single ticket", async (t) => {
  await using cluster = new ClusterRun(ids);
  const leader = (await startAtVersion(cluster, ids, engineVersionMax))[0]!;
  const client = leader.client();
  const session = (await client.call("KVORUM", "LINK", "OPEN", "60000")).slice(1, -2);
  const wait = `SESSION ID ${session} 2 2 BLMPOP 0 1 q LEFT COUNT 2`;
  const addTicket = t.mock.method(leader.engine.returns, "addTicket");
  await leaveDuring(cluster, [leader], wait, leader, ["RPUSH q a b"]);
  assert.equal(await client.call("LRANGE", "q", "0", "-1"), listOfAB);
  assert.equal(addTicket.mock.callCount(), 1);
});

test("the elements of a worker at another shard return under the first name of their deleted key", async () => {
  await using cluster = new ClusterRun(ids);
  for (const node of await startAtVersion(cluster, ids, engineVersionMax)) {
    const client = node.client();
    const session = (await client.call("KVORUM", "LINK", "OPEN", "60000")).slice(1, -2);
    const wait = `SESSION ID ${session} 2 2 BLMPOP 0 1 q LEFT COUNT 2`;
    await leaveDuring(cluster, [node], wait, node, ["RPUSH q a b c", "RENAME q batch", "DEL batch"]);
    assert.equal(await client.call("LRANGE", "q", "0", "-1"), listOfAB);
  }
});

test("elements return while too few voters are running for the configured write quorum", async () => {
  await using cluster = new ClusterRun(ids, { writeQuorum: 3, writeTimeoutMs: 1_000 });
  const [leader, follower] = await startAtVersion(cluster, ids, engineVersionMax);
  await leaveDuring(cluster, [leader!], "BLMPOP 0 1 q LEFT COUNT 2", leader!, ["RPUSH q a b"], async () =>
    cluster.kill(follower!.durable.member.status.id),
  );
  assert.equal(await leader!.client().call("LRANGE", "q", "0", "-1"), listOfAB);
});

test("a node without a log returns the elements of a worker that leaves during a long write", async (t) => {
  using _ = lowerLimits({ elementsAtOnce: 1, elementsPerSlice: 1 });
  const engine = new Engine([1, 2]);
  const member = new MemoryReplica(engine, testClock());
  t.after(() => member.close());
  const [worker, producer] = [new TestClient({ member }), new TestClient({ member })];
  await producer.call("SADD", "source", "a", "b");
  void worker.call("BLPOP", "q", "0");
  const stored = producer.call("SORT", "source", "ALPHA", "STORE", "q");
  worker.isGone = true;
  member.waiting.leave(worker);
  await stored;
  assert.ok(engine.returns.isTracking);
  await until(async () => (await producer.call("LRANGE", "q", "0", "-1")) === listOfAB);
});
