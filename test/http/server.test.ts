import assert from "node:assert/strict";
import { test } from "node:test";
import { HttpServer } from "../../src/http/http-server.ts";
import { metricsOf } from "../../src/http/metrics.ts";
import { Observer } from "../../src/http/observer.ts";
import { isSplitting } from "../../src/http/shard-observer.ts";
import { encodeMemberMetadata } from "../../src/peers/member-metadata.ts";
import type { ServerContext } from "../../src/server/context.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { makeServer } from "../support/server/make-server.ts";
import { MemoryHttp, passWithHttp } from "../support/server/memory-http.ts";
import { MemoryNet } from "../support/server/memory-net.ts";
import { memoryReplica, VirtualNode, voter } from "../support/server/virtual-node.ts";
import { VirtualTime } from "../support/virtual-time.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The HTTP port of the dashboard and the metrics, on virtual time. */

async function start() {
  const time = new VirtualTime();
  const net = new MemoryNet(time);
  const server = makeServer({ replica: memoryReplica(time), clock: time, net }, {});
  const http = new HttpServer(server);
  await server.listen("127.0.0.1", 1);
  await http.listen({ host: "127.0.0.1", port: 2 }, undefined);
  return {
    ...{ time, http, server },
    open: (host = 1) => new MemoryHttp(net, 2, { remoteAddress: `127.0.0.${host}:1` }),
    async [Symbol.asyncDispose]() {
      await http.close();
      await server.close();
      time[Symbol.dispose]();
    },
  };
}

function execute(client: MemoryHttp, ...commands: readonly string[][]): Promise<string> {
  return client.call(
    "POST /api/commands",
    { "content-type": "application/json" },
    JSON.stringify({ commands }),
  );
}

/** Each connection is its host's number and its state: busy, reused or unused. A new one comes from host 1. */
for (const [name, connections, victim] of [
  ["the oldest, if all are busy", "1b 1b 1b 1b", 0],
  ["an idle one before a busy one", "1b 1r 1r 1b", 1],
  ["the oldest unused one, if they are more than a quarter of the idle ones", "1b 1r 1r 1u", 3],
  ["the oldest idle one, if few are unused", "1r 1r 1r 1u", 0],
  ["the first of several unused ones", "1r 1u 1u 1r", 1],
  ["one of the host that has the most", "1u 2b 2b 2r", 3],
  ["one of the new connection's host, if that then has the most", "2u 2u 1b 1b", 2],
] as const)
  test(`at its connection limit, the port closes ${name}`, async () => {
    using _ = lowerLimits({ httpConnectionsMax: 4 });
    await using node = await start();
    await node.open().call("GET /healthz", { connection: "close" });
    await passWithHttp(node.time);
    const clients = connections.split(" ").map(([host, state]) => {
      const client = node.open(Number(host));
      if (state === "b") void execute(client, ["BLPOP", "list", "0"]);
      if (state === "r") client.send("GET /healthz");
      return client;
    });
    await passWithHttp(node.time);
    assert.equal(await node.open().call("GET /healthz"), "200 ok\n");
    assert.deepEqual(
      clients.map(({ isClosed }) => isClosed),
      clients.map((_, i) => i === victim),
    );
  });

test("connections that arrive together each close another one, and a closing port closes the rest", async () => {
  using _ = lowerLimits({ httpConnectionsMax: 2 });
  await using node = await start();
  const clients = Array.from({ length: 5 }, () => node.open());
  for (const expected of [3, 5]) {
    await passWithHttp(node.time);
    assert.equal(clients.filter(({ isClosed }) => isClosed).length, expected);
    await node.http.close();
  }
});

test("a drain times out blocking commands, completes their requests, and refuses new ones", async () => {
  await using node = await start();
  const block = ["BLPOP", "list", "0"];
  const response = execute(node.open(), block, ["WAIT", "5", "0"], block, ["INCR", "k"]);
  await passWithHttp(node.time);
  await node.http.drain();
  assert.ok(node.time.monotonicMs() < 1_000);
  assert.match(await response, /^200 \{"replies":\[null,[^,]*0[^,]*,null,[^,]*1[^,]*\]\}$/);
  assert.match(await execute(node.open(), ["INCR", "k"]), /^503 .*nothing was executed/);
  assert.equal(await node.open().call("GET /healthz"), "200 ok\n");
});

test("a drain asks only once to end a blocking command, however long that takes", async (t) => {
  await using node = await start();
  const { waiting } = node.server.replica;
  const unblock = waiting.unblock.bind(waiting);
  const { mock } = t.mock.method(waiting, "unblock", (...args: Parameters<typeof unblock>) => {
    node.time.after(100, () => unblock(...args));
  });
  const response = execute(node.open(), ["BLPOP", "list", "0"]);
  await passWithHttp(node.time);
  await node.http.drain();
  assert.deepEqual([await response, mock.callCount()], ['200 {"replies":[null]}', 1]);
});

test("the metrics report the readings and the certificates in seconds, and omit unknown disk space", async () => {
  await using cluster = await ClusterRun.start(["n1"]);
  await using node = await VirtualNode.start(cluster.time, {}, cluster.nodes.get("n1")!.durable.replica);
  const pattern =
    /^kvorum_(cpu_delay|clock_offset|certificate_|disk_(delay|available|needed)|read_lease_held).*/gm;
  const metrics = () =>
    metricsOf(node.server).match(pattern)!.join("\n").replaceAll("kvorum_", "").split("\n");
  assert.deepEqual(metrics(), [
    "cpu_delay_seconds 0",
    "read_lease_held 0",
    "clock_offset_seconds 0",
    "disk_delay_seconds 0",
  ]);
  const diskSpace = { availableBytes: 7, neededBytes: 8 };
  const inUse = [6_000, 5_000].map((warningAtMs) => ({ warningAtMs }));
  Object.assign(node.server.parts, {
    health: {
      readings: { cpuDelayMs: 100, diskDelayMs: 200, clockOffsetMs: -3_000, diskSpace },
      alarmsOf: () => [],
      isConnected: () => true,
    },
    tls: { expiry: () => ({ ca: { atMs: 9_000, inUse } }) },
  });
  assert.deepEqual(metrics(), [
    "cpu_delay_seconds 0.1",
    "read_lease_held 0",
    'certificate_expiry_time_seconds{file="ca"} 9',
    'certificate_warning_time_seconds{file="ca"} 5',
    "clock_offset_seconds -3",
    "disk_available_bytes 7",
    "disk_needed_bytes 8",
    "disk_delay_seconds 0.2",
  ]);
  diskSpace.availableBytes = Number.POSITIVE_INFINITY;
  assert.doesNotMatch(metrics().join(), /bytes/);
});

const addresses = { client: "127.0.0.1:1", peer: "127.0.0.1:2" };

test("the overview marks a member that is registered but has never started", async () => {
  await using cluster = new ClusterRun([]);
  const awaited = {
    id: "n2",
    isVoter: false,
    about: encodeMemberMetadata({ ...addresses, incarnation: "" }),
  };
  const run = await cluster.startNode("n1", { members: [voter("n1"), awaited] });
  await using node = await VirtualNode.start(cluster.time, {}, run.durable.replica);
  const observer = new Observer(node.server);
  const { members } = observer.overview("default", 0, 0).cluster;
  observer.close();
  assert.deepEqual(
    members.map(({ isAwaited }) => isAwaited),
    [false, true],
  );
});

test("a shard is splitting from its first learner until the slots have moved", () => {
  const about = encodeMemberMetadata({ ...addresses, incarnation: "0".repeat(16), split: 1 });
  for (const [ownership, members, expected] of [
    [{}, [voter("n1")], false],
    [{}, [voter("n1"), { about }], true],
    [{ split: {} }, [], true],
    [{ parent: {} }, [], true],
    [{ split: {}, exporting: {} }, [], false],
  ] as const) {
    const replica = { store: { shard: { ownership } }, status: { configuration: { members } } };
    assert.equal(isSplitting({ replica } as unknown as ServerContext), expected);
  }
});
