import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { createClient } from "redis";
import { Cluster } from "../support/cluster.ts";
import { redis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { invalidatesLikeRedis } from "./tracking-beside-redis.ts";

/** `tracking-beside-redis.slow.test.ts` has the default modes. */
for (const [mode, choice] of [
  ["noloop"],
  ["optout noloop", "no"],
  ["bcast"],
  ["bcast noloop prefix k prefix s0 prefix has"],
])
  test(`CLIENT TRACKING ON ${mode} invalidates the same keys as Redis`, redis8, () =>
    invalidatesLikeRedis(mode!, choice),
  );

test("clients of all members get invalidations, also of all their keys when their member is partitioned", async () => {
  const ids = ["n1", "n2", "n3"];
  await using cluster = await Cluster.start(...ids);
  // Until all members have caught up with a leader, they may tell their clients to flush their caches.
  for (const id of ids) await cluster.call(id, "get", "k");
  const clients = await Promise.all(ids.map((id) => cluster.client(id)));
  for (const client of clients) {
    await client.call("hello", 3);
    await client.call("client", "tracking", "on");
  }
  for (const writer of clients) {
    for (const client of clients) await client.call("get", "k");
    writer.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n1\r\n");
    assert.equal(await writer.reply(), "OK");
    for (const client of clients) assert.deepEqual(await client.reply(), ["invalidate", ["k"]]);
  }
  for (const client of clients) await client.call("get", "k");
  const leader = await cluster.leader("n1");
  const [one, other] = ids.filter((id) => id !== leader);
  await cluster.kill(leader);
  await cluster.kill(one!);
  assert.deepEqual(await clients[ids.indexOf(other!)]!.reply(), ["invalidate", ["k"]]);
  for (const client of clients) client[Symbol.dispose]();
});

test("the cache of node-redis is current after a flush or a snapshot during its reads", async (t) => {
  await using node = await LiveServer.start();
  const client = createClient({ url: `redis://127.0.0.1:${node.port}`, RESP: 3, clientSideCache: {} });
  client.on("error", () => {});
  t.after(() => client.destroy());
  await client.connect();
  const keys = Array.from({ length: 250 }, (_, i) => `k${i}`);
  await client.mSet(keys.map((key): [string, string] => [key, "old"]));
  await Promise.all([...keys.map((key) => client.get(key)), client.flushAll()]);
  assert.deepEqual(new Set(await Promise.all(keys.map((key) => client.get(key)))), new Set([null]));

  // Each invalidation is sent before the server has received the read.
  const { events } = node.server.replica.store;
  for (const [key, invalidateAll] of [
    ["flushed", () => node.server.tracking.invalidateAllSoon()],
    ["replaced", () => events.replaced(1_000)],
  ] as const) {
    const [connection] = node.server.clients.values();
    await client.get("idle");
    connection!.stream.pause();
    const replies = Promise.all([client.get(key), client.set(key, "new")]);
    const invalidated = once(client.clientSideCache!, "invalidate");
    invalidateAll();
    await invalidated;
    connection!.stream.resume();
    await replies;
    assert.equal(await client.get(key), "new", key);
  }
});
