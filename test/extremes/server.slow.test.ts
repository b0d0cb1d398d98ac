import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { Subscriptions } from "../../src/pubsub/subscriptions.ts";
import { workedMs } from "../support/engine/work.ts";
import { Front } from "../support/etcd/front.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { slowness } from "./slowness.ts";
import { times } from "./values.ts";

/**
 * Fails if `work` takes more than 4 s of CPU, multiplied by `slowness`. The quadratic algorithms that these tests guard
 * against take over 20 s in native code, where no work can be counted.
 */
async function assertQuick<T>(work: () => T | Promise<T>): Promise<T> {
  const startMs = workedMs();
  const result = await work();
  const ms = workedMs() - startMs;
  assert.ok(ms < 4000 * slowness(), `${Math.round(ms)} ms of CPU`);
  return result;
}

function subscriptionsAt({ server }: LiveServer): Subscriptions {
  return new Subscriptions(server.messages, { push() {}, destroy() {} });
}

/** Names of equal length that differ only at the end. */
function longNames(count: number, length: number): string[] {
  return times(count, (i) => String(i).padStart(length, "0"));
}

test("a client with many patterns unsubscribes in linear time", async () => {
  await using node = await LiveServer.start();
  const subscriptions = subscriptionsAt(node);
  for (let i = 0; i < 100_000; i++) subscriptions.add("pattern", `*${i}`);
  await assertQuick(() => subscriptions.clear());
  assert.equal(node.server.messages.topics.pattern.size, 0);
});

test("long channel names are found in linear time", async () => {
  await using node = await LiveServer.start();
  const subscriptions = subscriptionsAt(node);
  const names = longNames(3000, 16_400);
  await assertQuick(() => {
    for (const name of names) subscriptions.add("channel", name);
  });
  assert.deepEqual(subscriptions.names("channel"), names);
  subscriptions.remove("channel", names[1]!);
  const receivers = names
    .slice(0, 3)
    .map((name) => node.server.messages.publish("channel", Buffer.from(name), Buffer.alloc(0)));
  assert.deepEqual(receivers, [1, 0, 1]);
});

test("a subscriber whose patterns take too long is disconnected, and others get the message", async () => {
  await using node = await LiveServer.start();
  using slow = await RawClient.connect(node.port);
  using ordinary = await RawClient.connect(node.port);
  using publisher = await RawClient.connect(node.port);
  const channel = "a".repeat(60_000);
  await slow.call("PSUBSCRIBE", ...times(3000, (i) => `*${"a".repeat(100)}${i}`));
  await ordinary.call("PSUBSCRIBE", "aa*");
  assert.equal(await assertQuick(() => publisher.call("PUBLISH", channel, "hello")), 1);
  assert.deepEqual(await ordinary.reply(), ["pmessage", "aa*", channel, "hello"]);
  await slow.rest();
  // The budget is back, and one pattern may use more of it than KEYS allows.
  await ordinary.call("PSUBSCRIBE", `*${"a".repeat(30)}b`);
  assert.equal(await publisher.call("PUBLISH", `${channel}b`, "hello"), 2);
});

test("PUBSUB CHANNELS rejects a pattern that takes too long", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const subscriptions = subscriptionsAt(node);
  for (const name of longNames(200, 10_000)) subscriptions.add("channel", name);
  assert.match(
    String(await client.call("PUBSUB", "CHANNELS", `*${"0".repeat(500)}x`)),
    /^-TOO_LARGE the pattern/,
  );
  assert.equal(((await client.call("PUBSUB", "CHANNELS", "*199")) as unknown[]).length, 1);
});

test("CLIENT TRACKING compares long prefixes in linear time", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const options = longNames(999, 16_000).flatMap((name) => ["PREFIX", name]);
  assert.equal(await assertQuick(() => client.call("CLIENT", "TRACKING", "ON", "BCAST", ...options)), "OK");
  assert.match(
    String(await client.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "0")),
    /^-ERR Prefix '0' overlaps with an existing/,
  );
});

test("ACL SETUSER handles many rules in linear time", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  for (const rules of [times(20_000, (i) => `+select|${i}`), times(20_000, () => "(+get)")])
    assert.match(
      String(await assertQuick(() => client.call("ACL", "SETUSER", "user", ...rules))),
      /^-TOO_LARGE/,
    );
});

test("the etcd gateway rejects large invalid requests in linear time, with a short error", async () => {
  await using front = await Front.start();
  const requests = [
    ["kv/range", `{"key":"YQ==","limit":${"1".repeat(200_000)}.0}`],
    ["kv/range", `{"key":"YQ==","limit":"${"1".repeat(200_000)}"}`],
    ["kv/range", `{"key":"${'\\"'.repeat(100_000)}`],
    ["watch", `{"create_request":{"key":"${'\\"'.repeat(100_000)}`],
    ["kv/range", `{"limit":${"[".repeat(50_000)}${"]".repeat(50_000)}}`],
    ["kv/range", '{"sort_order":{"toString":1}}'],
    ["kv/txn", `${'{"success":[{"request_txn":'.repeat(10_000)}{}${"}]}".repeat(10_000)}`],
  ] as const;
  await assertQuick(async () => {
    for (const [path, body] of requests) {
      const url = `http://127.0.0.1:${front.port}/v3/${path}`;
      const response = await fetch(url, { method: "POST", body });
      assert.match(`${response.status} ${await response.text()}`, /^400 .{1,400}$/s);
    }
  });
});

test("error codes from scripts and denied names take bounded memory", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("EVAL", "return {err = ARGV[1]}", 0, "E".repeat(1000));
  for (let i = 0; i < 200; i++) await client.call("EVAL", "return {err = ARGV[1]}", 0, `CODE${i} text`);
  assert.equal(node.server.stats.errors.size, limits.errorCodesMax);
  assert.equal(node.server.stats.errorReplies, 201);
  await client.call("AUTH", "u".repeat(1 << 20), "password");
  assert.equal(node.server.access.log.entries[0]!.user.length, limits.keyBytesMax);
});

test("SORT with a destination key that is too long is rejected before it reaches the log", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("MULTI");
  assert.match(
    String(await client.call("SORT", "list", "STORE", "k".repeat(70_000))),
    /^-TOO_LARGE key exceeds/,
  );
});

test("over-long settings and tracking prefixes are refused", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const setting = "K".repeat(limits.configBytesMax + 1);
  const refusal = await client.call("CONFIG", "SET", "notify-keyspace-events", setting);
  assert.match(String(refusal), /value exceeds the limit of 1048576 bytes/);
  const prefix = "p".repeat(limits.keyBytesMax + 1);
  assert.match(
    String(await client.call("CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", prefix)),
    /^-TOO_LARGE/,
  );
});
