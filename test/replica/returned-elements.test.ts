import assert from "node:assert/strict";
import { test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax, introducedIn } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { DurableRun } from "../support/replica/durable-run.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const listOfAB = "*2\r\n$1\r\na\r\n$1\r\nb\r\n";

/** Starts a cluster, and returns its members with the leader first. */
async function start(
  cluster: ClusterRun,
  members: readonly string[],
  version: number,
): Promise<DurableRun[]> {
  for (const id of members) cluster.engineVersions.set(id, version);
  for (const id of members) await cluster.startNode(id);
  await until(() => [...cluster.nodes.values()].every(({ engine }) => engine.version === version));
  const leader = await cluster.leader();
  cluster.delays = () => [3];
  return [leader, ...members.filter((id) => id !== leader)].map((id) => cluster.nodes.get(id)!);
}

/**
 * Blocks a worker at each of `workers`, and disconnects them while the writes of `pusher` are being committed. Calls
 * `onLeft` at that moment.
 */
async function leaveDuring(
  cluster: ClusterRun,
  workers: readonly DurableRun[],
  wait: string,
  pusher: DurableRun,
  writes: readonly string[],
  onLeft?: () => Promise<unknown>,
): Promise<void> {
  const nodes = [...cluster.nodes.values()];
  const producer = pusher.client();
  await producer.call("FLUSHALL");
  const clients = workers.map((node) => node.client());
  for (const [i, client] of clients.entries()) {
    void client.call(...wait.split(" "));
    await until(() => nodes.every(({ engine }) => engine.waiters.count > i));
  }
  const written = Promise.all(writes.map((line) => producer.call(...line.split(" "))));
  // A member logs a disconnect after the writes that it has already accepted.
  const leader = cluster.nodes.get(await cluster.leader())!.durable.member;
  const { lastIndex } = leader.status;
  if (nodes.length > 1) await until(() => leader.status.lastIndex > lastIndex, 1);
  for (const [i, client] of clients.entries()) {
    client.isGone = true;
    workers[i]!.durable.member.waiting.leave(client);
  }
  await Promise.all([written, onLeft?.()]);
  const running = [...cluster.nodes.values()];
  await until(() => cluster.isAtRest && running.every(({ engine }) => engine.waiters.count === 0));
  await cluster.settled();
  assert.equal(new Set(running.map(({ engine }) => stateHash(engine))).size, 1);
}

const queues = [
  ["BLPOP q 0", "RPUSH q a b c", "LRANGE q 0 -1"],
  ["BRPOP other q 0", "RPUSH q a b c", "LRANGE q 0 -1"],
  ["BLMPOP 0 1 q RIGHT COUNT 2", "RPUSH q a b a c d", "LRANGE q 0 -1"],
  ["BZPOPMAX q 0", "ZADD q -inf a 0.1 b 3 c", "ZRANGE q 0 -1 WITHSCORES"],
  ["BZMPOP 0 1 q MIN COUNT 2", "ZADD q 1 a 2 b 3 c", "ZRANGE q 0 -1 WITHSCORES"],
] as const;

/** The members of the workers and of the pusher, where 0 is the leader. */
const placements = [
  { members: ["n1"], workers: [0, 0, 0], pusher: 0 },
  { members: ids, workers: [0, 0, 0], pusher: 0 },
  { members: ids, workers: [1, 1, 1], pusher: 1 },
  { members: ids, workers: [1, 0, 1], pusher: 1 },
  { members: ids, workers: [2, 0, 1], pusher: 1 },
  { members: ids, workers: [0, 2, 0, 1], pusher: 0 },
];

for (const { members, workers, pusher } of placements) {
  const where = `workers at ${workers} and a pusher at ${pusher} of ${members.length}`;

  test(`elements return in order and with their TTL, for ${where}`, async () => {
    await using cluster = new ClusterRun(members);
    const nodes = await start(cluster, members, engineVersionMax);
    const call = (line: string) => nodes[0]!.client().call(...line.split(" "));
    for (const [wait, push, read] of queues) {
      await leaveDuring(
        cluster,
        workers.map((i) => nodes[i]!),
        wait,
        nodes[pusher]!,
        [push, "EXPIREAT q 4000000000"],
      );
      await call(push.replace("q", "copy"));
      assert.equal(await call(read), await call(read.replace("q", "copy")), wait);
      assert.equal(await call("EXPIRETIME q"), ":4000000000\r\n", wait);
    }
  });

  test(`elements do not revive their key, for ${where}`, async () => {
    await using cluster = new ClusterRun(members);
    const nodes = await start(cluster, members, engineVersionMax);
    for (const [i, next] of ["DEL q", "FLUSHDB", "PEXPIRE q 1", "SWAPDB 0 1", "SET q text PX 1"].entries()) {
      const [wait, push] = queues[i]!;
      await leaveDuring(
        cluster,
        workers.map((at) => nodes[at]!),
        wait,
        nodes[pusher]!,
        [push, next],
      );
      await new Promise<void>((resolve) => cluster.time.after(5, resolve));
      assert.equal(await nodes[0]!.client().call("EXISTS", "q"), ":0\r\n", next);
    }
  });
}

test("no element is lost before all members are upgraded", async () => {
  await using cluster = new ClusterRun(ids);
  const nodes = await start(cluster, ids, introducedIn.heldReplies);
  for (const [wait, push, read] of queues) {
    await leaveDuring(cluster, nodes, wait, nodes[1]!, [push]);
    const client = nodes[0]!.client();
    await client.call(...push.replace("q", "copy").split(" "));
    const [left, all] = await Promise.all(
      [read, read.replace("q", "copy")].map((line) => client.call(...line.split(" "))),
    );
    assert.deepEqual(left!.split("\r\n").sort(), all!.split("\r\n").sort(), wait);
  }
});

for (const [members, at, role] of [
  [["n1"], 0, "single node"],
  [ids, 0, "leader"],
  [ids, 1, "follower"],
] as const) {
  test(`a ${role} that shuts down returns the elements of its workers first`, async () => {
    await using cluster = new ClusterRun(members);
    const node = (await start(cluster, members, engineVersionMax))[at]!;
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
  const leader = (await start(cluster, ids, engineVersionMax))[0]!;
  const client = leader.client();
  const session = (await client.call("KVORUM", "LINK", "OPEN", "60000")).slice(1, -2);
  const wait = `SESSION ID ${session} 2 2 BLMPOP 0 1 q LEFT COUNT 2`;
  const addTicket = t.mock.method(leader.engine.returns, "addTicket");
  await leaveDuring(cluster, [leader], wait, leader, ["RPUSH q a b"]);
  assert.equal(await client.call("LRANGE", "q", "0", "-1"), listOfAB);
  assert.equal(addTicket.mock.callCount(), 1);
});

test("elements return while too few voters are running for the configured write quorum", async () => {
  await using cluster = new ClusterRun(ids, { writeQuorum: 3, writeTimeoutMs: 1_000 });
  const [leader, follower] = await start(cluster, ids, engineVersionMax);
  await leaveDuring(cluster, [leader!], "BLMPOP 0 1 q LEFT COUNT 2", leader!, ["RPUSH q a b"], async () =>
    cluster.kill(follower!.durable.member.status.id),
  );
  assert.equal(await leader!.client().call("LRANGE", "q", "0", "-1"), listOfAB);
});
