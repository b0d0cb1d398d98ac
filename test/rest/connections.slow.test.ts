import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { RestServer } from "../../src/http/rest/server.ts";
import { sleep } from "../../src/platform/clock.ts";
import type { ListenOptions, Net, Stream, StreamHandler } from "../../src/platform/net/net.ts";
import type { Replica } from "../../src/replica/contract.ts";
import { loading } from "../../src/replica/errors.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { ClusterRun } from "../support/replica/cluster-run.ts";
import { makeServer } from "../support/server/make-server.ts";
import { MemoryHttp, passWithHttp } from "../support/server/memory-http.ts";
import { MemoryNet } from "../support/server/memory-net.ts";
import { memoryReplica } from "../support/server/virtual-node.ts";
import { until } from "../support/until.ts";
import { VirtualTime } from "../support/virtual-time.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The REST port of a member that starts, runs out of clients, or has slow readers, on virtual time. */

const [redisPort, restPort] = [1, 2];
const result = (value: unknown): string => `200 ${JSON.stringify({ result: value })}`;
const pipeline = (...lines: readonly string[]): string =>
  JSON.stringify(lines.map((line) => line.split(" ")));

async function start(
  time: VirtualTime,
  settings: Partial<ServerSettings> = {},
  replica: Replica = memoryReplica(time),
) {
  const memory = new MemoryNet(time);
  /** The options of the open ports. */
  const ports = new Set<ListenOptions>();
  const drained: number[] = [];
  /** The server's side of each connection. While it is `stalled`, its client does not read. */
  const accepted: { handler: StreamHandler; stalled: boolean; text: string }[] = [];
  const accept = (options: ListenOptions, stream: Stream): StreamHandler => {
    const write = (bytes: Buffer): boolean => {
      side.text += bytes;
      return stream.write(bytes) && !side.stalled;
    };
    const stalling = Object.create(stream, {
      write: { value: write },
      unsentBytes: { get: () => Number(side.stalled) },
    });
    const side = { handler: undefined as never as StreamHandler, stalled: false, text: "" };
    side.handler = options.accept(stalling);
    accepted.push(side);
    return side.handler;
  };
  const net: Net = {
    async listen(options) {
      await sleep(time, 10);
      ports.add(options);
      const port = options.port || restPort;
      await memory.listen({ ...options, port, accept: (stream) => accept(options, stream) });
      return {
        port,
        drain: async () => void drained.push(port),
        close: async () => void ports.delete(options),
      };
    },
  };
  const server = makeServer({ replica, clock: time, net }, settings);
  const rest = new RestServer(server, false);
  await server.listen("127.0.0.1", redisPort);
  await rest.listen({ host: "127.0.0.1", port: 0 });
  return {
    ...{ server, rest, accepted, drained },
    restPorts: () => [...ports].filter(({ port }) => port !== redisPort),
    open: (port = restPort) => new MemoryHttp(memory, port),
    exists: (key: string) => replica.store.revisionOf(0, Buffer.from(key)) > 0,
    setLoading: (isLoading: boolean) =>
      Object.assign(replica, { unavailability: isLoading ? loading : undefined }),
    /** Resolves with the response, or with "waiting" if there is none after `ms`. */
    within: (ms: number, response: Promise<string>) =>
      Promise.race([response, passWithHttp(time, ms).then(() => "waiting")]),
    async [Symbol.asyncDispose]() {
      await rest.close();
      for (const { stream } of server.clients.values()) stream.destroy();
      await server.close();
    },
  };
}

test("a loading member answers only short requests for its status, and delays all others", async () => {
  using time = new VirtualTime();
  await using node = await start(time, { loginMsMax: 1_000 });
  const padded = (bytes: number): string => '["INFO"]'.padEnd(bytes);
  const chunked = node.open();
  const head = "POST / HTTP/1.1\r\nhost: localhost\r\ntransfer-encoding: chunked\r\n\r\n";
  node.setLoading(true);
  chunked.stream.write(Buffer.from(`${head}8\r\n["INFO"]\r\n0\r\n\r\n`));
  const delayed = [
    chunked.response(),
    node.open().call("POST /", {}, padded(limits.unauthenticatedRequestBytesMax + 1)),
    node.open().call("POST /pipeline", {}, pipeline("INFO", "INCR k")),
    node.open().call("POST /multi-exec", {}, pipeline("INFO")),
    ...["/ping", "/publish/news/a", "/pubsub/numpat", "/pipeline"].map((path) =>
      node.open().call(`GET ${path}`),
    ),
  ];
  const probe = node.open();
  for (const body of [padded(8), padded(limits.unauthenticatedRequestBytesMax)])
    assert.match(await node.within(10, probe.call("POST /", {}, body)), /^200 .*loading:1/);
  const bare = node.open();
  bare.stream.write(Buffer.from("GET /info HTTP/1.1\r\nhost: localhost\r\n\r\n"));
  assert.match(await node.within(10, bare.response()), /^200 /);
  assert.equal(await node.within(3_000, Promise.race(delayed)), "waiting");
  node.setLoading(false);
  const responses = await Promise.all(delayed);
  assert.deepEqual(
    responses.map((text) => /LOADING|loading:1/.test(text) || text.slice(0, 3)),
    [...Array(7).fill("200"), "400"],
  );
});

test("a delayed request counts as client memory, and is dropped if its caller disconnects", async () => {
  using time = new VirtualTime();
  await using node = await start(time, { writeTimeoutMs: 500 });
  const { clients, clientMemory } = node.server;
  const [patient, gone] = [node.open(), node.open()];
  await patient.call("GET /get/k");
  node.setLoading(true);
  patient.send("POST /set/patient", {}, "v".repeat(1_000));
  gone.send("POST /set/gone", {}, "v".repeat(100));
  await passWithHttp(time);
  assert.deepEqual([clients.size, clientMemory.bytes], [0, 1_100]);
  gone.stream.destroy();
  await passWithHttp(time);
  node.setLoading(false);
  assert.equal(await patient.response(), result("OK"));
  assert.deepEqual(["patient", "gone"].map(node.exists), [true, false]);
});

test("login-timeout applies again after a delayed request has failed to log in", async () => {
  using time = new VirtualTime();
  await using node = await start(time, { loginMsMax: 1_000, requirepass: "secret" });
  node.setLoading(true);
  const http = node.open().send("GET /get/k");
  await passWithHttp(time, 2_500);
  node.setLoading(false);
  assert.match(await http.response(), /^401 /);
  assert.equal(await node.within(3_000, http.response()), "closed");
});

test("a member without a leader answers PING, and delays requests again until it has caught up with a late leader", async () => {
  using _ = lowerLimits({ startLeaderWaitMs: 200 });
  await using cluster = new ClusterRun(["n1", "n2", "n3"]);
  for (const id of ["n2", "n3"]) await cluster.startNode(id);
  await cluster.nodes
    .get(await cluster.leader())!
    .client()
    .call("SET", "k", "new");
  cluster.loses = ({ from, to }) => from === "n1" || to === "n1";
  const { replica } = (await cluster.startNode("n1")).durable;
  await using node = await start(cluster.time, { readMode: "stale" }, replica);
  const http = node.open();
  assert.equal(await node.within(10, http.call("GET /ping")), result("PONG"));
  const stale = http.call("GET /get/k");
  assert.deepEqual([await node.within(50, stale), await stale], ["waiting", result(null)]);
  cluster.loses = () => false;
  cluster.delays = () => [20];
  await until(() => replica.availability.hasLeader, 1);
  const ping = node.open().call("GET /ping");
  const fresh = http.call("GET /get/k");
  assert.deepEqual([await node.within(10, ping), await fresh], ["waiting", result("new")]);
});

test("a suspended port reopens with the same number after loading, unless it closes first", async () => {
  for (const closesAfterMs of [undefined, 0, 5]) {
    using time = new VirtualTime();
    await using node = await start(time);
    const numbers = (): number[] => node.restPorts().map(({ port }) => port);
    await node.rest.resume();
    assert.deepEqual(numbers(), [0]);
    await node.rest.suspend();
    assert.deepEqual(node.drained, [restPort]);
    node.setLoading(closesAfterMs !== 5);
    const resumed = node.rest.resume();
    await sleep(time, closesAfterMs ?? 2_000);
    assert.deepEqual(numbers(), []);
    if (closesAfterMs === undefined) node.setLoading(false);
    else await node.rest.close();
    await resumed;
    await node.rest.resume();
    assert.deepEqual(numbers(), closesAfterMs === undefined ? [restPort] : []);
  }
});

test("at maxclients, a Redis client takes the place of an idle REST client, but not of a busy one", async () => {
  using time = new VirtualTime();
  await using node = await start(time, { maxclients: 3 });
  const [busy, first, second] = [node.open().send("GET /blpop/list/0"), node.open(), node.open()];
  for (const http of [first, second]) await http.call("GET /get/k");
  const counts = (): number[] => [node.server.clients.size, node.server.stats.rejectedClients];
  const others = [0, 0, 1].map((rejected) => {
    const { stream } = node.open(redisPort);
    assert.deepEqual(counts(), [3, rejected]);
    return stream;
  });
  const full = JSON.stringify({ error: "ERR max number of clients reached" });
  assert.equal(await second.call("GET /get/k"), `503 ${full}`);
  assert.match(node.restPorts()[0]!.refuse!(), new RegExp(`^HTTP/1.1 503 .*\r\n\r\n${full}$`, "s"));
  others[0]!.destroy();
  await passWithHttp(time);
  assert.equal(await first.call("GET /rpush/list/a"), result(1));
  assert.equal(await busy.response(), result(["list", "a"]));
});

test("a response waits until the messages of its request are delivered, and only then", async (t) => {
  using time = new VirtualTime();
  await using node = await start(time);
  t.mock.method(node.server.messages, "whenDelivered", () => sleep(time, 100));
  for (const [body, waits] of [
    [pipeline("PUBLISH news a", "GET k"), true],
    [pipeline("GET k", "SPUBLISH news a"), true],
    [pipeline("EVAL return(redis.call('PUBLISH','news','a')) 0"), true],
    [pipeline("EVAL return(1) 0"), false],
    [pipeline("GET k"), false],
  ] as const) {
    const response = node.open().call("POST /pipeline", {}, body);
    assert.equal((await node.within(90, response)) === "waiting", waits, body);
    assert.match(await response, /^200 (?!.*error)/);
  }
  const blocked = node.open().call("GET /blpop/list/0.02");
  await passWithHttp(time);
  node.open().send("GET /publish/news/a");
  assert.equal(await node.within(90, blocked), result(null));
});

test("only an idle subscription gets comments, and proxies may not buffer it", async () => {
  using _ = lowerLimits({ restKeepAliveMs: 100 });
  using time = new VirtualTime();
  await using node = await start(time);
  await node.open().call("POST /setrange/big/20000/x");
  node.open().send("POST /subscribe/news");
  node.open().send("POST /pipeline", {}, pipeline("GET big", "BLPOP list 0"));
  await passWithHttp(time, 150);
  const [subscription, long] = node.accepted.slice(1).map(({ text }) => text);
  assert.match(
    subscription!,
    /^HTTP\/1.1 200 .*text\/event-stream.*x-accel-buffering: no.*news,1\n.*:\n\n\r\n$/s,
  );
  assert.match(long!, /^HTTP\/1.1 200 .*application\/json.*chunked/s);
  assert.doesNotMatch(long!, /x-accel-buffering|:\n\n/);
  await node.rest.close();
  assert.match(node.accepted[1]!.text, /\r\n0\r\n\r\n$/);
});

test("an aborted subscription has no regular end, and a closed port serves no late connection", async () => {
  using time = new VirtualTime();
  await using node = await start(time);
  const subscriber = node.open().send("POST /subscribe/news");
  await passWithHttp(time);
  for (const { stream } of node.server.clients.values()) stream.destroy();
  await until(() => subscriber.isClosed, 1);
  assert.doesNotMatch(node.accepted[0]!.text, /\r\n0\r\n\r\n$/);
  await node.rest.close();
  assert.equal(await node.open().call("POST /incr/k"), "closed");
});

test("an error has its status in both formats", async () => {
  using time = new VirtualTime();
  await using node = await start(time);
  const [http, resp2] = [node.open(), { "upstash-response-format": "resp2" }];
  assert.equal(await http.call("GET /set/k/v", resp2), "200 +OK\r\n");
  assert.match(await http.call("GET /incr/k", resp2), /^400 -ERR .*\r\n$/);
  assert.match(await http.call("GET /incr/k"), /^400 \{"error":"ERR /);
});

for (const readsInTime of [true, false])
  test(`a closing port completes a pipeline whose client ${readsInTime ? "reads just in time" : "does not read"}`, async () => {
    using _ = lowerLimits({ drainReadMsMax: 500 });
    using time = new VirtualTime();
    await using node = await start(time);
    await node.open().call("POST /setrange/big/2000000/x", { connection: "close" });
    node.open().send("POST /pipeline", {}, pipeline("STRLEN big", "GET big", "BLPOP list 0", "INCR last"));
    const side = node.accepted[1]!;
    side.stalled = true;
    await passWithHttp(time);
    const closed = node.rest.close().then(() => "closed");
    assert.equal(await node.within(limits.drainReadMsMax - 50, closed), "waiting");
    assert.equal(node.exists("last"), false);
    if (readsInTime) {
      side.stalled = false;
      side.handler.drained();
    }
    assert.equal(await node.within(limits.drainIdleMs + 100, closed), "closed");
    assert.equal(node.exists("last"), true);
    assert.equal(side.text.endsWith('{"result":1}]\r\n0\r\n\r\n'), readsInTime);
  });
