import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { unknownInTime } from "../../src/replica/errors.ts";
import type { WaitingClients } from "../../src/replica/waiting/waiting-clients.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

const [queue, stream] = keysInSlots(12_000, 16_383, 2) as [string, string];

test("a departing member returns blocked commands, and exits after its removal although a client is blocked", async () => {
  await using cluster = await ShardedCluster.start(3);
  await cluster.split(0);
  const leader = await cluster.leaderOf(1);
  const id = cluster.idsOf(1).find((other) => other !== leader)!;
  const node = cluster.nodes.get(id)!;
  const neighbor = id.replace(".1", "");
  using admin = await cluster.client(id);
  using worker = await cluster.client(neighbor);
  using reader = await cluster.client(neighbor);
  using producer = await cluster.client(leader);
  const hasBlocked = async (count: number): Promise<boolean> =>
    String(await admin.call("INFO", "clients")).includes(`blocked_clients:${count}`);
  await until(() => node.shards!.isCurrent && node.replica.status?.leaderId === leader);
  assert.equal(await worker.call("LLEN", queue), 0);
  assert.equal((await node.shards!.ask(1, "depart")).isDrained, true, "an idle link is not waited for");
  await node.shards!.ask(1, "depart", { undo: true });
  const popped = worker.call("BLPOP", queue, 0);
  const read = reader.call("XREAD", "BLOCK", 0, "STREAMS", stream, "$");
  await until(() => hasBlocked(2));

  await until(async () => (await node.shards!.ask(1, "depart")).isDrained === true);
  assert.ok(await hasBlocked(0));
  await producer.call("XADD", stream, "1-1", "f", "v");
  await producer.call("RPUSH", queue, "job");
  assert.deepEqual(await popped, [queue, "job"]);
  assert.deepEqual(await read, [[stream, [["1-1", ["f", "v"]]]]]);

  using direct = await cluster.client(id);
  const closed = assert.rejects(direct.call("BLPOP", queue, 0));
  await until(() => hasBlocked(1));
  assert.equal(await producer.call("KVORUM", "REMOVE", id), "OK");
  assert.equal((await node.stopped)?.removal, "confirmed");
  await closed;
});

test("a departing member sends a blocked cluster client to the leader", async () => {
  await using cluster = await ShardedCluster.start(3, { redirect: "moved" });
  await cluster.split(0);
  const id = await cluster.leaderOf(1);
  using admin = await cluster.client(id);
  using worker = await cluster.client(id);
  const popped = worker.call("BLPOP", queue, 0);
  await until(async () => String(await admin.call("INFO", "clients")).includes("blocked_clients:1"));
  const next = cluster.idsOf(1).find((other) => other !== id)!;
  await until(async () => (await admin.call("KVORUM", "TRANSFER", next)) === "OK");
  await cluster.nodes.get(id)!.stop();
  const { host, port } = cluster.addressOf(next);
  assert.match(String(await popped), new RegExp(`^-MOVED \\d+ ${host}:${port}$`));
});

test("a pop that was blocked for the write timeout continues at another member if its member fails it", async () => {
  await using cluster = await ShardedCluster.start(3, { "write-timeout": "2000" });
  await cluster.split(0);
  using worker = await cluster.client("n1");
  using producer = await cluster.client("n2");
  const popped = worker.call("BLPOP", queue, 0);
  assert.equal(await producer.call("BLPOP", stream, 2), null);
  for (const id of cluster.idsOf(1))
    (cluster.nodes.get(id)!.replica.waiting as WaitingClients).failAll(unknownInTime);
  await producer.call("RPUSH", queue, "job");
  assert.deepEqual(await popped, [queue, "job"]);
  assert.equal(await producer.call("LLEN", queue), 0);
});

test("a stopping member answers a write that another shard delays beyond the usual wait for clients", async () => {
  using _limits = lowerLimits({ shutdownMsMax: 50, stopWorkMsMax: 60_000 });
  await using cluster = await ShardedCluster.start(1, { "write-timeout": "60000" });
  await cluster.split(0);
  const node = cluster.nodes.get("n1")!;
  using client = await cluster.client("n1");
  using target = await cluster.client("n1.1");
  assert.equal(await target.call("CLIENT", "PAUSE", 60_000, "WRITE"), "OK");
  const pushed = client.call("RPUSH", queue, "job").catch(String);
  await until(() => [...node.server.clients.values()].some(({ state }) => state.routing?.forwarding?.isBusy));

  const stopped = node.stop();
  await sleep(1_000);
  assert.equal(await target.call("CLIENT", "UNPAUSE"), "OK");
  assert.equal(await pushed, 1);
  await stopped;
  assert.equal(await target.call("LLEN", queue), 1);
});
