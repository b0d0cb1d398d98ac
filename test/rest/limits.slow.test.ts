import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { type EmbeddedNode, startNode } from "../../src/node/index.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

async function call({ rest }: EmbeddedNode, ...words: unknown[]): Promise<unknown> {
  const response = await fetch(rest.url, { method: "POST", body: JSON.stringify(words) });
  return ((await response.json()) as { result: unknown }).result;
}

async function infoNumber(node: EmbeddedNode, name: string): Promise<number> {
  return Number(new RegExp(`${name}:(\\d+)`).exec(String(await call(node, "INFO", "everything")))![1]);
}

/** Opens a connection and sends the head of a request. */
function begin({ rest }: EmbeddedNode, line: string, headers: string = ""): Socket {
  const socket = connect(Number(new URL(rest.url).port), "127.0.0.1").on("error", () => {});
  socket.write(`${line} HTTP/1.1\r\nhost: localhost\r\n${headers}\r\n`);
  return socket;
}

async function responseOf(socket: Socket): Promise<string> {
  return String((await once(socket, "data"))[0]);
}

test("bodies are limited, and count as client memory while they arrive", async () => {
  await using node = await startNode({ restListen: 0, maxmemoryClients: "6mb" });
  const announced = begin(node, "POST /set/k", "content-length: 3000000\r\n");
  assert.match(await responseOf(announced), /^HTTP\/1.1 413 .*limit of 2097152 bytes/s);
  const chunked = begin(node, "POST /set/k", "transfer-encoding: chunked\r\n");
  chunked.write(`${(3_000_000).toString(16)}\r\n${"x".repeat(3_000_000)}`);
  assert.match(await responseOf(chunked), /^HTTP\/1.1 413 /);

  const slow = [0, 1].map(() => begin(node, "POST /set/k", "content-length: 2000000\r\n"));
  slow[0]!.write("x".repeat(1_500_000));
  await until(async () => (await infoNumber(node, "mem_clients_normal")) > 4_000_000);
  slow[1]!.write("x".repeat(1_000_000));
  assert.match(await responseOf(slow[0]!), /^HTTP\/1.1 413 .*maxmemory-clients/s);
  for (const socket of [announced, chunked, ...slow]) socket.destroy();
  await until(async () => (await infoNumber(node, "mem_clients_normal")) < 500_000);
  assert.equal(await call(node, "EXISTS", "k"), 0);
});

test("pipelined requests count as client memory", async () => {
  await using node = await startNode({ restListen: 0, maxmemoryClients: "2mb" });
  const socket = begin(node, "GET /blpop/none/0");
  socket.resume().write(`GET /get/${"k".repeat(15_000)} HTTP/1.1\r\nhost: localhost\r\n\r\n`.repeat(200));
  await until(() => socket.destroyed);
  assert.equal(await infoNumber(node, "evicted_clients"), 1);
});

test("timeout closes an idle connection, but not one whose body is arriving", async () => {
  await using node = await startNode({ restListen: 0, timeout: 1 });
  // Wait for the startup gate to open. Until then, a request with a short body does not count as a client.
  await begin(node, "GET /exists/k", "connection: close\r\n").toArray();
  const sending = begin(node, "POST /set/k", "content-length: 1\r\n");
  await until(async () => (await infoNumber(node, "connected_clients")) === 2);
  await once(begin(node, "GET /select/1").resume(), "close");
  await until(async () => (await infoNumber(node, "connected_clients")) === 1);
  sending.write("x");
  assert.match(await responseOf(sending), /"OK"/);
  sending.destroy();
});

test("a slow sender gets 408", async () => {
  using _ = lowerLimits({ httpRequestMsMax: 500, restRequestMsMax: 500 });
  await using node = await startNode({ restListen: 0 });
  const socket = begin(node, "POST /set/k", "content-length: 10\r\n");
  assert.match(await responseOf(socket), /^HTTP\/1.1 408 .*must arrive within/s);
  await once(socket.end("0123456789"), "close");
  assert.equal(await call(node, "EXISTS", "k"), 0);
});

test("a subscriber that stops reading is disconnected, and an idle one gets comments", async () => {
  using _ = lowerLimits({ restKeepAliveMs: 100 });
  await using node = await startNode({ restListen: 0 });
  await call(node, "CONFIG", "SET", "client-output-buffer-limit", "pubsub 2mb 0 0");
  const socket = begin(node, "GET /subscribe/news");
  await until(async () => (await responseOf(socket)).includes("\r\n:\n\n"));
  socket.pause();
  let published = 0;
  while ((await call(node, "PUBLISH", "news", "x".repeat(500_000))) === 1) assert.ok(++published < 100);
  assert.equal(await infoNumber(node, "client_output_buffer_limit_disconnections"), 1);
  socket.destroy();
});

test("a reply that is not read counts as client memory, and is complete once it is read", async () => {
  await using node = await startNode({ restListen: 0 });
  await call(node, "SETRANGE", "large", 30_000_000, "x");
  const socket = begin(node, "GET /get/large", "upstash-encoding: base64\r\nconnection: close\r\n");
  await until(async () => (await infoNumber(node, "mem_clients_normal")) > 15_000_000);
  const response = Buffer.concat(await socket.toArray());
  assert.ok(response.length > 40_000_000);
  assert.match(response.subarray(-40).toString(), /eA=="}\r\n0\r\n\r\n$/);
});

test("maxclients and the number of pipelined requests are limited", async () => {
  await using node = await startNode({ restListen: 0, maxclients: 1 });
  const first = begin(node, "GET /ping");
  assert.match(await responseOf(first), /PONG/);
  const second = begin(node, "GET /ping");
  assert.match(await responseOf(second), /^HTTP\/1.1 503 .*max number of clients/s);
  second.destroy();
  first.write("GET /blpop/none/0 HTTP/1.1\r\nhost: localhost\r\n\r\n".repeat(limits.restPipelinedMax + 1));
  await once(first, "close");
});

test("a node that stops ends its subscriptions and idle connections", async () => {
  const node = await startNode({ restListen: 0 });
  const sockets = ["/ping", "/subscribe/news"].map((path) => begin(node, `GET ${path}`));
  await Promise.all(sockets.map(responseOf));
  const rests = Promise.all(sockets.map(async (socket) => Buffer.concat(await socket.toArray()).toString()));
  await node.stop();
  assert.deepEqual(await rests, ["", "0\r\n\r\n"]);
});
