import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { redis8, startRedis8 } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import { invalidatesLikeRedis } from "./tracking-beside-redis.ts";

/** `tracking.slow.test.ts` has the other modes. */
for (const [mode, choice] of [[""], ["optin", "yes"]])
  test(`CLIENT TRACKING ON ${mode} invalidates the same keys as Redis`, redis8, () =>
    invalidatesLikeRedis(mode!, choice),
  );

test("a client is notified when its redirect target has disconnected", redis8, async () => {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  for (const port of [theirs.port, ours.port]) {
    using client = await RawClient.connect(port);
    const other = await RawClient.connect(port);
    await client.call("hello", 3);
    const id = Number(await other.call("client", "id"));
    await client.call("client", "tracking", "on", "redirect", id);
    await client.call("get", "k");
    other[Symbol.dispose]();
    await until(async () => /^$/.test(String(await client.call("client", "list", "id", id))), 0);
    client.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\n1\r\n");
    const replies = await client.replies(2);
    assert.deepEqual(replies, ["OK", ["tracking-redir-broken", id]]);
    const info = JSON.stringify(
      [...((await client.call("client", "trackinginfo")) as Map<string, unknown>)],
      (_, value) => (value instanceof Set ? [...value] : value),
    );
    assert.match(info, /broken_redirect/);
  }
});

test("caches are invalidated when all data is replaced", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  using writer = await RawClient.connect(node.port);
  await client.call("hello", 3);
  await client.call("client", "tracking", "on");
  await writer.call("set", "k", "1");
  await client.call("get", "k");
  await writer.call("swapdb", 0, 1);
  assert.deepEqual(await client.reply(), ["invalidate", null]);
  await client.call("get", "k");
  // The member has installed a snapshot of its leader.
  node.server.replica.store.events.replaced(100);
  assert.deepEqual(await client.reply(), ["invalidate", ["k"]]);
  await client.call("get", "k");
  await client.call("reset");
  await writer.call("set", "k", "2");
  assert.equal(await client.call("ping"), "PONG");
  assert.equal(node.server.replica.store.events.hasListeners, false);
});

test("over its limit, the tracking table invalidates the oldest keys", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("hello", 3);
  await client.call("client", "tracking", "on");
  const names = (from: number): string[] =>
    Array.from({ length: 100 }, (_, i) => String(from + i).padEnd(60_000, "."));
  let dropped: unknown;
  let sent = 0;
  while (dropped === undefined) {
    client.send(
      Buffer.concat(
        [["exists", ...names(sent)]].map((words) =>
          Buffer.from(`*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join("")}`),
        ),
      ),
    );
    sent += 100;
    const reply = await client.reply();
    assert.equal(reply, 0);
    client.send("*1\r\n$4\r\nPING\r\n");
    for (let next = await client.reply(); next !== "PONG"; next = await client.reply()) dropped ??= next;
    assert.ok(sent * 60_000 < 2 * limits.trackedBytesMax);
  }
  assert.deepEqual(dropped, ["invalidate", [names(0)[0]]]);
  assert.ok(sent * 60_100 > limits.trackedBytesMax);
});

test("with more keys than tracking-table-max-keys, some are invalidated", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("hello", 3);
  await client.call("client", "tracking", "on");
  await client.call("mget", "a", "b", "c");
  using other = await RawClient.connect(node.port);
  await other.call("config", "set", "tracking-table-max-keys", 2);
  assert.deepEqual(await client.reply(), ["invalidate", ["a"]]);
  client.send("*2\r\n$3\r\nGET\r\n$1\r\nd\r\n");
  assert.deepEqual(await client.replies(2), [null, ["invalidate", ["b"]]]);
  assert.match(String(await other.call("info", "stats")), /^tracking_total_keys:2\r$/m);
  await other.call("client", "tracking", "on");
  await other.call("mget", "d", "d");
  assert.match(String(await other.call("info", "stats")), /^tracking_total_items:3\r$/m);
});

test("a key that is evicted for a write is invalidated before the next reply", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("hello", 3);
  await client.call("client", "tracking", "on");
  await client.call("setex", "cached", 10_000, "x");
  await client.call("get", "cached");
  const limit = node.server.usedBytes() + 2 ** 22;
  await client.call("config", "set", "maxmemory", limit, "maxmemory-policy", "volatile-random");
  assert.equal(await client.call("setrange", "large", 2 ** 23, "x"), 2 ** 23 + 1);
  assert.deepEqual(await client.call("ping"), ["invalidate", ["cached"]]);
});

test("FLUSHALL and FLUSHDB invalidate all keys even if there are none", redis8, async () => {
  await using theirs = await startRedis8();
  await using ours = await LiveServer.start();
  for (const port of [theirs.port, ours.port]) {
    using client = await RawClient.connect(port);
    using writer = await RawClient.connect(port);
    await client.call("hello", 3);
    await client.call("client", "tracking", "on");
    for (const command of ["flushall", "flushdb"]) {
      await client.call("get", "missing");
      await writer.call(command);
      assert.match(String(await writer.call("info", "stats")), /^tracking_total_keys:0\r$/m);
      assert.deepEqual(await client.reply(), ["invalidate", null]);
    }
  }
});
