import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "../../src/node/index.ts";
import { Cluster } from "../support/cluster.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";

const doesNotFit = /^-OOM the Bloom filter needs another \d+ bytes/;
const maxmemoryBytes = 24 * 2 ** 20;
/** Returns the command that reserves a filter of about this size. */
const reserve = (key: string, megabytes: number) => ["BF.RESERVE", key, "0.01", 725_000 * megabytes];

async function assertLimited(client: RawClient): Promise<void> {
  const keys = ["a", "b", "c", "d"];
  const loop = "for _, key in ipairs(KEYS) do redis.pcall('BF.RESERVE', key, 0.01, 7250000) end";
  for (const commands of [
    [["MULTI"], ...keys.map((key) => reserve(key, 10)), ["EXEC"]],
    [["EVAL", loop, 4, ...keys]],
  ]) {
    await client.pipeline(commands);
    assert.equal(await client.call("DEL", ...keys), 2, `${commands[0]![0]}`);
  }
  const replies = await client.pipeline(Array.from({ length: 20 }, (_, i) => reserve(`k${i}`, 10)));
  assert.deepEqual(replies.slice(0, 2), ["OK", "OK"]);
  for (const reply of replies.slice(2)) assert.match(String(reply), doesNotFit);
  const script = "return redis.call(unpack(ARGV))";
  assert.match(String(await client.call("EVAL", script, 0, ...reserve("scripted", 10))), doesNotFit);
  const items = Array.from({ length: 300 }, (_, i) => i);
  const [, , grown, , , executed] = await client.pipeline([
    ["BF.RESERVE", "grows", "0.000001", 300, "EXPANSION", 32_768],
    ["BF.MADD", "grows", ...items],
    ["BF.ADD", "grows", "one more"],
    ["MULTI"],
    ["BF.ADD", "grows", "one more"],
    ["EXEC"],
  ]);
  for (const reply of [grown, executed]) assert.match(String(reply), doesNotFit);
  assert.deepEqual([await client.call("BF.CARD", "grows"), await client.call("DBSIZE")], [300, 3]);
  assert.equal(await client.call("BF.ADD", "k0", "a"), 1);
}

test("a node in memory refuses filters and layers that do not fit into maxmemory", async () => {
  await using live = await LiveServer.start({ maxmemoryBytes, maxmemoryScope: "data" });
  using client = await RawClient.connect(live.port);
  await assertLimited(client);
});

test("a follower refuses them too, although it admits a pipeline before any of it is applied", async () => {
  await using cluster = await Cluster.startWith(
    ["--maxmemory", "24mb", "--maxmemory-scope", "data"],
    "n1",
    "n2",
    "n3",
  );
  using client = await cluster.client((await cluster.leader("n1")) === "n1" ? "n2" : "n1");
  await assertLimited(client);
});

for (const [maxmemoryPolicy, ttl, fits] of [
  ["allkeys-lru", [], true],
  ["volatile-lru", ["EX", 900], true],
  ["volatile-lru", [], false],
] as const)
  for (const hasLog of [false, true])
    test(`${maxmemoryPolicy} evicts ${fits ? "up to half of the keys" : "nothing"} for a filter, ${hasLog ? "with" : "without"} a log`, async () => {
      await using node = await startNode({
        memory: !hasLog,
        maxmemory: "24mb",
        "maxmemory-scope": "data",
        "maxmemory-policy": maxmemoryPolicy,
      });
      using client = await RawClient.connect(node.port, node.host);
      await client.pipeline(Array.from({ length: 2_000 }, (_, i) => ["SET", i, "v".repeat(10_000), ...ttl]));
      assert.match(String(await client.call(...reserve("k", 18))), doesNotFit);
      assert.match(String(await client.call(...reserve("k", 10))), fits ? /^OK/ : doesNotFit);
    });
