import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

type Line = readonly (string | number)[];

const MiB = 2 ** 20;
const maxmemoryBytes = 24 * MiB;
const value = "v".repeat(200);
const fields = (from: number, count: number): string[] =>
  Array.from({ length: count }, (_, i) => `f${from + i}`);
const elements = (from: number, count: number): string[] => fields(from, count).map((field) => field + value);

/** How to write the part `i` of a store, and how to delete a seventh of all parts, given each `i` in turn. */
const stores: Record<string, readonly [write: (i: number) => Line, remove: (i: number) => Line | false]> = {
  strings: [(i) => ["SET", i, value.repeat(10)], (i) => i % 7 === 0 && ["DEL", i]],
  "strings of all sizes": [
    (i) => ["SET", i, "v".repeat(500 + ((i * 131) % 4_001))],
    (i) => i % 7 === 0 && ["UNLINK", i],
  ],
  "large lists that were written together": [
    (i) => ["RPUSH", i % 70, ...elements(i * 10, 10)],
    (i) => i < 70 && i % 7 === 0 && ["DEL", i],
  ],
  "large streams that were written together": [
    (i) => ["XADD", i % 70, "*", "f", value.repeat(10)],
    (i) => i < 70 && i % 7 === 0 && ["XTRIM", i, "MAXLEN", 0],
  ],
  "fields of one hash": [
    (i) => ["HSET", "k", ...fields(i * 70, 70).flatMap((field) => [field, "v".repeat(40)])],
    (i) => ["HDEL", "k", ...fields(i * 70, 10)],
  ],
  "fields of small hashes": [
    (i) => ["HSET", i, ...fields(0, 28).flatMap((field) => [field, "v".repeat(28)])],
    (i) => ["HDEL", i, ...fields(0, 4)],
  ],
  "members of one set": [
    (i) => ["SADD", "k", ...elements(i * 14, 14)],
    (i) => ["SREM", "k", ...elements(i * 14, 2)],
  ],
  "members of one sorted set": [
    (i) => ["ZADD", "k", ...elements(i * 14, 14).flatMap((member) => [i, member])],
    (i) => ["ZREM", "k", ...elements(i * 14, 2)],
  ],
  "members of JSON documents": [
    (i) => [
      "JSON.SET",
      i,
      "$",
      JSON.stringify(Object.fromEntries(fields(0, 7).map((field) => [field, value.repeat(4)]))),
    ],
    (i) => ["JSON.DEL", i, "$.f3"],
  ],
};

/** Sends commands until one is refused. Returns how many were executed. */
async function fill(client: RawClient, write: (i: number) => Line): Promise<number> {
  for (let count = 0; ; count += 50) {
    assert.ok(count < 30_000, "the store does not fill");
    const replies = await client.pipeline(Array.from({ length: 50 }, (_, i) => write(count + i)));
    const refused = replies.findIndex((reply) => String(reply).startsWith("-"));
    if (refused < 0) continue;
    assert.match(String(replies[refused]), /^-OOM /);
    return count + refused;
  }
}

// No key has a TTL, so a volatile policy cannot evict either.
for (const [maxmemoryPolicy, names] of [
  ["noeviction", Object.keys(stores)],
  ["volatile-lru", ["strings", "large lists that were written together"]],
] as const)
  for (const name of names)
    test(`deleting a seventh of the ${name} makes room for other values at once, with ${maxmemoryPolicy}`, async () => {
      const [write, remove] = stores[name]!;
      await using live = await LiveServer.start({ maxmemoryBytes, maxmemoryPolicy, maxmemoryScope: "data" });
      live.server.settings.memoryBytes = 256 * MiB;
      const client = await RawClient.connect(live.port);
      const usedMemory = async () =>
        Number(/used_memory_dataset:(\d+)/.exec(String(await client.call("INFO", "memory")))![1]);
      const count = await fill(client, write);
      const full = await usedMemory();
      await client.pipeline(
        Array.from({ length: count }, (_, i) => remove(i)).filter((line) => line !== false),
      );
      // After so many changes to one collection, its nodes move to smaller slots in the background.
      if (name.includes(" of one "))
        await until(async () => full - (await usedMemory()) > maxmemoryBytes / 10);
      const freedBytes = full - (await usedMemory());
      assert.ok(freedBytes > maxmemoryBytes / 10, `used_memory fell by ${freedBytes} bytes`);
      const addedBytes = 16_000 * (await fill(client, (i) => ["SET", `new${i}`, "n".repeat(16_000)]));
      assert.ok(addedBytes > 0.9 * freedBytes, `${addedBytes} of ${freedBytes} bytes were written`);
    });

for (const [name, maxmemoryPolicy] of [
  ["strings", "noeviction"],
  ["large lists that were written together", "noeviction"],
  ["large lists that were written together", "volatile-lru"],
  ["fields of one hash", "noeviction"],
] as const)
  test(`replacing most of the ${name} with larger values takes little more than maxmemory, with ${maxmemoryPolicy}`, async () => {
    await using live = await LiveServer.start({
      maxmemoryBytes: 2 * maxmemoryBytes,
      maxmemoryPolicy,
      maxmemoryScope: "data",
    });
    const { settings, replica } = live.server;
    settings.memoryBytes = 256 * MiB;
    const client = await RawClient.connect(live.port);
    const count = await fill(client, stores[name]![0]);
    const isHash = name.endsWith("hash");
    const parts = Array.from({ length: count }, (_, i) => i).filter((i) => isHash || i % 7 < 5);
    await client.pipeline(parts.map((i) => (isHash ? ["HDEL", "k", ...fields(i * 70, 50)] : ["DEL", i])));
    let peakBytes = 0;
    const added = await fill(client, (i) => {
      peakBytes = Math.max(peakBytes, replica.store.residentBytes);
      return ["SET", `new${i}`, "n".repeat(16_000)];
    });
    assert.ok(added * 16_000 > 0.6 * settings.maxmemoryBytes, `${added} values were written`);
    assert.ok(peakBytes < settings.maxmemoryBytes + 10 * MiB, `${peakBytes} bytes were resident`);
  });
