import assert from "node:assert/strict";
import { test } from "node:test";
import { KvClient } from "../../src/client/index.ts";
import { Cluster } from "../support/cluster.ts";
import { until } from "../support/until.ts";

const MiB = 2 ** 20;
const container = (size: number): string[] => ["--container-memory", `${size}mb`];
const lru = ["--maxmemory-policy", "allkeys-lru"];

async function limitOf(cluster: Cluster, id: string): Promise<number> {
  return Number(((await cluster.call(id, "CONFIG", "GET", "maxmemory")) as string[])[1]) / MiB;
}

async function limitsBecome(cluster: Cluster, expected: Readonly<Record<string, number>>): Promise<void> {
  for (const [id, limit] of Object.entries(expected))
    await until(async () => (await limitOf(cluster, id)) === limit, 20);
}

async function restart(cluster: Cluster, id: string, ...flags: readonly string[]): Promise<void> {
  await cluster.stop(id);
  cluster.start(id, "--cluster", cluster.list, ...flags);
  await cluster.call(id, "DBSIZE");
}

/** Writes keys of 1 MB, and returns how many were rejected. */
async function write(cluster: Cluster, prefix: string, count: number): Promise<number> {
  let rejected = 0;
  for (let i = 0; i < count; i++)
    if (/^-OOM/.test(String(await cluster.call("n1", "SETRANGE", `${prefix}${i}`, "1000000", "x"))))
      rejected++;
  return rejected;
}

test("the default follows the smallest voter, and an explicit value wins", async () => {
  await using cluster = new Cluster(["n1", "n2", "n3"]);
  cluster.start("n1", "--cluster", cluster.list);
  cluster.start("n2", "--cluster", cluster.list, ...container(1024));
  cluster.start("n3", "--cluster", cluster.list, ...container(512));
  await limitsBecome(cluster, { n1: 256, n2: 256, n3: 256 });
  cluster.start("n4", "--replica-of", cluster.peersOf("n1"), ...container(256));
  await limitsBecome(cluster, { n4: 128 });
  await restart(cluster, "n3", ...container(512), "--maxmemory", "0");
  await limitsBecome(cluster, { n1: 512, n2: 512, n3: 0, n4: 128 });

  // Sharing the policy does not turn a member's default into the cluster's value.
  await cluster.call("n4", "CONFIG", "SET", "maxmemory-policy", "allkeys-lru");
  await until(async () =>
    /allkeys-lru/.test(String(await cluster.call("n2", "CONFIG", "GET", "maxmemory-policy"))),
  );
  assert.equal(await limitOf(cluster, "n2"), 512);
  await cluster.call("n1", "CONFIG", "SET", "maxmemory", "0");
  await limitsBecome(cluster, { n1: 0, n2: 0, n3: 0, n4: 0 });
  await restart(cluster, "n2", ...container(1024));
  await limitsBecome(cluster, { n2: 0 });
});

test("the default evicts nothing from a store that already exceeds it, but keeps a smaller one within it", async () => {
  await using cluster = await Cluster.startWith(lru, "n1");
  assert.equal(await write(cluster, "old", 80), 0);
  await restart(cluster, "n1", ...lru, ...container(256));
  await cluster.logs("n1", /the data exceeds the default maxmemory/);
  assert.equal(await write(cluster, "new", 20), 20);
  assert.equal(await cluster.call("n1", "DBSIZE"), 80);

  await cluster.call("n1", "FLUSHALL");
  await until(async () => {
    await write(cluster, "new", 80);
    const stats = String(await cluster.call("n1", "INFO", "stats"));
    if (/evicted_keys:[1-9]/.test(stats)) return true;
    await cluster.call("n1", "FLUSHALL");
    return false;
  }, 200);
  assert.equal(await write(cluster, "more", 20), 0);
  assert.ok(Number(await cluster.call("n1", "DBSIZE")) < 80);

  // The store grows under an explicit limit, which is then removed from the configuration.
  await restart(cluster, "n1", ...lru, ...container(256), "--maxmemory", "1gb");
  await cluster.call("n1", "CONFIG", "SET", "maxmemory", "2gb");
  assert.equal(await write(cluster, "more", 80), 0);
  const count = await cluster.call("n1", "DBSIZE");
  await restart(cluster, "n1", ...lru, ...container(256));
  await cluster.logs("n1", /the data exceeds the default maxmemory/);
  assert.equal(await limitOf(cluster, "n1"), 128);
  assert.equal(await cluster.call("n1", "DBSIZE"), count);
});

test("workers drain a store that was restarted in a smaller container, where it can grow only a little", async () => {
  await using cluster = await Cluster.startWith([], "n1");
  await using client = new KvClient(cluster.clientsOf("n1"));
  const jobs = client.jobs("jobs");
  for (let i = 0; i < 10; i++) await jobs.add(i);
  assert.equal(await write(cluster, "old", 100), 0);
  await restart(cluster, "n1", ...container(256));
  await cluster.logs("n1", /the data exceeds the default maxmemory/);
  const used = /used_memory:(\d+)/.exec(String(await cluster.call("n1", "INFO", "memory")))![1];
  assert.ok(Number(used) > 1.15 * 128 * MiB, used);
  const grow = "#!lua flags=allow-oom\nreturn redis.call('SETRANGE', KEYS[1], 1000000, 'x')";
  const keys = Array.from({ length: 12 }, (_, i) => `grown:${i}`);
  for (const key of keys) await cluster.call("n1", "EVAL", grow, "1", key);
  assert.ok(Number(await cluster.call("n1", "DEL", ...keys)) <= 6);
  const stop = new AbortController();
  const options = { signal: stop.signal };
  const worker = client.consume("jobs", "g", (job) => job.done((tx) => tx.increment("sent")), options);
  await until(async () => (await client.get("sent")) === "10", 50);
  stop.abort();
  await worker;
});
