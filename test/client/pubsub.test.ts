import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient, type KvClientError } from "../../src/client/index.ts";
import { commandNamed } from "../../src/protocol/commands/table.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { repeatWhile, until } from "../support/until.ts";

test("a subscription to channels or patterns yields text or bytes until the loop exits", async () => {
  await using node = await LiveServer.start();
  await using client = new KvClient(`127.0.0.1:${node.port}`);
  const texts = client.subscribe(["news", "weather"]);
  const bytes = client.subscribe("n*", { pattern: true, as: "bytes" });
  await Promise.all([texts.ready, bytes.ready]);
  assert.equal(await client.publish("news", "hellö"), 2);
  assert.equal(await client.publish("weather", Buffer.from([255])), 1);
  assert.deepEqual(await bytes.next(), {
    done: false,
    value: { channel: "news", message: Buffer.from("hellö") },
  });
  const received: string[] = [];
  for await (const { channel, message } of texts) {
    received.push(`${channel}: ${message}`);
    if (received.length === 2) break;
  }
  assert.deepEqual(received, ["news: hellö", "weather: \ufffd"]);
  assert.deepEqual(await texts.next(), { done: true, value: undefined });
  const end = new AbortController();
  const ended = client.subscribe("news", { signal: end.signal });
  const last = ended.next();
  end.abort();
  assert.deepEqual(await last, { done: true, value: undefined });
  const open = bytes.next();
  await client.close();
  assert.deepEqual(await open, { done: true, value: undefined });
});

test("a subscription that the server refuses, and a loop that is too slow, fail with the reason", async () => {
  await using node = await LiveServer.start();
  await using client = new KvClient(`127.0.0.1:${node.port}`);
  assert.throws(() => client.subscribe([]), { code: "ERR" });
  await client.call("ACL", "SETUSER", "reader", "on", ">secret", "+@all", "~*", "resetchannels", "&news");
  await using reader = new KvClient({
    addresses: `127.0.0.1:${node.port}`,
    username: "reader",
    password: "secret",
  });
  const refused = reader.subscribe("secrets");
  await assert.rejects(refused.ready, { code: "NOPERM" });
  await assert.rejects(refused.next(), { code: "NOPERM" });
  const slow = reader.subscribe("news");
  await slow.ready;
  const long = Buffer.alloc(7_000_000, "x");
  await until(async () => (await client.publish("news", long)) === 0, 0);
  const error = await (async () => {
    for await (const { message } of slow) assert.equal(message.length, long.length);
  })().then(
    () => undefined,
    (reason: KvClientError) => reason,
  );
  assert.equal(error?.code, "BUSY");
});

test("a subscription retries while the server has reached maxclients, but not a wrong password", async () => {
  await using node = await LiveServer.start({ requirepass: "secret" });
  const addresses = `127.0.0.1:${node.port}`;
  await using other = new KvClient({ addresses, password: "wrong" });
  await assert.rejects(other.subscribe("news").ready, { code: "WRONGPASS" });

  await using client = new KvClient({ addresses, password: "secret" });
  await client.ping();
  // A pooled client may need a new connection to raise the limit again, which the server would reject.
  using admin = await RawClient.connect(node.port);
  await admin.call("AUTH", "secret");
  await admin.call("CONFIG", "SET", "maxclients", "1");
  await using news = client.subscribe("news");
  await Promise.race([news.ready, until(() => node.server.stats.rejectedClients >= 3)]);
  await admin.call("CONFIG", "SET", "maxclients", "100");
  await news.ready;
  assert.equal(await client.publish("news", "hello"), 1);
  assert.deepEqual((await news.next()).value, { channel: "news", message: "hello" });
});

test("a loop that polls a cached value does not starve its invalidation", async () => {
  await using node = await LiveServer.start();
  const address = `127.0.0.1:${node.port}`;
  await using client = new KvClient({ addresses: address, cache: true });
  await using other = new KvClient(address);
  await other.set("k", "old");
  const reads = (): number => node.server.stats.calls[commandNamed("get")!.id]!;
  await until(async () => {
    const before = reads();
    await client.get("k");
    return reads() === before && node.server.tracking.trackers.size > 0;
  });
  const written = other.set("k", "new");
  let value: string | null = "old";
  for (let i = 0; i < 2_000_000 && value === "old"; i++) value = await client.get("k");
  assert.equal(value, "new");
  await written;
});

test("with `cache`, a value is fetched once, until it changes", async () => {
  await using node = await LiveServer.start();
  const address = `127.0.0.1:${node.port}`;
  await using client = new KvClient({ addresses: address, cache: true });
  await using other = new KvClient(address);
  const reads = (): number => node.server.stats.calls[commandNamed("get")!.id]!;
  await other.set("k", "1");
  /** The invalidation connection takes a moment to open. */
  const untilKept = async (): Promise<void> => {
    for (let before = -1; before !== reads(); await client.get("k")) before = reads();
  };
  await client.get("k");
  await repeatWhile(
    () => node.server.tracking.trackers.size === 0,
    () => client.get("k"),
  );
  await untilKept();
  const before = reads();
  for (let i = 0; i < 100; i++) assert.equal(await client.get("k"), "1");
  assert.equal(reads(), before);
  // The client sees its own writes immediately, however they were made.
  for (let i = 0; i < 50; i++) {
    await client.set("k", i);
    assert.equal(await client.get("k"), String(i));
    await client.transaction().increment("k").commit();
    assert.equal(await client.get("k"), String(i + 1));
    await client.call("EVAL", "redis.call('set', 'k', ARGV[1])", 0, `script ${i}`);
    assert.equal(await client.get("k"), `script ${i}`);
    const lease = await client.acquire();
    await lease.call("SET", "k", `lease ${i}`);
    lease.release();
    assert.equal(await client.get("k"), `lease ${i}`);
  }
  await untilKept();
  await other.set("k", "theirs");
  await until(async () => (await client.get("k")) === "theirs", 0);
  assert.deepEqual(await client.get("k", { as: "bytes" }), Buffer.from("theirs"));
  await other.call("FLUSHALL");
  await until(async () => (await client.get("k")) === null, 0);
});

test("a node that refuses new connections still gets operations on the open ones", async () => {
  await using node = await LiveServer.start();
  await using client = new KvClient(`127.0.0.1:${node.port}`);
  await client.call("CONFIG", "SET", "maxclients", 1);
  await using news = client.subscribe("news");
  await until(() => node.server.stats.rejectedClients >= 3);
  const { retries } = client.stats;
  await client.call("CONFIG", "SET", "maxclients", 100);
  assert.equal(client.stats.retries, retries);
  await news.ready;
});
