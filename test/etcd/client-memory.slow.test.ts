import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { request } from "node:http";
import http2 from "node:http2";
import { connect } from "node:net";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { lowerLimits } from "../support/with-limits.ts";

/** `maxmemory-clients` on the etcd port. */

const settings = { maxmemoryClients: 1_000_000 };

function put(client: GrpcClient, key: string, valueBytes: number) {
  const request = { key: Buffer.from(key), value: Buffer.alloc(valueBytes) };
  return client.call("KV/Put", ["PutRequest", request], "PutResponse");
}

/** Sends the first `bytes` bytes of a put on a new connection. `closed` resolves when that connection ends. */
function beginPut({ port }: Front, protocol: "gRPC" | "JSON", bytes: number) {
  const url = `http://127.0.0.1:${port}`;
  const session = protocol === "gRPC" ? http2.connect(url).on("error", () => {}) : undefined;
  const call =
    session?.request({ ":method": "POST", ":path": "/etcdserverpb.KV/Put" }) ??
    request(`${url}/v3/kv/put`, { method: "POST", agent: false });
  call.on("error", () => {});
  call.write(Buffer.alloc(bytes));
  return {
    closed: new Promise((resolve) => (session ?? call).on("close", resolve)),
    [Symbol.dispose]: () => void (session ?? call).destroy(),
  };
}

for (const protocol of ["gRPC", "JSON"] as const)
  test(`incomplete ${protocol} requests of all connections share maxmemory-clients`, async () => {
    await using front = await Front.start(settings);
    const { clientMemory, stats } = front.redis.server;
    using largest = beginPut(front, protocol, 700_000);
    await until(() => clientMemory.bytes === 700_000);
    {
      using _ = beginPut(front, protocol, 400_000);
      await largest.closed;
      await until(() => clientMemory.bytes === 400_000);
    }
    await until(() => clientMemory.bytes === 0);
    equal(stats.evictedClients, 1);
  });

test("open gRPC calls count toward maxmemory-clients, except for the first few", async () => {
  await using front = await Front.start(settings);
  await using client = await GrpcClient.connect(front.port);
  const { clientMemory, stats } = front.redis.server;
  const open = async (count: number) => {
    const calls = Array.from({ length: count }, () =>
      client.open("Watch/Watch", "WatchRequest", "WatchResponse"),
    );
    for (const call of calls) call.send({ progress_request: {} });
    await Promise.all(calls.map((call) => call.next()));
    return calls;
  };
  await open(2);
  equal(clientMemory.bytes, 0);
  const calls = await open(500);
  equal(clientMemory.bytes, 498 * 1_024);
  for (const call of calls) call.cancel();
  await until(() => clientMemory.bytes === 0);
  await rejects(open(2_000));
  equal(stats.evictedClients, 1);
});

test("the token and the timeout of an open gRPC call count too", async () => {
  await using front = await Front.start(settings);
  const { clientMemory } = front.redis.server;
  const session = http2.connect(`http://127.0.0.1:${front.port}`).on("error", () => {});
  using _ = { [Symbol.dispose]: () => session.destroy() };
  const headers = {
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Put",
    token: "t".repeat(100),
    "grpc-timeout": "99S",
  };
  for (let i = 0; i < 5; i++) session.request(headers).on("error", () => {});
  await until(() => clientMemory.bytes !== 0);
  equal(clientMemory.bytes, 1_024 + 100 + 3);
});

test("completed requests no longer count toward maxmemory-clients", async () => {
  await using front = await Front.start(settings);
  await using client = await GrpcClient.connect(front.port);
  const body = JSON.stringify({ key: btoa("k"), value: btoa("v".repeat(400_000)) });
  for (let i = 0; i < 3; i++) {
    await put(client, "k", 600_000);
    const response = await fetch(`http://127.0.0.1:${front.port}/v3/kv/put`, { method: "POST", body });
    match(await response.text(), /"revision"/);
    equal(front.redis.server.clientMemory.bytes, 0);
  }
});

test("requests that wait for the store count toward maxmemory-clients", async () => {
  await using front = await Front.start(settings);
  await using small = await GrpcClient.connect(front.port);
  await using large = await GrpcClient.connect(front.port);
  using redis = await RawClient.connect(front.redis.port);
  const { clientMemory } = front.redis.server;
  await put(small, "first", 1);
  await redis.call("CLIENT", "PAUSE", 600_000, "WRITE");
  const waiting = put(small, "small", 200_000);
  await until(() => clientMemory.bytes >= 200_000);
  await Promise.all([1, 2, 3].map((i) => rejects(put(large, `large${i}`, 300_000))));
  await until(() => front.redis.server.stats.etcd!.openConnections === 1);
  await redis.call("CLIENT", "UNPAUSE");
  await waiting;
  equal(await redis.call("DBSIZE"), 2);
  await until(() => clientMemory.bytes < 200_000);
});

const allKeys = { key: Buffer.from([0]), range_end: Buffer.from([0]) };

/** Waits until one client has been disconnected and its memory is no longer counted. */
async function oneIsEvicted({ redis }: Front): Promise<void> {
  const { stats, clientMemory } = redis.server;
  await until(
    () => stats.evictedClients > 0 && stats.etcd!.openConnections === 1 && clientMemory.bytes === 0,
  );
  equal(stats.evictedClients, 1);
}

test("unread ranges and watch events count toward maxmemory-clients", async () => {
  using _ = lowerLimits({ etcdUnreadMsMax: 600_000 });
  for (const method of ["KV/Range", "Watch/Watch"]) {
    await using front = await Front.start(settings);
    await using writer = await GrpcClient.connect(front.port);
    await using stalled = await GrpcClient.connect(front.port, "127.0.0.1", 0);
    await put(writer, "k", 300_000);
    for (let i = 0; i < 6; i++) {
      if (method === "KV/Range")
        stalled.call(method, ["RangeRequest", allKeys], "RangeResponse").catch(() => {});
      else {
        const call = stalled.open(method, "WatchRequest", "WatchResponse");
        call.send({ create_request: { ...allKeys, start_revision: 2n } });
        call.next().catch(() => {});
      }
    }
    await oneIsEvicted(front);
    await put(writer, "k", 1);
  }
});

test("a response above maxmemory-clients is sent to a client that reads it", async () => {
  using _ = lowerLimits({ etcdUnreadMsMax: 600_000 });
  await using front = await Front.start(settings);
  await using client = await GrpcClient.connect(front.port);
  for (let i = 0; i < 4; i++) await put(client, `k${i}`, 600_000);
  const { kvs } = await client.call("KV/Range", ["RangeRequest", allKeys], "RangeResponse");
  const body = JSON.stringify({ key: "AA==", range_end: "AA==" });
  const response = await fetch(`http://127.0.0.1:${front.port}/v3/kv/range`, { method: "POST", body });
  deepEqual([kvs.length, ((await response.json()) as { kvs: unknown[] }).kvs.length], [4, 4]);
  await until(() => front.redis.server.clientMemory.bytes === 0);
  equal(front.redis.server.stats.evictedClients, 0);
});

test("a single response counts once its gRPC client has stopped reading", async () => {
  await using front = await Front.start(settings);
  await using writer = await GrpcClient.connect(front.port);
  await using stalled = await GrpcClient.connect(front.port, "127.0.0.1", 0);
  for (let i = 0; i < 2; i++) await put(writer, `k${i}`, 600_000);
  using _ = lowerLimits({ etcdUnreadMsMax: 10 });
  await rejects(stalled.call("KV/Range", ["RangeRequest", allKeys], "RangeResponse"));
  await oneIsEvicted(front);
});

for (const [what, path, request, keys, requests] of [
  ["range", "kv/range", { key: "AA==", range_end: "AA==" }, 30, 1],
  ["pipelined ranges", "kv/range", { key: btoa("k0") }, 1, 40],
  ["watch", "watch", { create_request: { key: "AA==", range_end: "AA==", start_revision: 2 } }, 30, 1],
] as const)
  test(`a JSON client that does not read its ${what} is disconnected above maxmemory-clients`, async () => {
    await using front = await Front.start({ maxmemoryClients: 700_000 });
    await using writer = await GrpcClient.connect(front.port);
    // The responses must exceed what the kernel buffers.
    for (let i = 0; i < keys; i++) await put(writer, `k${i}`, 600_000);
    using _ = lowerLimits({ etcdUnreadMsMax: requests === 1 ? 10 : 600_000 });
    const body = JSON.stringify(request);
    const socket = connect(front.port, "127.0.0.1").on("error", () => {});
    try {
      const head = `POST /v3/${path} HTTP/1.1\r\nHost: kvorum\r\nContent-Length: ${body.length}\r\n\r\n`;
      socket.write((head + body).repeat(requests));
      await oneIsEvicted(front);
    } finally {
      socket.destroy();
    }
  });
