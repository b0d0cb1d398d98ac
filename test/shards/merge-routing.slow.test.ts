import assert from "node:assert/strict";
import { test } from "node:test";
import { homeShard } from "../../src/protocol/shard-map.ts";
import type { ShardOperation } from "../../src/protocol/shard-operation.ts";
import type { RawClient } from "../support/server/raw-client.ts";
import { callAt } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { until } from "../support/until.ts";

const keys = keysInSlots(0, 16_383, 600);

/** A SCAN in progress. */
class Scan {
  readonly found: string[] = [];
  #cursor = "0";

  /** Continues until `count` keys were returned, or to the end. */
  async advance(client: RawClient, count: number = Number.POSITIVE_INFINITY): Promise<this> {
    do {
      const [cursor, page] = (await client.call("SCAN", this.#cursor, "COUNT", 20)) as [string, string[]];
      this.#cursor = cursor;
      this.found.push(...page);
    } while (this.#cursor !== "0" && this.found.length < count);
    return this;
  }
}

/** Merges a shard while `clients` count the keys, and then stops its member. */
async function merge(cluster: ShardedCluster, shard: number, clients: readonly RawClient[]): Promise<void> {
  const shards = cluster.nodes.get("n1")!.shards!;
  await shards.ask(homeShard, "start-merge", { token: `merge-${shard}`, shard });
  const count = async (client: RawClient): Promise<boolean> => {
    const { state, error } = (await shards.ask(homeShard, "operation")).operation as ShardOperation;
    assert.notEqual(state, "failed", error);
    assert.equal(await client.call("DBSIZE"), keys.length);
    assert.equal(((await client.call("KEYS", "*")) as string[]).length, keys.length);
    return state === "done";
  };
  using atSource = await cluster.client(`n1.${shard}`);
  await Promise.all([...clients, atSource].map((client) => until(() => count(client), 1)));
  await cluster.kill(`n1.${shard}`);
}

test("SCAN, DBSIZE, KEYS, WAIT and sessions follow the slots through merges", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0, 5_000);
  await cluster.split(1, 10_000);
  using home = await cluster.client("n1");
  using target = await cluster.client("n1.1");
  using source = await cluster.client("n1.2");
  await home.pipeline(keys.map((key) => ["SET", key, 0]));
  const session = String(await source.call("SESSION", "OPEN", 600_000));
  const beginScans = async (): Promise<Scan[]> => {
    const scans: Scan[] = [];
    for (const count of [100, 300, 500]) scans.push(await new Scan().advance(home, count));
    return scans;
  };
  const finishScans = async (scans: readonly Scan[]): Promise<void> => {
    for (const scan of scans) assert.equal(new Set((await scan.advance(home)).found).size, keys.length);
    assert.deepEqual((await new Scan().advance(home)).found.sort(), keys.toSorted());
  };

  const [first, both] = [await beginScans(), await beginScans()];
  await merge(cluster, 2, [home, target]);
  await finishScans(first);
  assert.equal(await home.call("WAIT", 0, 0), 0);
  const write = ["SESSION", "ID", session, 1, 1, "INCR", keysInSlots(0, 4_999)[0]!];
  assert.deepEqual(await home.pipeline([write, write]), [1, 1]);

  const second = await beginScans();
  await merge(cluster, 1, [home]);
  await finishScans([...both, ...second]);
  assert.equal(await home.call(...write), 1);
});

test("a merge whose target is down can be canceled, and the source keeps its keys", async () => {
  await using cluster = await ShardedCluster.start(1);
  await cluster.split(0, 5_000);
  await cluster.split(1, 10_000);
  using client = await cluster.client("n1");
  const key = keysInSlots(10_000, 16_383)[0]!;
  await client.call("SET", key, 1);
  assert.match(String(await client.call("SHARD", "MERGE", 2)), /kind,merge,state,running/);
  await cluster.kill("n1.1");
  await client.call("SHARD", "CANCEL");
  await until(async () => String(await client.call("SHARD", "STATUS")).includes("state,canceled"), 20);
  assert.equal(await client.call("INCR", key), 2);
});

test("a member without a quorum redirects to another shard, but not for the slots of a merge that it has missed", async () => {
  await using cluster = await ShardedCluster.start(3, { redirect: "moved" });
  await cluster.split(0, 5_000);
  await cluster.split(1, 10_000);
  const [merged, foreign] = [keysInSlots(5_000, 9_999)[0]!, keysInSlots(10_000, 16_383)[0]!];
  assert.equal(await callAt(cluster, "n1", "SAVE"), "OK");
  await cluster.kill("n1");
  const shards = cluster.nodes.get("n2")!.shards!;
  await until(async () => (await shards.ask(1, "merge", { ticket: 9, into: 0 })).phase === "released", 20);
  await Promise.all([cluster.kill("n2"), cluster.kill("n3")]);
  await cluster.startNode("n1", { "write-timeout": "1000" });
  const get = async (key: string): Promise<string> => String(await callAt(cluster, "n1", "GET", key));
  await until(async () => /^-MOVED .*:7002$/.test(await get(foreign)), 20);
  assert.match(await get(merged), /^-CLUSTERDOWN .* which shard serves the slot/);
  await cluster.startNode("n2");
  await until(async () => /^null|^-MOVED .*:7000$/.test(await get(merged)), 20);
});
