import assert from "node:assert/strict";
import { limits } from "../../../src/base/limits.ts";
import { GrpcClient } from "../../support/etcd/grpc.ts";
import { until } from "../../support/until.ts";
import { type Clients, mib, succeed, times, untilFull } from "../clients.ts";
import type { Case } from "../endure.ts";
import { HttpClient, request } from "../http-client.ts";
import { ports } from "../site.ts";

/** etcd clients start the history, which must not hide a leak. */
const shortHistory = ["--history-size", "128kb"];
const value = Buffer.alloc(10_000, "v");

const connect = async (clients: Clients, window?: number) =>
  GrpcClient.over(await clients.socket(ports.etcd), window);
const gateway = async (clients: Clients) => new HttpClient(await clients.socket(ports.etcd));
const put = (client: GrpcClient, key: string, bytes: Buffer = value.subarray(0, 10)) =>
  client.call("KV/Put", ["PutRequest", { key: Buffer.from(key), value: bytes }], "PutResponse");
const get = (client: GrpcClient, key: string, metadata?: Record<string, string>) =>
  client.call("KV/Range", ["RangeRequest", { key: Buffer.from(key) }], "RangeResponse", metadata);
const prefix = (name: string) => ({ key: Buffer.from(`${name}/`), range_end: Buffer.from(`${name}0`) });
const remove = (client: GrpcClient, name: string) =>
  client.call("KV/DeleteRange", ["DeleteRangeRequest", prefix(name)], "DeleteRangeResponse");
const watchStream = (client: GrpcClient) => client.open("Watch/Watch", "WatchRequest", "WatchResponse");
const keepAliveStream = (client: GrpcClient) =>
  client.open("Lease/LeaseKeepAlive", "LeaseKeepAliveRequest", "LeaseKeepAliveResponse");
const logIn = (client: GrpcClient, name: string, password: string) =>
  client.call("Auth/Authenticate", ["AuthenticateRequest", { name, password }], "AuthenticateResponse");
const abandon = (call: Promise<unknown>) => void call.catch(() => {});

/** Starts a put whose request never ends. */
function beginPut(client: GrpcClient, bytes: Buffer) {
  const call = client.open("KV/Put", "PutRequest", "PutResponse");
  call.send({ key: Buffer.from("unfinished"), value: bytes });
  return call;
}

/** Creates watches on one stream, and returns the reason for each one that was refused. */
async function watch(stream: ReturnType<typeof watchStream>, names: readonly string[]): Promise<string[]> {
  for (const name of names) stream.send({ create_request: prefix(name) });
  const reasons: string[] = [];
  for (const _ of names) reasons.push((await stream.next()).value!.cancel_reason);
  return reasons.filter(Boolean);
}

/** Resolves with the first error among `calls`, as text. */
function firstError(calls: readonly Promise<unknown>[]): Promise<string> {
  return Promise.all(calls).then(() => "no call has failed", String);
}

/** Reads and renews a lease, which also works while writes are paused or rejected. */
async function stayReading(clients: Clients) {
  const client = await connect(clients);
  await put(client, "value", value);
  const { ID } = await client.call(
    "Lease/LeaseGrant",
    ["LeaseGrantRequest", { TTL: 3_600n }],
    "LeaseGrantResponse",
  );
  const renewals = keepAliveStream(client);
  return async () => {
    renewals.send({ ID });
    assert.equal((await renewals.next()).value!.TTL, 3_600n);
    assert.equal((await get(client, "value")).count, 1n);
  };
}

async function stayWatching(clients: Clients) {
  const reads = await stayReading(clients);
  const client = await connect(clients);
  const stream = watchStream(client);
  await watch(stream, ["own"]);
  return async () => {
    await reads();
    await put(client, "own/key");
    assert.equal((await stream.next()).value!.events.length, 1);
  };
}

const connections: Case = {
  name: "etcd connections",
  args: [...shortHistory, "--maxclients", "600"],
  stay: stayWatching,
  async fill(clients) {
    const rejected = await clients.site.info("rejected_connections");
    const read = async (i: number) =>
      i % 2 === 0
        ? get(await connect(clients), "none")
        : (await gateway(clients)).exchange(request("/v3/kv/range", { key: btoa("none") }), /"header"/);
    const amount = await untilFull((i) => read(i).then(Boolean, () => false));
    assert.ok((await clients.site.info("rejected_connections")) > rejected);
    return { amount, bytes: amount * limits.clientBytes };
  },
  async visit(clients) {
    const [client, json, name] = [await connect(clients), await gateway(clients), `app:${clients.id}`];
    const stream = watchStream(client);
    await watch(stream, [name]);
    await json.exchange(request("/v3/kv/put", { key: btoa(`${name}/key`) }), /"header"/);
    await json.exchange(request("/v3/watch", { create_request: { key: btoa(name) } }), /"created"/);
    await Promise.all([stream.next(), remove(client, name)]);
    await clients.socket(ports.etcd);
    return 3;
  },
};

const calls: Case = {
  name: "gRPC calls",
  args: shortHistory,
  limits: { http2StreamsMax: 4_000 },
  stay: stayWatching,
  async fill(clients) {
    const client = await connect(clients);
    await get(client, "none");
    const streams = times(4_000, () => watchStream(client));
    let isServed = false;
    const excess = get(client, "none").then(() => (isServed = true));
    for (const stream of streams) stream.send({ progress_request: {} });
    await Promise.all(streams.map((stream) => stream.next()));
    assert.equal(isServed, false);
    streams[0]!.cancel();
    await excess;
    return { amount: streams.length };
  },
  async visit(clients) {
    const client = await connect(clients);
    const renewals = times(5, () => keepAliveStream(client));
    for (const stream of renewals) stream.send({ ID: BigInt(clients.id + 1) });
    const canceled = times(5, () => watchStream(client));
    await Promise.all([
      ...renewals.map((stream) => stream.next()),
      ...times(8, () => get(client, "none", { "grpc-timeout": "1H" })),
      assert.rejects(client.call(`KV/Unknown${clients.id}`, ["Nothing", {}], "Nothing"), /unknown method/),
    ]);
    for (const stream of canceled) stream.cancel();
    abandon(put(client, "abandoned"));
    return 20;
  },
};

const watches: Case = {
  name: "etcd watches",
  args: shortHistory,
  limits: { etcdWatchesMax: 2_000, watchesBytesMax: 10 * mib },
  stay: stayWatching,
  async fill(clients) {
    let amount = 0;
    for (const refusal of [/stream exceeds the/, /stream exceeds the/, /too many watches/]) {
      const names = times(2_001, (i) => `all:${amount + i}`);
      const reasons = await watch(watchStream(await connect(clients)), names);
      assert.match(String(reasons[0]), refusal);
      amount += names.length - reasons.length;
    }
    return { amount, bytes: amount * 1_700 };
  },
  async visit(clients) {
    const stream = watchStream(await connect(clients));
    assert.deepEqual(
      await watch(
        stream,
        times(30, (i) => `app:${clients.id}:${i}`),
      ),
      [],
    );
    for (let id = 0n; id < 10n; id++) stream.send({ cancel_request: { watch_id: id } });
    await stream.next();
    return 30;
  },
};

const requests: Case = {
  name: "incomplete and queued etcd requests",
  args: shortHistory,
  limits: { etcdPartBytesMax: 4 * mib, etcdHeldBytesMax: 4 * mib },
  stay: stayReading,
  async fill(clients) {
    const [slow, queued] = [await connect(clients), await connect(clients)];
    const unfinished = times(500, () => beginPut(slow, value).next());
    assert.match(await firstError(unfinished), /too many bytes of unfinished requests/);
    await clients.redis(["CLIENT", "PAUSE", 3_600_000, "WRITE"]);
    assert.match(await firstError(times(500, () => put(queued, "queued", value))), /too many requests/);
    await until(async () => (await clients.site.info("mem_clients_normal")) > 7.9 * mib);
    return { amount: 8 * mib, release: (operator) => operator.redis(["CLIENT", "UNPAUSE"]) };
  },
  async visit(clients) {
    const [client, json] = [await connect(clients), await gateway(clients)];
    json.socket.write(
      request("/v3/kv/put", { key: btoa("key"), value: value.toString("base64") }).slice(0, -10),
    );
    beginPut(client, value);
    abandon(put(client, "abandoned", value));
    await put(client, "key", value);
    return 4 * value.length;
  },
};

/** Sends HTTP/2 pings without reading their acknowledgments, until the node closes the connection. */
async function pingUntilClosed(clients: Clients): Promise<void> {
  const socket = await clients.socket(ports.etcd);
  const [settings, ping] = ["000000040000000000", "0000080600000000000000000000000000"];
  const pings = Buffer.from(ping.repeat(50_000), "hex");
  socket.write("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
  socket.write(settings, "hex");
  await until(async () => {
    await new Promise((resolve) => socket.write(pings, resolve));
    return socket.destroyed;
  }, 50);
}

const responses: Case = {
  name: "unread etcd responses",
  args: shortHistory,
  limits: { etcdOutputBytesMax: 8 * mib },
  reaches: ["http2UnsentBytesMax"],
  stay: stayWatching,
  async fill(clients) {
    await pingUntilClosed(clients);
    const client = await connect(clients, 0);
    for (let i = 0; i < 3_000; i++) abandon(get(client, "value"));
    await until(async () => (await clients.site.info("mem_clients_normal")) > 8 * mib);
    return { amount: 8 * mib };
  },
  async visit(clients) {
    const [reader, stalled] = [await connect(clients), await connect(clients, 100)];
    for (let i = 0; i < 2; i++) abandon(get(stalled, "value"));
    (await clients.socket(ports.etcd)).write(request("/v3/kv/range", { key: btoa("value") }));
    await Promise.all(times(2, () => get(reader, "value")));
    return 5 * value.length;
  },
};

const hash = (client: GrpcClient) =>
  client.call("Maintenance/HashKV", ["HashKVRequest", {}], "HashKVResponse");

const quota: Case = {
  name: "etcd-quota",
  args: [...shortHistory, "--etcd-database", "1", "--etcd-quota", "8mb"],
  reaches: ["etcdHashesMax"],
  async stay(clients) {
    const [reads, redis] = [await stayReading(clients), await clients.redis()];
    return () => Promise.all([reads(), succeed(redis, [["INCR", "own"]])]);
  },
  async fill(clients) {
    const client = await connect(clients);
    let [amount, error] = [0, "no call has failed"];
    while (error === "no call has failed")
      error = await firstError(times(20, () => put(client, `all/${amount++}`, value.subarray(0, 4_000))));
    assert.match(error, /database space exceeded/);
    const hashes = times(2 * limits.etcdHashesMax, () => hash(client));
    assert.match(await firstError(hashes), /too many requests/);
    await Promise.allSettled(hashes);
    return { amount, release: async (operator) => remove(await connect(operator), "all") };
  },
  async visit(clients) {
    const [client, name] = [await connect(clients), `app:${clients.id}`];
    await Promise.all(times(10, (i) => put(client, `${name}/${i}`, value.subarray(0, 4_000))));
    if (clients.id % 20 === 0) abandon(hash(client));
    await remove(client, name);
    return 10;
  },
};

const password = "the password of root";

const logins: Case = {
  name: "etcd logins",
  args: shortHistory,
  password,
  limits: { loginsWaitingMax: 10 },
  reaches: ["unauthenticatedCallsMax"],
  async stay(clients) {
    const client = await connect(clients);
    const { token } = await logIn(client, "root", password);
    return () => get(client, "none", { token });
  },
  async fill(clients) {
    const begin = (client: GrpcClient, name: string) => {
      const call = client.open("Auth/Authenticate", "AuthenticateRequest", "AuthenticateResponse");
      call.send({ name });
      return call.next();
    };
    const [known, many, large] = [await connect(clients), await connect(clients), await connect(clients)];
    const unfinished = times(limits.unauthenticatedCallsMax + 1, () => begin(many, "root"));
    assert.match(await firstError(unfinished), /REFUSED_STREAM|Premature close/);
    assert.match(await firstError(times(2, () => begin(large, value.toString()))), /too many bytes/);
    await logIn(known, "root", password);
    assert.match(await firstError(times(50, () => logIn(known, "root", "wrong"))), /too many requests/);
    return { amount: 50 };
  },
  async visit(clients) {
    const [client, json] = [await connect(clients), await gateway(clients)];
    await assert.rejects(get(client, "none", { token: `wrong${clients.id}` }), /invalid auth token/);
    const { token } = await logIn(client, "root", password);
    await json.exchange(
      request("/v3/kv/range", { key: btoa("none") }, `authorization: ${token}\r\n`),
      /"header"/,
    );
    abandon(logIn(client, "root", password));
    return 2;
  },
};

export const grpcCases: Case[] = [connections, calls, requests, responses];
export const etcdCases: Case[] = [watches, quota, logins];
