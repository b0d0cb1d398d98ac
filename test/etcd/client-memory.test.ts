import { equal, match, rejects } from "node:assert/strict";
import { request } from "node:http";
import http2 from "node:http2";
import { test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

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
