import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";

const bits = testSize(2 ** 29 + 2 ** 20, 2 ** 32);

test("a dense bitmap causes no election, and survives a snapshot, a crash and the transfer to a new member", async () => {
  await using cluster = await Cluster.start("n1", "n2");
  const leader = await cluster.leader("n1");
  using client = await cluster.client(leader === "n1" ? "n2" : "n1");
  const term = async (): Promise<string> =>
    /term\W+\d+/.exec(String(await client.call("KVORUM", "STATUS")))![0];
  assert.equal(await client.call("SETBIT", "k", bits - 1, 1), 0);
  const before = await term();
  assert.equal(await client.call("BITOP", "NOT", "k", "k"), bits / 8);
  await until(async () => (await cluster.call(leader, "SAVE")) === "OK", 100);
  assert.equal(await client.call("SETBIT", "k", 77, 0), 1);
  assert.equal(await term(), before);
  // A member with less memory gets a snapshot instead of the log.
  cluster.start("n3", "--join", cluster.peersOf(leader), "--container-memory", "2gb");
  await cluster.logs("n3", /loaded the leader's snapshot/);
  await cluster.kill(leader);
  cluster.start(leader);
  await cluster.serving(leader);
  for (const id of [leader, "n3"]) {
    await until(async () => (await cluster.call(id, "BITPOS", "k", "0")) === 77, 100);
    assert.equal(await cluster.call(id, "BITCOUNT", "k"), bits - 2);
  }
});

test("a bitmap moves between Redis and kvorum by import, export and MIGRATE", {
  skip: redis.skip,
}, async () => {
  await using server = await startRedis();
  await using cluster = await Cluster.start("n1");
  await cluster.leader("n1");
  using theirs = await RawClient.connect(server.port);
  using ours = await cluster.client("n1");
  const offsets = [3, 40_000_001, bits - 1];
  for (const offset of offsets) await theirs.call("SETBIT", "k", offset, 1);
  const check = async (client: RawClient): Promise<void> => {
    assert.deepEqual([await client.call("STRLEN", "k"), await client.call("BITCOUNT", "k")], [bits / 8, 3]);
    for (const offset of offsets) assert.equal(await client.call("GETBIT", "k", offset), 1);
  };
  const run = async (...args: string[]): Promise<void> => {
    const { code, stdout, stderr } = await runKvorum([...args, "-c", cluster.clientsOf("n1")]);
    assert.equal(code, 0, stdout + stderr);
  };
  await run("import", `redis://127.0.0.1:${server.port}`);
  await check(ours);
  const file = join(cluster.directoryOf("n1"), "..", "export.rdb");
  await run("export", file);
  await ours.call("DEL", "k");
  await run("import", file);
  await check(ours);
  assert.equal(await ours.call("MIGRATE", "127.0.0.1", server.port, "k", 0, 60_000, "REPLACE"), "OK");
  await check(theirs);
  const { host, port } = cluster.addressOf("n1");
  assert.equal(await theirs.call("MIGRATE", host, port, "k", 0, 60_000), "OK");
  await check(ours);
});
