import assert from "node:assert/strict";
import { test } from "node:test";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import type { DurableRun, TestClient } from "../support/replica/durable-run.ts";
import { nextTurn } from "../support/test-clock.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];

async function start(): Promise<ClusterRun> {
  const cluster = await ClusterRun.start(ids);
  await until(() => nodesOf(cluster).every(({ engine }) => engine.version === engineVersionMax));
  return cluster;
}

function nodesOf(cluster: ClusterRun): DurableRun[] {
  return [...cluster.nodes.values()];
}

/** A client's reply in RESP, or undefined while it is blocked. */
interface Waiting {
  readonly client: TestClient;
  reply: string | undefined;
}

/** Blocks a new client of a node. Resolves when all members know about it. */
async function wait(cluster: ClusterRun, id: string, ...words: readonly string[]): Promise<Waiting> {
  const before = cluster.nodes.get(id)!.engine.waiters.count;
  const client = cluster.nodes.get(id)!.client();
  const waiting: Waiting = { client, reply: undefined };
  client.call(...words).then((reply) => {
    waiting.reply = reply;
  });
  await until(() => nodesOf(cluster).every(({ engine }) => engine.waiters.count > before));
  return waiting;
}

function popped(element: string): string {
  return `*2\r\n$1\r\nl\r\n$${element.length}\r\n${element}\r\n`;
}

async function sameEverywhere(cluster: ClusterRun): Promise<void> {
  await cluster.settled();
  assert.equal(new Set(nodesOf(cluster).map(({ engine }) => stateHash(engine))).size, 1);
}

test("clients of all members get elements in the order in which they began to wait", async () => {
  await using cluster = await start();
  const waiting: Waiting[] = [];
  for (const id of ["n2", "n1", "n3", "n1"]) waiting.push(await wait(cluster, id, "BLPOP", "l", "0"));
  for (const [i, id] of ids.entries()) {
    assert.equal(await cluster.nodes.get(id)!.client().call("RPUSH", "l", String(i)), ":1\r\n");
    await until(() => waiting[i]!.reply !== undefined);
  }
  assert.deepEqual(
    waiting.map(({ reply }) => reply),
    [popped("0"), popped("1"), popped("2"), undefined],
  );
  await sameEverywhere(cluster);
});

test("XREAD blocks on any member, and needs the log only with BLOCK", async () => {
  await using cluster = await start();
  const waiting = await wait(cluster, "n3", "XREAD", "BLOCK", "0", "STREAMS", "block", "$");
  const { durable } = cluster.nodes.get("n2")!;
  const client = cluster.nodes.get("n2")!.client();
  const before = durable.member.status.lastIndex;
  assert.equal(await client.call("XREAD", "STREAMS", "block", "0"), "*-1\r\n");
  assert.equal(durable.member.status.lastIndex, before);
  assert.equal(await client.call("XADD", "block", "1-1", "a", "b"), "$3\r\n1-1\r\n");
  await until(() => waiting.reply !== undefined);
  assert.match(waiting.reply!, /1-1/);
  await sameEverywhere(cluster);
});

test("nothing that is pushed after the leader's death goes to its clients", async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const others = ids.filter((id) => id !== leader);
  const waiting: Waiting[] = [];
  for (const id of [leader, others[0]!, leader, others[1]!])
    waiting.push(await wait(cluster, id, "BLPOP", "l", "0"));
  cluster.kill(leader);
  // These wait for the next leader, and are the first that it appends.
  const pushes = others.map((id) => cluster.nodes.get(id)!.client().call("RPUSH", "l", id));
  assert.deepEqual(await Promise.all(pushes), [":1\r\n", ":1\r\n"]);
  await until(() => waiting[1]!.reply !== undefined && waiting[3]!.reply !== undefined);
  assert.deepEqual([waiting[1]!.reply, waiting[3]!.reply].sort(), others.map(popped).sort());
  await sameEverywhere(cluster);
  assert.equal(nodesOf(cluster)[0]!.engine.waiters.count, 0);
});

test("a member that was partitioned blocks its clients again, and gives them what it missed", async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const [cutOff, other] = ids.filter((id) => id !== leader) as [string, string];
  const first = await wait(cluster, cutOff, "BLPOP", "l", "0");
  const second = await wait(cluster, cutOff, "BLPOP", "l", "0.6");
  const third = await wait(cluster, other, "BLPOP", "l", "0");
  cluster.loses = ({ from, to }) => from === cutOff || to === cutOff;
  await until(() => cluster.nodes.get(leader)!.engine.waiters.count === 1);
  const client = cluster.nodes.get(leader)!.client();
  assert.equal(await client.call("RPUSH", "l", "a"), ":1\r\n");
  await until(() => third.reply !== undefined);
  assert.equal(third.reply, popped("a"));
  cluster.loses = () => false;
  await until(() => second.reply !== undefined);
  assert.equal(second.reply, "*-1\r\n");
  await until(() => cluster.nodes.get(leader)!.engine.waiters.count === 1);
  assert.equal(await client.call("RPUSH", "l", "b"), ":1\r\n");
  await until(() => first.reply !== undefined);
  assert.equal(first.reply, popped("b"));
  await sameEverywhere(cluster);
});

test("a member that is cut off for long answers that the outcome is unknown", async () => {
  await using cluster = await ClusterRun.start(ids, { writeTimeoutMs: 300 });
  await until(() => nodesOf(cluster).every(({ engine }) => engine.version === engineVersionMax));
  const leader = await cluster.leader();
  const cutOff = ids.find((id) => id !== leader)!;
  const limited = await wait(cluster, cutOff, "BLPOP", "l", "0.1");
  const patient = await wait(cluster, cutOff, "BLPOP", "l", "0");
  cluster.loses = ({ from, to }) => from === cutOff || to === cutOff;
  await until(() => limited.reply !== undefined);
  assert.match(limited.reply!, /^-UNKNOWN_OUTCOME this node was cut off/);
  cluster.loses = () => false;
  await cluster.settled();
  await until(() => cluster.nodes.get(leader)!.engine.waiters.count === 1);
  assert.equal(await cluster.nodes.get(leader)!.client().call("RPUSH", "l", "a"), ":1\r\n");
  await until(() => patient.reply !== undefined);
  assert.equal(patient.reply, popped("a"));
});

test("an element for a client that has just disconnected goes back", async () => {
  await using cluster = await start();
  const cases: readonly (readonly [readonly string[], readonly string[], readonly string[]])[] = [
    [
      ["BLPOP", "l", "0"],
      ["RPUSH", "l", "1", "2", "3"],
      ["LRANGE", "l", "0", "-1"],
    ],
    [
      ["BRPOP", "l", "0"],
      ["RPUSH", "l", "1", "2", "3"],
      ["LRANGE", "l", "0", "-1"],
    ],
    [
      ["BLMPOP", "0", "1", "l", "LEFT", "COUNT", "2"],
      ["RPUSH", "l", "1", "2", "3"],
      ["LRANGE", "l", "0", "-1"],
    ],
    [
      ["BLMPOP", "0", "1", "l", "RIGHT", "COUNT", "2"],
      ["RPUSH", "l", "1", "2", "3"],
      ["LRANGE", "l", "0", "-1"],
    ],
    [
      ["BZPOPMAX", "l", "0"],
      ["ZADD", "l", "1", "1", "2.5", "2"],
      ["ZRANGE", "l", "0", "-1", "WITHSCORES"],
    ],
    [
      ["BZMPOP", "0", "1", "l", "MIN"],
      ["ZADD", "l", "1", "1", "2.5", "2"],
      ["ZRANGE", "l", "0", "-1", "WITHSCORES"],
    ],
  ];
  const client = cluster.nodes.get("n1")!.client();
  for (const [waits, pushes, shows] of cases) {
    await client.call(...pushes);
    const all = await client.call(...shows);
    await client.call("DEL", "l");
    const waiting = await wait(cluster, "n2", ...waits);
    const { member } = cluster.nodes.get("n2")!.durable;
    // The push precedes the entry that records the client's disconnection.
    const pushed = cluster.nodes
      .get("n2")!
      .client()
      .call(...pushes);
    waiting.client.isGone = true;
    member.waiting.leave(waiting.client);
    await pushed;
    await until(() => member.isAtRest && cluster.nodes.get("n2")!.engine.waiters.count === 0);
    await cluster.settled();
    assert.equal(await client.call(...shows), all, waits.join(" "));
    await client.call("DEL", "l");
  }
});

test("a node that starts again removes the clients of its former process", async () => {
  await using disks = new ClusterRun(["n1"]);
  const node = await disks.startNode("n1");
  await wait(disks, "n1", "BLPOP", "l", "0");
  await node.durable.save(true);
  await wait(disks, "n1", "BLPOP", "l", "0");
  disks.kill("n1");
  const again = await disks.startNode("n1");
  assert.equal(await again.client().call("RPUSH", "l", "a"), ":1\r\n");
  assert.equal(await again.client().call("LLEN", "l"), ":1\r\n");
  assert.equal(again.engine.waiters.count, 0);
});

test("a reply waits for as many voters as the command requires", async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const [silent, other] = ids.filter((id) => id !== leader) as [string, string];
  for (const id of [leader, other]) {
    const client = cluster.nodes.get(id)!.client();
    client.writeQuorum = 3;
    let reply: string | undefined;
    client.call("BLPOP", "l", "0").then((each) => {
      reply = each;
    });
    await until(() => nodesOf(cluster).every(({ engine }) => engine.waiters.count === 1));
    cluster.loses = ({ from, to }) => from === silent || to === silent;
    assert.equal(await cluster.nodes.get(leader)!.client().call("RPUSH", "l", id), ":1\r\n");
    await until(() => cluster.nodes.get(id)!.engine.waiters.count === 0);
    for (let i = 0; i < 10; i++) await nextTurn();
    assert.equal(reply, undefined, "two of three hold it");
    cluster.loses = () => false;
    await until(() => reply !== undefined);
    assert.equal(reply, popped(id));
  }
});

test("one push serves the clients of all members in order", async () => {
  await using cluster = await start();
  const waiting: Waiting[] = [];
  for (const id of [...ids, ...ids]) waiting.push(await wait(cluster, id, "BLPOP", "l", "0"));
  await cluster.nodes
    .get("n1")!
    .client()
    .call("RPUSH", "l", ..."abcdef");
  await until(() => waiting.every(({ reply }) => reply !== undefined));
  assert.deepEqual(
    waiting.map(({ reply }) => reply),
    [..."abcdef"].map(popped),
  );
  await sameEverywhere(cluster);
});

test("a client of any member is served by the push itself", async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const follower = ids.find((id) => id !== leader)!;
  const call = (...words: string[]) =>
    cluster.nodes
      .get(follower)!
      .client()
      .call(...words);
  for (const id of ids) {
    const waiting = await wait(cluster, id, "BLPOP", "l", "0");
    const replies = await Promise.all([call("RPUSH", "l", "a"), call("DEL", "l")]);
    assert.deepEqual(replies, [":1\r\n", ":0\r\n"]);
    await until(() => waiting.reply === popped("a"));
    await cluster.settled();
  }
});

test("a member that answers heartbeats but confirms nothing does not stop a queue", async () => {
  await using cluster = await start();
  const leader = await cluster.leader();
  const stalled = ids.find((id) => id !== leader)!;
  const first = await wait(cluster, stalled, "BLPOP", "l", "0");
  const second = await wait(cluster, leader, "BLPOP", "l", "0");
  cluster.loses = ({ type }) => type === "forward";
  const producer = cluster.nodes.get(leader)!.client();
  await producer.call("RPUSH", "l", "a");
  await until(() => second.reply !== undefined);
  cluster.loses = () => false;
  await producer.call("RPUSH", "l", "b");
  await until(() => first.reply !== undefined);
  assert.deepEqual([second.reply, first.reply], [popped("a"), popped("b")]);
});

test("a member that confirms nothing does not keep an element from clients that poll", async (t) => {
  const cluster = await start();
  t.after(() => cluster.close());
  const leader = await cluster.leader();
  await wait(cluster, ids.find((id) => id !== leader)!, "BLPOP", "l", "0");
  cluster.loses = ({ type }) => type === "forward";
  const client = cluster.nodes.get(leader)!.client();
  await client.call("RPUSH", "l", "a");
  await until(() => cluster.nodes.get(leader)!.engine.waiters.count === 0);
  assert.equal(await client.call("LPOP", "l"), "$1\r\na\r\n");
});

for (const phase of ["before", "after"])
  test(`no element is lost if its confirmation arrives just ${phase} the member's removal`, async (t) => {
    const cluster = await start();
    t.after(() => cluster.close());
    const id = await cluster.leader();
    const leader = cluster.nodes.get(id)!;
    const departing = ids.find((other) => other !== id)!;
    const waiting = await wait(cluster, departing, "BLPOP", "l", "0");
    const remove = () => leader.durable.member.changeMembers({ type: "remove", id: departing });
    const removed = new Promise<void>((resolve) => {
      cluster.loses = ({ type, from }) => {
        if (type !== "forward" || from !== departing) return false;
        cluster.loses = () => false;
        const soon = () => cluster.time.nextTurn(() => resolve(remove()));
        if (phase === "before") queueMicrotask(soon);
        else soon();
        return false;
      };
    });
    await leader.client().call("RPUSH", "l", "a");
    await removed;
    const left = await leader.client().call("LPOP", "l");
    assert.deepEqual(
      [waiting.reply, left],
      phase === "before" ? [popped("a"), "$-1\r\n"] : [undefined, "$1\r\na\r\n"],
    );
  });

test("a removal waits for a pop that the previous leader has appended", async (t) => {
  const cluster = await start();
  t.after(() => cluster.close());
  const id = await cluster.leader();
  const [departing, successor] = ids.filter((other) => other !== id) as [string, string];
  const worker = cluster.nodes.get(departing)!.client();
  await worker.call("RPUSH", "l", "a");
  cluster.loses = ({ to }) => to === departing;
  const reply = worker.call("LPOP", "l");
  const next = cluster.nodes.get(successor)!;
  await until(async () => (await next.client().call("LLEN", "l")) === ":0\r\n");
  await cluster.nodes.get(id)!.durable.member.transferLeadership(successor);
  await next.client().call("SET", "k", "v");
  const removed = next.durable.member.changeMembers({ type: "remove", id: departing });
  cluster.loses = () => false;
  await removed;
  assert.equal(await reply, "$1\r\na\r\n");
});
