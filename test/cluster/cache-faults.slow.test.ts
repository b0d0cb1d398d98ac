import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { flood } from "../support/server/cache-load.ts";
import { retryOn, until } from "../support/until.ts";

const ids = ["n1", "n2", "n3"];
const policy = ["--maxmemory-policy", "volatile-lru", "--write-quorum", "3"];
const cacheOf = (limit: string): string[] => ["--maxmemory", limit, ...policy];
const value = "v".repeat(100_000);
const set = (key: string): string[] => ["SET", key, value, "EX", "1000"];

test("a full cache does not answer OOM during faults", { timeout: 60_000 }, async (t) => {
  await using cluster = await Cluster.startWith(cacheOf("4mb"), ...ids);
  for (const id of ids) await cluster.call(id, "SADD", "ready", id);
  const leader = await cluster.leader("n1");
  const [first, second] = ids.filter((id) => id !== leader) as [string, string];
  using client = await cluster.client(leader);
  assert.deepEqual(await flood(client, 60, (i) => set(`a:${i}`)), []);

  await t.test("the configured write quorum is out of reach, but that of the client is not", async () => {
    await cluster.kill(first);
    await until(async () => /^-NOREPLICAS/.test(String(await client.call("DEL", "none"))), 10);
    assert.equal(await client.call("CONSISTENCY", "WRITE", "2"), "OK");
    assert.deepEqual(await flood(client, 20, (i) => set(`b:${i}`)), []);
  });

  await t.test("a member has restarted and has not heard from a leader", async () => {
    await cluster.call(second, "SAVE");
    for (const id of [leader, second]) await cluster.kill(id);
    // Loading a snapshot packs the data. With a lower limit the member is certain to be full again.
    cluster.start(second, "--cluster", cluster.list, ...cacheOf("3mb"), "--write-timeout", "300");
    await cluster.serving(second);
    using restarted = await cluster.client(second);
    const reply = await retryOn(/^-LOADING/, () => restarted.call(...set("c")));
    assert.match(String(reply), /^-CLUSTERDOWN/);
  });
});

test("a cache executes scripts with large arguments at a write quorum above the majority", async () => {
  await using cluster = await Cluster.startWith(cacheOf("4mb"), ...ids);
  for (const id of ids) await cluster.call(id, "SADD", "ready", id);
  const script = ["EVAL", "#!lua\nreturn redis.call('SET', KEYS[1], ARGV[1], 'EX', 1000)", "1", "key", value];
  for (const id of ids) {
    using client = await cluster.client(id);
    assert.equal(await client.call(...script), "OK");
    for (const command of [["MULTI"], script, script]) await client.call(...command);
    assert.deepEqual(await client.call("EXEC"), ["OK", "OK"]);
  }
});
