import assert from "node:assert/strict";
import { test } from "node:test";
import { LiveServer } from "../../../../test/support/server/live-server.ts";
import { RawClient } from "../../../../test/support/server/raw-client.ts";
import { testBesideRedis } from "../../../../test/support/server-harness.ts";
import { diagnosis } from "./memory.ts";

testBesideRedis({
  "MEMORY, MODULE, LOLWUT and LATENCY HISTOGRAM without an answer of their own": [
    "memory purge",
    "memory purge x",
    "memory doctor x",
    "memory stats x",
    "memory malloc-stats x",
    "module list x",
    "module",
    "lolwut version x",
    "latency histogram set nonsense",
  ],
});

test("MEMORY STATS reports the keys, and its fields add up", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("mset", "a", "1", "b", "2");
  const reply = (await client.call("memory", "stats")) as (string | number)[];
  const of = (name: string): number => Number(reply[reply.indexOf(name) + 1]);
  assert.equal(of("keys.count"), 2);
  assert.equal(of("dataset.bytes") + of("overhead.total"), of("total.allocated"));
  assert.ok(of("peak.allocated") >= of("total.allocated"));
});

test("LOLWUT reports the same Redis version as INFO", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  const version = /redis_version:(\S+)/.exec(String(await client.call("info", "server")))![1];
  assert.equal(await client.call("lolwut"), `Redis ver. ${version}\n`);
});

test("MEMORY DOCTOR names what uses too much memory", () => {
  const MiB = 2 ** 20;
  const calm = { used: 100 * MiB, peak: 100 * MiB, empty: 40 * MiB, resident: 110 * MiB };
  const rest = { dataset: 60 * MiB, clients: 0, keys: 9, most: 0 };
  assert.equal(diagnosis({ ...calm, ...rest }), "Nothing is wrong with the memory.\n");
  assert.match(diagnosis({ ...calm, ...rest, most: 105 * MiB }), /^95 percent of maxmemory/);
  assert.match(diagnosis({ ...calm, ...rest, clients: 30 * MiB }), /^Clients take 30 MiB/);
  assert.match(diagnosis({ ...calm, ...rest, peak: 300 * MiB }), /^At its peak the node took 300 MiB/);
  assert.match(diagnosis({ ...calm, ...rest, resident: 200 * MiB }), /^The process takes 200 MiB/);
});

test("LATENCY HISTOGRAM counts the calls of a command, and of all its subcommands", async () => {
  await using node = await LiveServer.start();
  using client = await RawClient.connect(node.port);
  await client.call("hello", "3");
  await client.call("config", "set", "slowlog-log-slower-than", "0");
  for (let i = 0; i < 3; i++) await client.call("debug", "sleep", "0.005");
  const reply = (await client.call("latency", "histogram", "debug", "config|set", "ping")) as Map<
    string,
    Map<string, unknown>
  >;
  assert.deepEqual([...reply.keys()].sort(), ["config|set", "debug|sleep"]);
  const { calls, histogram_usec: steps } = Object.fromEntries(reply.get("debug|sleep")!);
  assert.equal(calls, 3);
  const counts = [...(steps as Map<number, number>)];
  assert.equal(counts.at(-1)![1], 3);
  assert.ok(counts.every(([micros]) => micros >= 1024));
});
