import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { test } from "node:test";
import type { Unavailability } from "../../src/replica/contract.ts";
import { loading } from "../../src/replica/errors.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { scrape } from "../support/etcd/metrics.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** gRPC's health service, call deadlines and metrics, and calls to a member that is loading a snapshot. */

const [serving, notServing, serviceUnknown] = [1, 2, 3];
const key = Buffer.from("a");

function check(client: GrpcClient, service: string = "") {
  return client.call(
    "grpc.health.v1.Health/Check",
    ["HealthCheckRequest", { service }],
    "HealthCheckResponse",
  );
}

function watchHealth(client: GrpcClient, service: string = "") {
  const call = client.open("grpc.health.v1.Health/Watch", "HealthCheckRequest", "HealthCheckResponse");
  call.send({ service });
  call.endRequests();
  return call;
}

function setUnavailability(front: Front, value: Unavailability | undefined): void {
  const sinceMs = performance.now();
  Object.defineProperties(front.redis.server.replica, {
    unavailability: { value, configurable: true },
    cutOffMs: { get: () => (value ? performance.now() - sinceMs : 0), configurable: true },
  });
}

test("the health service needs no login, grants none, and knows only the whole server", async () => {
  await using front = await Front.start({ requirepass: "secret" });
  await using client = await GrpcClient.connect(front.port);
  deepEqual(await check(client), { status: serving });
  await rejects(check(client, "other"), { code: 5, message: "unknown service" });
  equal((await watchHealth(client, "other").next()).value!.status, serviceUnknown);
  await rejects(client.call("KV/Range", ["RangeRequest", { key }], "RangeResponse"), { code: 3 });
});

test("a member that loads a snapshot is NOT_SERVING, and answers its calls afterwards", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const health = watchHealth(client);
  equal((await health.next()).value!.status, serving);
  setUnavailability(front, loading);
  const put = client.call("KV/Put", ["PutRequest", { key }], "PutResponse");
  equal((await health.next()).value!.status, notServing);
  // The put was sent before this call on the same connection, so it has arrived.
  deepEqual(await check(client), { status: notServing });
  setUnavailability(front, undefined);
  ok((await put).header!.revision > 0n);
  equal((await health.next()).value!.status, serving);
  const stopped = front[Symbol.asyncDispose]();
  equal((await health.next()).value!.status, notServing);
  await rejects(health.next(), { code: 14 });
  await stopped;
});

test("calls time out at a member that keeps loading, and are not applied", { timeout: 20_000 }, async () => {
  await using front = await Front.start({ writeTimeoutMs: 100 });
  await using client = await GrpcClient.connect(front.port);
  await check(client);
  setUnavailability(front, loading);
  const timedOut = { code: 14, message: "etcdserver: request timed out" };
  const range = () => client.call("KV/Range", ["RangeRequest", { key }], "RangeResponse");
  const put = () => client.call("KV/Put", ["PutRequest", { key }], "PutResponse");
  await Promise.all([put(), put(), range()].map((call) => rejects(call, timedOut)));
  const response = await fetch(`http://127.0.0.1:${front.port}/v3/kv/put`, {
    method: "POST",
    body: '{"key":"YQ=="}',
  });
  deepEqual([response.status, (await response.text()).includes(timedOut.message)], [503, true]);
  using newcomer = await RawClient.connect(front.port);
  newcomer.send(Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"));
  equal((await newcomer.rest()).text, "");
  setUnavailability(front, undefined);
  deepEqual((await range()).kvs, []);
});

test("a stalled member fails every readiness check with the reason, and stays alive", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const get = (path: string) => fetch(`http://127.0.0.1:${front.port}${path}`);
  Object.assign(front.redis.server.replica, { stall: { ms: 7_000, cause: "disk" } });
  deepEqual(await check(client), { status: notServing });
  deepEqual(await (await get("/health")).json(), {
    health: "false",
    reason: "the disk does not complete writes",
  });
  deepEqual([(await get("/readyz")).status, (await get("/livez")).status], [503, 200]);
});

test("each call ends at its own grpc-timeout", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const watch = (timeout: string) =>
    client.open("Watch/Watch", "WatchRequest", "WatchResponse", { "grpc-timeout": timeout });
  const range = (timeout: string) =>
    client.call("KV/Range", ["RangeRequest", { key }], "RangeResponse", { "grpc-timeout": timeout });
  const long = ["99999999H", "10M", "600S", "600000m"].map(watch);
  const short = ["60m", "1n", "30000u"].map(watch);
  await range("1H");
  for (const call of short) await rejects(call.next(), { code: 4, message: "context deadline exceeded" });
  for (const call of long) {
    call.send({ create_request: { key } });
    ok((await call.next()).value!.created);
  }
  for (const timeout of ["5", "S", "1s", "-1S", "123456789S"])
    await rejects(range(timeout), { code: 13, message: `malformed grpc-timeout: ${timeout}` });
});

test("a gateway call ends at its Grpc-Timeout", async () => {
  await using front = await Front.start();
  const response = await fetch(`http://127.0.0.1:${front.port}/v3/watch`, {
    method: "POST",
    headers: { "grpc-timeout": "20m" },
    body: '{"create_request":{"key":"YQ=="}}',
  });
  ok((await response.text()).includes("context deadline exceeded"));
});

test("every call that starts is counted as handled, with its status code", async () => {
  await using front = await Front.start();
  await using client = await GrpcClient.connect(front.port);
  const count = async (series: string) =>
    (await scrape(`127.0.0.1:${front.port}`)).get(`grpc_server_${series}`);
  const put = 'grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  const watch = 'grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"';
  const post = (body: string) => fetch(`http://127.0.0.1:${front.port}/v3/kv/put`, { method: "POST", body });
  equal(await count(`handled_total{grpc_code="Unavailable",${put}}`), 0);
  await client.call("KV/Put", ["PutRequest", { key }], "PutResponse");
  await post('{"key":"YQ=="}');
  await rejects(client.call("KV/Put", ["PutRequest", {}], "PutResponse"), { code: 3 });
  equal(await count(`started_total{${put}}`), 3);
  equal(await count(`handled_total{grpc_code="OK",${put}}`), 2);
  equal(await count(`handled_total{grpc_code="InvalidArgument",${put}}`), 1);
  equal(await count(`handling_seconds_bucket{${put},le="+Inf"}`), 3);
  const call = client.open("Watch/Watch", "WatchRequest", "WatchResponse");
  call.send({ create_request: { key } });
  await call.next();
  equal(await count(`started_total{${watch}}`), 1);
  call.cancel();
  await until(async () => (await count(`handled_total{grpc_code="Canceled",${watch}}`)) === 1);
});
