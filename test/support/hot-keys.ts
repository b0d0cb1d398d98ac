import assert from "node:assert/strict";
import type { Cluster } from "./cluster.ts";
import { flood, info } from "./server/cache-load.ts";
import { until } from "./until.ts";

const value = "x".repeat(4_000);
export const hot: readonly string[] = Array.from({ length: 100 }, (_, i) => `old:${10 * i}`);
export const cacheWith = (policy: string): string[] => ["--maxmemory", "6mb", "--maxmemory-policy", policy];

export async function write(cluster: Cluster, id: string, prefix: string): Promise<void> {
  await cluster.call(id, "SET", "ready", "1");
  using client = await cluster.client(id);
  assert.deepEqual(await flood(client, 1_000, (i) => ["SET", `${prefix}:${i}`, value, "EX", "1000"]), []);
}

/** Reads the hot keys, once the last write is old enough for an access report. */
export async function readHotKeys(cluster: Cluster, id: string, policy: string): Promise<void> {
  using client = await cluster.client(id);
  if (policy.endsWith("lru"))
    await until(async () => Number(await client.call("OBJECT", "IDLETIME", "old:999")) >= 2, 50);
  for (let i = 0; i < 3; i++) await client.call("MGET", ...hot);
}

/** Like `readHotKeys`, and waits until the reads are in the log. */
export async function reportHotKeys(cluster: Cluster, id: string, policy: string): Promise<void> {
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

export async function assertHotKeysStay(cluster: Cluster, id: string): Promise<void> {
  const before = Number(await cluster.call(id, "EXISTS", ...hot));
  assert.ok(before >= hot.length / 2, `${before} hot keys exist`);
  await write(cluster, id, "new");
  assert.ok(Number(await cluster.call(id, "DBSIZE")) < 1_600, "half of the old keys are evicted");
  const left = Number(await cluster.call(id, "EXISTS", ...hot));
  assert.ok(left >= 0.95 * before, `${left} of ${before} hot keys are left`);
}
