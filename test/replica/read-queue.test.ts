import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { microtasks, SimDisk } from "../../sim/disk/disk.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import { catchUp } from "../../src/replica/caller.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

/** Starts a cluster with the key "flag". Between `hang` and `resume`, no disk completes a call. */
async function start(context: TestContext) {
  const cluster = new ClusterRun(ids);
  let hung: (() => void)[] | undefined;
  const nextTurn = (task: () => void): void => void (hung?.push(task) ?? queueMicrotask(task));
  for (const id of ids) cluster.disks.set(id, new SimDisk({ turns: { ...microtasks, nextTurn } }));
  for (const id of ids) await cluster.startNode(id);
  const resume = (): void => {
    for (const task of hung ?? []) queueMicrotask(task);
    hung = undefined;
  };
  context.after(() => {
    resume();
    return cluster.close();
  });
  const nodes = [...cluster.nodes.values()];
  await until(() => nodes.every(({ engine }) => engine.version === engineVersionMax));
  for (const node of nodes) await node.client().call("SET", "flag", "on");
  const hang = async (): Promise<void> => {
    await cluster.settled();
    hung = [];
  };
  return { nodes, hang, resume };
}

test("reads complete while the writes of other clients can reach no disk", async (context) => {
  const { nodes, hang, resume } = await start(context);
  const sha = (await nodes[0]!.client().call("SCRIPT", "LOAD", "return redis.call('get','flag')")).split(
    "\r\n",
  )[1]!;
  await hang();
  const writes = nodes.map((node) => node.client().call("INCR", "counter"));
  for (const node of nodes) {
    for (const readMode of ["linearizable", "lease", "stale"] as const) {
      const reader = Object.assign(node.client(), { readMode });
      assert.equal(await reader.call("GET", "flag"), bulk("on"));
      assert.equal(await reader.call("EVALSHA_RO", sha, "0"), bulk("on"));
      assert.equal(await reader.call("KEYS", "*"), `*1\r\n${bulk("flag")}`);
      assert.match(await reader.call("ETCD", "RANGE", "\n\x04flag"), /flag.*on/s);
    }
    assert.equal(await catchUp(node.durable.member), "");
  }
  resume();
  assert.deepEqual((await Promise.all(writes)).sort(), [":1\r\n", ":2\r\n", ":3\r\n"]);
});

test("only a read of an expired key waits for its removal, and it is counted once", async (context) => {
  const { nodes, hang, resume } = await start(context);
  await nodes[0]!.client().call("SET", "page", "cached", "PX", "500");
  await hang();
  await until(() => nodes.every(({ engine, durable }) => engine.isDue(durable.member.timeMs!)));
  let answers = 0;
  const readers = nodes.map((node) => node.client());
  const expired = readers.map((reader) => reader.call("GET", "page").finally(() => answers++));
  for (const node of nodes) assert.equal(await node.client().call("GET", "flag"), bulk("on"));
  assert.equal(answers, 0);
  resume();
  assert.deepEqual(await Promise.all(expired), Array(3).fill("$-1\r\n"));
  for (const { out } of readers) assert.deepEqual([out.hits, out.misses], [0, 1]);
});

test("only a count that includes an expired key waits for its removal", async (context) => {
  const { nodes, hang, resume } = await start(context);
  for (const node of nodes) await node.client().call("RANGE", "PREFIX", "", "COUNT");
  const writer = nodes[0]!.client();
  await writer.call("HSETEX", "tokens", "PX", "500", "FIELDS", "1", "a", "1");
  await writer.call("SET", "online:1", "1", "PX", "500");
  await hang();
  const [{ engine }] = nodes as [(typeof nodes)[number]];
  await until(() =>
    nodes.every(({ durable }) => durable.member.timeMs! >= engine.keyspaces[0]!.deadlines.earliest),
  );
  const reads = [
    ["RANGE", "PREFIX", "online:", "COUNT"],
    ["EXISTS", "tokens"],
  ];
  const counts = nodes.flatMap((node) => reads.map((read) => node.client().call(...read)));
  for (const node of nodes) {
    assert.equal(await node.client().call("RANGE", "PREFIX", "flag", "COUNT"), ":1\r\n");
    assert.equal(await node.client().call("EXISTS", "flag", "flag"), ":2\r\n");
  }
  resume();
  assert.deepEqual(await Promise.all(counts), Array(6).fill(":0\r\n"));
});

test("only a read of its keys waits for an expired lease, also in mode lease", async (context) => {
  const { nodes, hang, resume } = await start(context);
  const leader = nodes.find(({ durable }) => durable.member.leads)!;
  const { engine, durable } = leader;
  const reader = Object.assign(leader.client(), { readMode: "lease" });
  const lease = (await reader.call("LEASE", "GRANT", "1000")).slice(1, -2);
  await reader.call("LEASE", "SET", lease, "owner", "worker");
  await hang();
  const renewer = Object.assign(leader.client(), { readMode: "lease" });
  await until(() => {
    if (!renewer.isWaiting) void renewer.call("GET", "flag");
    return durable.member.readLease!.isValid && engine.isDue(durable.member.timeMs!);
  });
  const reply = reader.call("GET", "owner");
  for (const node of nodes) assert.equal(await node.client().call("GET", "flag"), bulk("on"));
  resume();
  assert.equal(await reply, "$-1\r\n");
});

test("a read sees the earlier writes of its connection, and not the later ones", async (context) => {
  const { nodes, hang, resume } = await start(context);
  for (const [i, node] of nodes.entries()) {
    const [client, key] = [node.client(), `key${i}`];
    await hang();
    const replies = [client.call("GET", key), client.call("SET", key, "a"), client.call("GET", key)];
    // Another client's read takes long enough for the batch to be proposed.
    await node.client().call("GET", "flag");
    replies.push(client.call("GET", key), client.call("KEYS", key));
    await node.client().call("GET", "flag");
    replies.push(client.call("DEL", key), client.call("GET", key));
    resume();
    const [none, a] = ["$-1\r\n", bulk("a")];
    assert.deepEqual(await Promise.all(replies), [
      none,
      "+OK\r\n",
      a,
      a,
      `*1\r\n${bulk(key)}`,
      ":1\r\n",
      none,
    ]);
  }
});
