import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { info, shareOfLimit } from "../support/server/cache-load.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const value = "v".repeat(1_000);

/** Sets the given number of keys, a few per event loop iteration. Returns the first error. */
async function fill(
  client: RawClient,
  prefix: string,
  count: number,
  ...options: string[]
): Promise<unknown> {
  for (let i = 0; i < count; i += 100) {
    for (let j = 0; j < 100; j++)
      client.send(encodeRequest(["SET", `${prefix}:${i + j}`, value, ...options]));
    const replies = await client.replies(100);
    const error = replies.find((reply) => reply !== "OK");
    if (error !== undefined) return error;
  }
  return undefined;
}

/** Sets the limit to 10 MB above the store's current usage. */
async function limit(client: RawClient, policy: string): Promise<number> {
  const bytes = (await info(client, "used_memory")) + 10_000_000;
  await client.call("CONFIG", "SET", "maxmemory", String(bytes), "maxmemory-policy", policy);
  return bytes;
}

test("a cache that is full stays within its limit, and keeps the keys that are read", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  const bytes = await limit(client, "allkeys-lru");
  await fill(client, "hot", 500);
  for (let round = 0; round < 60; round++) {
    assert.equal(await fill(client, `cold:${round}`, 1_000), undefined);
    for (let i = 0; i < 500; i++) client.send(encodeRequest(["GET", `hot:${i}`]));
    await client.replies(500);
  }
  assert.ok((await info(client, "used_memory")) < bytes * 1.02);
  assert.ok((await info(client, "evicted_keys")) > 40_000);
  const hot = await client.call("EXISTS", ...Array.from({ length: 500 }, (_, i) => `hot:${i}`));
  assert.ok(Number(hot) > 490, `${hot} of 500 keys that are read all the time are left`);
  const left = Number(await client.call("DBSIZE"));
  assert.ok(left > 7_000, `${left} keys fit in 10 MB`);
});

test("a volatile policy evicts only keys with a TTL, and refuses writes when none is left", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await limit(client, "volatile-ttl");
  await fill(client, "kept", 4_000);
  await fill(client, "soon", 2_000, "EX", "100");
  assert.equal(await fill(client, "late", 4_000, "EX", "10000"), undefined);
  const count = async (pattern: string): Promise<number> =>
    ((await client.call("KEYS", pattern)) as unknown[]).length;
  assert.equal(await count("kept:*"), 4_000);
  assert.ok((await count("soon:*")) < (await count("late:*")) / 4);
  assert.match(String(await fill(client, "kept:too", 10_000)), /^-OOM command not allowed/);
  assert.equal(await count("late:*"), 0);
});

test("an LFU policy keeps frequently used keys, and OBJECT reports the recorded usage", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await client.call("SET", "k", "v");
  assert.equal(await client.call("OBJECT", "IDLETIME", "k"), 0);
  assert.match(
    String(await client.call("OBJECT", "FREQ", "k")),
    /^-ERR An LFU maxmemory policy is not selected/,
  );
  await client.call("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "lfu-log-factor", "0");
  for (let i = 0; i < 50; i++) await client.call("GET", "k");
  assert.ok(Number(await client.call("OBJECT", "FREQ", "k")) > 40);
  assert.match(
    String(await client.call("OBJECT", "IDLETIME", "k")),
    /^-ERR An LFU maxmemory policy is selected/,
  );
  await limit(client, "allkeys-lfu");
  assert.equal(await fill(client, "once", 20_000), undefined);
  assert.equal(await client.call("GET", "k"), "v");
});

test("a lowered limit evicts no more than it has to", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  await fill(client, "before", 16_000);
  await client.call("CONFIG", "SET", "maxmemory", "8000000", "maxmemory-policy", "allkeys-lru");
  assert.equal(await fill(client, "after", 1_000), undefined);
  await until(async () => (await shareOfLimit(client)) <= 1.3 || (await client.call("DBSIZE")) === 0, 0);
  const left = Number(await client.call("DBSIZE"));
  assert.ok(left > 6_500, `${left} keys fit in 8 MB`);
});

test("inspecting a key is not an access, nor is any command but TOUCH after CLIENT NO-TOUCH", async () => {
  await using live = await LiveServer.start();
  using client = await RawClient.connect(live.port);
  using other = await RawClient.connect(live.port);
  await client.call(
    "CONFIG",
    "SET",
    "maxmemory-policy",
    "allkeys-lfu",
    "lfu-log-factor",
    "0",
    "lfu-decay-time",
    "0",
  );
  await client.call("SET", "k", "v");
  const usesBy = async (who: RawClient, line: string): Promise<number> => {
    const before = Number(await client.call("OBJECT", "FREQ", "k"));
    assert.doesNotMatch(String(await who.call(...line.split(" "), "k")), /^-[A-Z]/);
    return Number(await client.call("OBJECT", "FREQ", "k")) - before;
  };
  const asking = [
    "EXISTS",
    "TYPE",
    "TTL",
    "PTTL",
    "EXPIRETIME",
    "OBJECT ENCODING",
    "OBJECT REFCOUNT",
    "MEMORY USAGE",
  ];
  for (const line of asking) assert.equal(await usesBy(client, line), 0, line);
  await client.call("CLIENT", "NO-TOUCH", "ON");
  for (const line of ["GET", "SET k", "EVAL redis.call('GET',KEYS[1]) 1"])
    assert.equal(await usesBy(client, line), 0, line);
  assert.equal(await usesBy(client, "TOUCH"), 1);
  assert.equal(await usesBy(other, "GET"), 1);
  await client.call("RESET");
  assert.equal(await usesBy(client, "GET"), 1);
});
