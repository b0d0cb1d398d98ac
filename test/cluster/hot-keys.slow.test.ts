import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { fifthRelease, oldRelease, requireRelease } from "../support/old-release.ts";
import { flood, info } from "../support/server/cache-load.ts";
import { until } from "../support/until.ts";

const value = "x".repeat(4_000);
const hot = Array.from({ length: 100 }, (_, i) => `old:${10 * i}`);
const cacheWith = (policy: string): string[] => ["--maxmemory", "6mb", "--maxmemory-policy", policy];

async function write(cluster: Cluster, id: string, prefix: string): Promise<void> {
  await cluster.call(id, "SET", "ready", "1");
  using client = await cluster.client(id);
  assert.deepEqual(await flood(client, 1_000, (i) => ["SET", `${prefix}:${i}`, value, "EX", "1000"]), []);
}

/** Reads the hot keys, once the last write is old enough for an access report. */
async function readHotKeys(cluster: Cluster, id: string, policy: string): Promise<void> {
  using client = await cluster.client(id);
  if (policy.endsWith("lru"))
    await until(async () => Number(await client.call("OBJECT", "IDLETIME", "old:999")) >= 2, 50);
  for (let i = 0; i < 3; i++) await client.call("MGET", ...hot);
}

/** Like `readHotKeys`, and waits until the reads are in the log. */
async function reportHotKeys(cluster: Cluster, id: string, policy: string): Promise<void> {
  using client = await cluster.client(id);
  const entries = (): Promise<number> => info(client, "rdb_changes_since_last_save");
  // Each round can only be followed by a report of its own, or by one of the previous round.
  for (let round = 0; round < 2; round++) {
    const before = await entries();
    await readHotKeys(cluster, id, policy);
    await until(async () => {
      await client.call("MGET", ...hot);
      return (await entries()) > before;
    }, 50);
  }
}

async function assertHotKeysStay(cluster: Cluster, id: string): Promise<void> {
  await write(cluster, id, "new");
  assert.ok(Number(await cluster.call(id, "DBSIZE")) < 1_600, "half of the old keys are evicted");
  const left = Number(await cluster.call(id, "EXISTS", ...hot));
  assert.ok(left >= 95, `${left} of ${hot.length} hot keys are left`);
}

for (const policy of ["allkeys-lru", "volatile-lfu"]) {
  test(
    `a rolling upgrade from 0.4.0 keeps the hot keys of ${policy}`,
    requireRelease(fifthRelease, "sim/time/accesses restarts members"),
    async () => {
      const ids = ["n1", "n2", "n3"];
      await using cluster = new Cluster(ids);
      const start = (id: string): unknown =>
        cluster.start(id, "--cluster", cluster.list, ...cacheWith(policy));
      cluster.program = oldRelease(fifthRelease);
      ids.forEach(start);
      await write(cluster, "n1", "old");
      await reportHotKeys(cluster, "n2", policy);
      cluster.program = undefined;
      for (const id of ids) {
        await cluster.call(id, "SAVE");
        await cluster.stop(id);
        start(id);
        await cluster.call(id, "DBSIZE");
      }
      await assertHotKeysStay(cluster, "n1");
    },
  );

  test(`a sole member keeps the hot keys of ${policy} that were read between its last snapshot and a stop`, async () => {
    await using cluster = await Cluster.startWith(cacheWith(policy), "n1");
    await write(cluster, "n1", "old");
    await cluster.call("n1", "SAVE");
    await readHotKeys(cluster, "n1", policy);
    await cluster.stop("n1");
    cluster.start("n1", "--cluster", cluster.list, ...cacheWith(policy));
    await assertHotKeysStay(cluster, "n1");
  });
}

test("a member that joins a sole member learns the reads after the last snapshot", async () => {
  const policy = "allkeys-lfu";
  await using cluster = await Cluster.startWith(cacheWith(policy), "n1");
  await write(cluster, "n1", "old");
  await cluster.call("n1", "SAVE");
  await reportHotKeys(cluster, "n1", policy);
  cluster.start("n2", "--join", cluster.clientsOf("n1"), ...cacheWith(policy));
  await cluster.call("n2", "DBSIZE");
  assert.ok(
    Number(await cluster.call("n2", "OBJECT", "FREQ", hot[0]!)) >
      Number(await cluster.call("n2", "OBJECT", "FREQ", "old:1")),
  );
});
