import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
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
  "entries of one stream": [
    (i) => ["XADD", "k", `${i}-1`, "f", value.repeat(10)],
    (i) => i % 7 === 0 && ["XDEL", "k", `${i}-1`],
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
  "elements of one list": [
    () => ["RPUSH", "k", ...Array.from({ length: 14 }, (_, j) => (j % 7) + value)],
    (i) => i === 0 && ["LREM", "k", 0, `0${value}`],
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

async function receive(watcher: RawClient, count: number): Promise<void> {
  for (let seen = 0; seen < count;) {
    const [kind, , , changes] = (await watcher.reply()) as [string, number, number, unknown[]];
    assert.equal(kind, "changes");
    seen += changes.length;
  }
}

async function usedMemory(client: RawClient): Promise<number> {
  return Number(/used_memory_dataset:(\d+)/.exec(String(await client.call("INFO", "memory")))![1]);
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
      const count = await fill(client, write);
      const full = await usedMemory(client);
      await client.pipeline(
        Array.from({ length: count }, (_, i) => remove(i)).filter((line) => line !== false),
      );
      const freedBytes = full - (await usedMemory(client));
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

for (const [maxmemoryPolicy, period] of [
  ["noeviction", 20],
  ["noeviction", 2],
  ["volatile-lru", 20],
] as const)
  test(`deleting one in ${period} watched keys makes room at once, with ${maxmemoryPolicy}`, async () => {
    await using live = await LiveServer.start({
      maxmemoryBytes: 4 * maxmemoryBytes,
      maxmemoryPolicy,
      maxmemoryScope: "data",
    });
    const { settings, replica } = live.server;
    settings.memoryBytes = 256 * MiB;
    using client = await RawClient.connect(live.port);
    using watcher = await RawClient.connect(live.port);
    const set = (key: string): Line => ["SET", key, "v".repeat(8_000)];
    const count = await fill(client, (i) => set(`old${i}`));
    await watcher.call("HELLO", 3);
    await watcher.call("WATCHKEYS", "PREFIX", "old");
    const full = await usedMemory(client);
    const deleted = Math.floor(count / period);
    // The watcher keeps up, because all the deleted values would not fit into the history.
    for (let from = 0; from < deleted; from += 200) {
      const length = Math.min(200, deleted - from);
      await client.pipeline(Array.from({ length }, (_, i) => ["DEL", `old${(from + i) * period}`]));
      await receive(watcher, length);
    }
    const freedBytes = full - (await usedMemory(client));
    assert.ok(freedBytes > 0.9 * 8_000 * deleted, `used_memory fell by ${freedBytes} bytes`);
    const added = await fill(client, (i) => set(`new${i}`));
    assert.ok(added > 0.9 * deleted, `${added} keys replaced ${deleted}`);
    await until(() => replica.store.history.bytes <= 4 * MiB);
    assert.ok(replica.store.history.bytes > MiB, "a full store keeps its latest changes");
    await client.call("DEL", "old1");
    await receive(watcher, 1);
  });

test("members that were deleted long before the store became full make room", async () => {
  await using live = await LiveServer.start({ maxmemoryScope: "data" });
  using client = await RawClient.connect(live.port);
  const [write, remove] = stores["members of one set"]!;
  const parts = Array.from({ length: 5_000 }, (_, i) => i);
  await client.pipeline(parts.map(write));
  const before = await usedMemory(client);
  await client.pipeline(parts.map((i) => remove(i) as Line));
  await client.call("CONFIG", "SET", "maxmemory", before);
  await until(async () => (await usedMemory(client)) < 0.9 * before);
});

test("writes wait for a snapshot that still needs the memory of deleted data", async () => {
  const limit = ["--container-memory", "256mb", "--maxmemory", "64mb", "--maxmemory-scope", "data"];
  await using cluster = await Cluster.startWith([...limit, "--write-timeout", "60000"], "n1");
  using client = await cluster.client("n1");
  await fill(client, (i) => ["RPUSH", i % 2, ...elements(i * 50, 50)]);
  await client.call("BGSAVE");
  await client.call("DEL", 0);
  const addedBytes = 16_000 * (await fill(client, (i) => ["SET", `new${i}`, "n".repeat(16_000)]));
  assert.ok(addedBytes > 28 * MiB, `${addedBytes} bytes were written`);
});
