import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { after, before, test } from "node:test";
import { Peer, request } from "../rest/calls.ts";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { converse } from "../support/server-harness.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** The behaviour of the port itself: passwords, limits, the gateway and shutdown. */

let front: Front;
let client: GrpcClient;
before(async () => {
  front = await Front.start();
  client = await GrpcClient.connect(front.port);
});
after(async () => {
  await client[Symbol.asyncDispose]();
  await front[Symbol.asyncDispose]();
});

const bytes = (text: string): Buffer => Buffer.from(text);

function post(path: string, body: string, headers: Record<string, string> = {}): Promise<Response> {
  return fetch(`http://127.0.0.1:${front.port}${path}`, { method: "POST", body, headers });
}

test("clients of Redis and of etcd see the same keys", async () => {
  const redis = await RawClient.connect(front.redis.port);
  await redis.call("SET", "shared", "by Redis");
  const request = { key: bytes("shared") };
  const { kvs } = await client.call("KV/Range", ["RangeRequest", request], "RangeResponse");
  deepEqual([String(kvs[0]!.value), kvs[0]!.version], ["by Redis", 1n]);
  await client.call("KV/Put", ["PutRequest", { ...request, value: bytes("by etcd") }], "PutResponse");
  equal(await redis.call("GET", "shared"), "by etcd");
  redis.socket.destroy();
});

test("a request may have 1.5 MiB, and a message 2 MiB", async () => {
  const put = (size: number) =>
    client.call("KV/Put", ["PutRequest", { key: bytes("large"), value: Buffer.alloc(size) }], "PutResponse");
  await put(1_500_000);
  await rejects(put(1_600_000), { code: 3, message: "etcdserver: request is too large" });
  await rejects(put(2_200_000), { code: 8, message: /received message larger than max/ });
});

test("an unknown method or a malformed request is rejected with the gRPC code", async () => {
  await rejects(client.call("KV/Nothing", ["Nothing", {}], "Nothing"), { code: 12 });
  await rejects(client.call("KV/Range", ["RangeRequest", {}], "RangeResponse"), {
    ...{ code: 3, message: "etcdserver: key is not provided" },
  });
});

test("without a password, no login is needed", async () => {
  const root = { name: "root", password: "x" };
  await rejects(client.call("Auth/Authenticate", ["AuthenticateRequest", root], "AuthenticateResponse"), {
    ...{ code: 9, message: "etcdserver: authentication is not enabled" },
  });
});

test("with a password, clients need a token, which any member accepts", async () => {
  await using one = await Front.start({ requirepass: "secret" });
  await using other = await Front.start({ requirepass: "secret" });
  await using here = await GrpcClient.connect(one.port);
  await using there = await GrpcClient.connect(other.port);
  const read = (from: GrpcClient, token?: string) =>
    from.call(
      ...(["KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse"] as const),
      token === undefined ? {} : { token },
    );
  const logIn = (name: string, password: string) =>
    here.call("Auth/Authenticate", ["AuthenticateRequest", { name, password }], "AuthenticateResponse");
  await rejects(read(here), { code: 3, message: "etcdserver: user name is empty" });
  await rejects(read(here, "root.1.2"), { code: 16, message: "etcdserver: invalid auth token" });
  for (const [name, password] of [
    ["root", "wrong"],
    ["somebody", "secret"],
  ] as const)
    await rejects(logIn(name, password), { code: 3, message: /authentication failed, invalid user ID/ });
  const { token } = await logIn("root", "secret");
  await read(here, token);
  await read(there, token);
  one.redis.server.settings.requirepass = "another";
  await rejects(read(here, token), { code: 16 });
});

test("ACL users log in, and need all permissions", async () => {
  await using front = await Front.start();
  await using anonymous = await GrpcClient.connect(front.port);
  const call = (token?: string) =>
    anonymous.call(
      ...(["KV/Range", ["RangeRequest", { key: bytes("a") }], "RangeResponse"] as const),
      token === undefined ? {} : { token },
    );
  const logIn = async (name: string, password: string) =>
    (
      await anonymous.call(
        "Auth/Authenticate",
        ["AuthenticateRequest", { name, password }],
        "AuthenticateResponse",
      )
    ).token;
  await call();
  await converse(front.redis.port, [
    "acl setuser ann on >secret ~* &* +@all",
    "acl setuser bob on >secret ~a +@read",
    "acl setuser default resetpass >new",
  ]);
  await rejects(call(), { code: 3, message: "etcdserver: user name is empty" });
  await rejects(logIn("root", "secret"), { code: 3 });
  await call(await logIn("root", "new"));
  await rejects(call(await logIn("bob", "secret")), { code: 7, message: "etcdserver: permission denied" });
  const token = await logIn("ann", "secret");
  await call(token);
  await converse(front.redis.port, ["auth new", "acl setuser ann resetpass >other"]);
  await rejects(call(token), { code: 16, message: "etcdserver: invalid auth token" });
});

test("the gateway answers as etcd's does", async () => {
  const response = await post("/v3/kv/put", '{"key":"Zw==","value":"MQ==","prevKv":true}');
  equal(response.headers.get("content-type"), "application/json");
  match(await response.text(), /^\{"header":\{"member_id":"\d+","revision":"\d+","raft_term":"1"\}\}$/);
  const range = await post("/v3beta/kv/range", '{"key":"Zw=="}');
  match(await range.text(), /"kvs":\[\{"key":"Zw==",.*"version":"1","value":"MQ=="\}\],"count":"1"\}$/);
  const compare = '{"target":"CREATE","key":"Zw==","createRevision":0}';
  const txn = await post(
    "/v3/kv/txn",
    `{"compare":[${compare}],"failure":[{"requestRange":{"key":"Zw=="}}]}`,
  );
  match(
    await txn.text(),
    /^\{"header":.*,"responses":\[\{"response_range":\{"header":.*"count":"1"\}\}\]\}$/,
  );
});

test("gateway errors have a gRPC code and an HTTP status", async () => {
  for (const [path, body, status, text] of [
    ["/v3/kv/range", "{}", 400, "etcdserver: key is not provided"],
    ["/v3/kv/range", '{"key":"%"}', 400, "illegal base64 data at input byte 0"],
    ["/v3/lease/revoke", '{"ID":"99"}', 404, "etcdserver: requested lease not found"],
    ["/v3/auth/enable", "", 412, "etcdserver: root user does not exist"],
  ] as const) {
    const response = await post(path, body);
    equal(response.status, status, path);
    const { error, message, code } = (await response.json()) as Record<string, unknown>;
    deepEqual([error, message, typeof code], [text, text, "number"]);
  }
  equal((await post("/v3/nothing", "{}")).status, 404);
  equal((await fetch(`http://127.0.0.1:${front.port}/v3/kv/range`)).status, 405);
  equal((await post("/v3/kv/put", "x".repeat(5_000_000))).status, 413);
});

test("a page of another site cannot write through the gateway", async () => {
  const response = await post("/v3/kv/put", '{"key":"Zw=="}', { "sec-fetch-site": "cross-site" });
  equal(response.status, 403);
});

test("a watch through the gateway is an endless streaming response", async () => {
  const response = await post("/v3/watch", '{"create_request":{"key":"Z3c="}}');
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  match((await reader.read()).value!, /^\{"result":\{"header":.*,"created":true\}\}\n$/);
  await post("/v3/kv/put", '{"key":"Z3c=","value":"MQ=="}');
  match((await reader.read()).value!, /"events":\[\{"kv":\{"key":"Z3c=",.*"value":"MQ=="\}\}\]\}\}\n$/);
  await reader.cancel();
});

test("the monitoring endpoints are served", async () => {
  const page = async (path: string) => (await fetch(`http://127.0.0.1:${front.port}${path}`)).text();
  match(await page("/version"), /^\{"etcdserver":"3\.\d+\.\d+","etcdcluster":"3\.\d+\.\d+"\}$/);
  equal(JSON.parse(await page("/health")).health, "true");
  match(await page("/metrics"), /^etcd_server_has_leader 1$/m);
});

test("a stopping node does not wait for clients that are idle or have sent nothing yet", async () => {
  const stopping = await Front.start();
  await fetch(`http://127.0.0.1:${stopping.port}/version`);
  await using _idle = await GrpcClient.connect(stopping.port);
  const silent = net.connect(stopping.port, "127.0.0.1");
  await once(silent, "connect");
  // The server has accepted a client once it replies to the next one.
  await (await fetch(`http://127.0.0.1:${stopping.port}/version`)).text();
  // A node that waited for them would now never stop.
  using _ = lowerLimits({ shutdownMsMax: 2 ** 30 });
  const closed = once(silent.resume(), "close");
  await stopping[Symbol.asyncDispose]();
  await closed;
});

test("a stopping node cancels watches, so that their clients resume elsewhere", async () => {
  const stopping = await Front.start();
  await using caller = await GrpcClient.connect(stopping.port);
  const watch = caller.open("Watch/Watch", "WatchRequest", "WatchResponse");
  watch.send({ create_request: { key: bytes("a") } });
  ok((await watch.next()).value!.created);
  const stopped = stopping[Symbol.asyncDispose]();
  await rejects(watch.next(), { code: 14, message: "etcdserver: server stopped" });
  await stopped;
});

test("a closing gateway ends its watches, and answers one more request on an idle connection", async () => {
  using _ = lowerLimits({ drainIdleMs: 60_000, shutdownMsMax: 60_000 });
  const closing = await Front.start();
  const [idle, watcher] = [await Peer.open(closing.port), await Peer.open(closing.port)];
  const put = request("/v3/kv/put", JSON.stringify({ key: btoa("k") }));
  idle.socket.write(put);
  watcher.socket.write(request("/v3/watch", JSON.stringify({ create_request: { key: btoa("other") } })));
  await until(() => idle.text.endsWith("}") && watcher.text.includes("created"), 1);
  const closed = closing[Symbol.asyncDispose]();
  await until(() => watcher.text.endsWith("\r\n0\r\n\r\n"), 1);
  watcher.socket.end();
  idle.text = "";
  idle.socket.write(put + put);
  await until(() => idle.text.endsWith("}"), 1);
  match(idle.text, /^connection: close/im);
  await closed;
  equal(
    closing.redis.server.replica.store.revisionOf(0, Buffer.from("k")),
    Number(/"revision":"(\d+)"/.exec(idle.text)![1]),
  );
});
