import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { flood, info, shareOfLimit } from "../support/server/cache-load.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

/** Search indexes at maxmemory, on real nodes. A document takes about eight times its size in the index. */

const limit = 16 * 2 ** 20;
const limited = ["--maxmemory-scope", "data", "--maxmemory", `${limit}`];
const create = ["FT.CREATE", "i", "PREFIX", "1", "doc:", "SCHEMA", "t", "TEXT"] as const;

function write(i: number): string[] {
  return ["HSET", `doc:${i}`, "t", Array.from({ length: 100 }, (_, word) => `d${i}w${word}`).join(" ")];
}

/** Returns the number of documents, or the error. */
async function count(client: RawClient): Promise<number | string> {
  const reply = await client.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0);
  return Array.isArray(reply) ? Number(reply[0]) : String(reply);
}

async function indexInfo(client: RawClient, name: string): Promise<string> {
  const reply = ((await client.call("FT.INFO", "i")) as unknown[]).flat().map(String);
  return reply[reply.indexOf(name) + 1]!;
}

test("a build pauses in a full store, and continues when memory is freed or the limit is raised", async () => {
  await using cluster = await Cluster.startWith(limited, "n1");
  using client = await cluster.client("n1");
  assert.deepEqual(await flood(client, 1_000, write), []);
  const isPaused = async (): Promise<void> => {
    assert.match(String(await count(client)), /^-OOM the index is incomplete/);
    assert.match(await indexInfo(client, "background indexing status"), /^paused/);
    assert.equal(await indexInfo(client, "num_docs"), "1000");
    assert.ok((await shareOfLimit(client)) < 1.15);
  };
  const createInFullStore = async (): Promise<void> => {
    assert.equal(await client.call("SETRANGE", "ballast", 13_000_000, "x"), 13_000_001);
    assert.equal(await client.call(...create), "OK");
    await isPaused();
  };
  await createInFullStore();
  await client.call("DEL", "ballast");
  assert.equal(await count(client), 1_000);
  const before = await info(client, "used_memory");
  assert.equal(await client.call("FT.DROPINDEX", "i"), "OK");
  await until(async () => (await info(client, "used_memory")) < before - 5_000_000, 50);

  await createInFullStore();
  await client.call("CONFIG", "SET", "maxmemory", 2 * limit);
  // The build continues without a query.
  await until(async () => (await info(client, "used_memory")) > before + 12_000_000, 50);
  assert.equal(await count(client), 1_000);
  await client.call("FT.DROPINDEX", "i");
  await client.call("CONFIG", "SET", "maxmemory", limit);
  assert.equal(await client.call(...create), "OK");
  await isPaused();
  assert.equal(await client.call("FT.DROPINDEX", "i", "DD"), "OK");
  assert.equal(await client.call("DBSIZE"), 1);
});

test("a store that writes have filled answers queries at each member, also after a restart", async () => {
  await using cluster = await Cluster.startWith(limited, "n1", "n2");
  using client = await cluster.client("n1");
  await client.call(...create);
  assert.match(String(await flood(client, 4_000, write)), /^-OOM/);
  const keys = await client.call("DBSIZE");
  assert.equal(await count(client), keys);
  {
    // This member has indexed the writes without a query.
    using other = await cluster.client("n2");
    await until(async () => (await shareOfLimit(other)) > 0.95, 50);
    assert.equal(await count(other), keys);
    await other.call("SAVE");
  }
  await cluster.kill("n2");
  cluster.start("n2", "--cluster", cluster.list, ...limited);
  await until(async () => (await cluster.call("n2", "DBSIZE").catch(String)) === keys, 50);
  using restarted = await cluster.client("n2");
  // Writes must not take the memory that the index needs.
  await flood(restarted, 2_000, (i) => ["SET", `s${i}`, "x".repeat(2_000)]);
  assert.equal(await count(restarted), keys);
  assert.equal(await count(client), keys);
});

const writers: Record<string, (i: number) => string[]> = {
  pipelines: write,
  transactions: (i) => (i % 10 === 0 ? ["MULTI"] : i % 10 === 9 ? ["EXEC"] : write(i)),
  scripts: (i) => ["EVAL", "redis.call('HSET', KEYS[1], ARGV[1], ARGV[2])", "1", ...write(i).slice(1)],
};

async function checkOvershoot(client: RawClient): Promise<void> {
  for (const [name, wordsOf] of Object.entries(writers)) {
    await client.call("FLUSHALL");
    await client.call(...create);
    assert.match(String(await flood(client, 3_000, wordsOf)), /OOM/, name);
    assert.equal(await count(client), await client.call("DBSIZE"));
    const share = await shareOfLimit(client);
    assert.ok(share > 0.97 && share < 1.03, `${name}: ${share}`);
  }
}

test("writes in flight exceed maxmemory only slightly", async () => {
  await using cluster = await Cluster.startWith(limited, "n1");
  using client = await cluster.client("n1");
  await checkOvershoot(client);
});

test("writes exceed maxmemory only slightly without a log", async () => {
  await using server = await LiveServer.start({ maxmemoryScope: "data", maxmemoryBytes: limit });
  using client = await RawClient.connect(server.port);
  await checkOvershoot(client);
});

test("a cache evicts keys for a build, and answers queries while it is written to", async () => {
  await using cluster = await Cluster.startWith(
    [...limited, "--maxmemory-policy", "allkeys-lru"],
    "n1",
    "n2",
  );
  using first = await cluster.client("n1");
  using second = await cluster.client("n2");
  assert.deepEqual(await flood(first, 4_000, write), []);
  await first.call(...create);
  for (const found of await Promise.all([first, second].map(count)))
    assert.equal(typeof found, "number", `${found}`);
  for (let round = 1; round <= 10; round++) {
    const [errors, found] = await Promise.all([
      flood(first, 100, (i) => write(4_000 * round + i)),
      count(second),
    ]);
    assert.deepEqual([errors, typeof found], [[], "number"]);
    const share = await shareOfLimit(first);
    assert.ok(share > 0.9 && share < 1.05, `${share}`);
  }
});
