import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import { createSentinel } from "redis";
import { transferLead } from "../support/clients/leader.ts";
import { redisPy } from "../support/clients/redis-py.ts";
import { ids, sentinelOf, startMember, startSentinels } from "../support/clients/sentinels.ts";
import { Writing, type WritingClient } from "../support/clients/writing.ts";
import type { Cluster } from "../support/cluster.ts";
import { requirePythonModule } from "../support/programs.ts";
import { repeatWhile } from "../support/until.ts";

/** Programs that were written for Redis with Sentinel, and of which only the addresses were changed. */
const python = requirePythonModule("redis");

/** The minimum time from the start of a failover to its +switch-master event. */
const eventDelayMs = 1_000;

/** Passing `onEnd` enables the failover detector. It is called when ioredis stops reconnecting. */
function ioredis(cluster: Cluster, onEnd?: () => void): WritingClient {
  const failoverDetector = onEnd !== undefined;
  const client = new Redis({
    ...{ sentinels: ids.map((id) => sentinelOf(cluster, id)), name: "mymaster" },
    ...{ failoverDetector, connectionName: `ioredis-${failoverDetector}` },
  });
  client.on("error", () => {});
  // ioredis stops reconnecting if +switch-master arrives while it looks up the master, which happens when the
  // member that it asks stalls for `eventDelayMs`. This is the workaround from docs/guides/sentinel.md.
  if (failoverDetector) client.on("end", onEnd).on("end", () => client.connect().catch(() => {}));
  return {
    name: `ioredis, failoverDetector: ${failoverDetector}`,
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => client.removeAllListeners("end").disconnect(),
    ...(failoverDetector && { mayFail: /^Error Connection is closed\.$/ }),
  };
}

async function nodeRedis(cluster: Cluster): Promise<WritingClient> {
  const client = createSentinel({
    ...{ name: "mymaster", sentinelRootNodes: ids.map((id) => sentinelOf(cluster, id)) },
    ...{ replicaPoolSize: 1, nodeClientOptions: { name: "node-redis" } },
  });
  client.on("error", () => {});
  await client.connect();
  return {
    name: "createSentinel",
    set: (key, value) => client.set(key, value),
    get: (key) => client.get(key),
    close: () => void client.destroy(),
    mayFail:
      /^(SocketClosedUnexpectedly|Timeout|DisconnectsClient|ClientClosed)Error |ECONNREFUSED|ECONNRESET/,
  };
}

/** The names of the clients that are connected to a member. */
async function clientsAt(cluster: Cluster, id: string): Promise<string[]> {
  const list = String(await cluster.call(id, "CLIENT", "LIST"));
  return [...list.matchAll(/ name=(\S+) /g)].map((match) => match[1]!).sort();
}

test("Sentinel clients follow the leader through a crash and a transfer", python, async (t) => {
  await using cluster = await startSentinels();
  let failoverStartMs = performance.now();
  const endedAfterMs: number[] = [];
  const clients = [
    ioredis(cluster),
    ioredis(cluster, () => endedAfterMs.push(performance.now() - failoverStartMs)),
    await nodeRedis(cluster),
    redisPy(
      python.path,
      "sentinel",
      ids.map((id) => sentinelOf(cluster, id)),
    ),
  ];
  const writings = clients.map((client) => new Writing(client));
  const allProgress = async (): Promise<void> => {
    await Promise.all(writings.map((writing) => writing.progresses(20)));
  };
  try {
    await allProgress();
    const leader = await cluster.leader("n1");
    assert.ok((await clientsAt(cluster, leader)).includes("ioredis-false"));
    failoverStartMs = performance.now();
    await cluster.kill(leader);
    await allProgress();
    startMember(cluster, leader);
    await cluster.serving(leader);
    const survivor = ids.find((id) => id !== leader)!;
    failoverStartMs = performance.now();
    const second = await transferLead(cluster, survivor);
    // Connections to a member that has lost leadership are closed, and the clients find the new leader.
    // That would also close the connection of this query, so it goes to another member.
    const third = await cluster.leader(ids.find((id) => id !== second)!, second);
    await repeatWhile(
      async () => !(await clientsAt(cluster, third)).includes("ioredis-false"),
      () => allProgress(),
    );
    assert.ok(!(await clientsAt(cluster, second)).includes("ioredis-false"));
    await allProgress();
    for (const ms of endedAfterMs)
      assert.ok(ms >= eventDelayMs, `ioredis stopped reconnecting ${Math.round(ms)} ms into a failover`);
    for (const writing of writings) {
      const { client, errors, failures, acknowledged, longestMs } = writing;
      assert.deepEqual(errors, [], `${client.name}: ${errors.join("; ")}`);
      assert.deepEqual(await writing.stop(), [], `${client.name} lost acknowledged writes`);
      t.diagnostic(
        `${client.name}: ${acknowledged} writes, the longest took ${Math.round(longestMs)} ms, ${failures} were called again`,
      );
    }
  } finally {
    for (const writing of writings) await writing.stop().catch(() => {});
    for (const client of clients) client.close();
  }
});
