import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { redis8 } from "../support/redis-server.ts";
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

test("clients of all members get invalidations, and flush their caches when their member is partitioned", async () => {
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
  const leader = await cluster.leader("n1");
  const [one, other] = ids.filter((id) => id !== leader);
  await cluster.kill(leader);
  await cluster.kill(one!);
  assert.deepEqual(await clients[ids.indexOf(other!)]!.reply(), ["invalidate", null]);
  for (const client of clients) client[Symbol.dispose]();
});
