import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../support/cluster.ts";
import { runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

const ids = ["n1", "n2", "n3"];

test("members with different databases and renames compute the same results", async () => {
  await using cluster = new Cluster(ids);
  cluster.start("n1", "--cluster", cluster.list, "--databases", "200", "--rename-command", "DEL", "");
  for (const id of ["n2", "n3"]) cluster.start(id);
  const script = "redis.call('select', 199) redis.call('set', 'a', type(redis.pcall('del', 'b')))";
  const assertResult = async (expected: string): Promise<void> => {
    assert.equal(await cluster.call("n1", "EVAL", script, "0"), null);
    for (const id of ids) {
      await cluster.call(id, "DBSIZE");
      await using client = await cluster.client(id);
      assert.deepEqual([await client.call("SELECT", 199), await client.call("GET", "a")], ["OK", expected]);
    }
  };
  await assertResult("table");
  assert.match(
    String(await cluster.call("n1", "SESSION", "ID", "1", "1", "1", "DEL", "a")),
    /unknown command 'DEL'/,
  );
  await using text = await cluster.client("n1");
  text.send("DELETE a\n");
  assert.match(await text.line(), /^ERROR unknown command|^NOT_LEADER/);

  assert.equal(await cluster.call("n1", "SAVE"), "OK");
  await cluster.kill("n1");
  cluster.start("n1");
  await cluster.call("n1", "DBSIZE");
  await assertResult("number");
});

test("keys in high databases are imported and exported", redis, async (t) => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--databases", "64");
  await using client = await RawClient.connect(source.port);
  for (const db of [0, 16, 63]) {
    await client.call("SELECT", db);
    await client.call("SET", "a", db);
  }
  const digest = await client.call("INFO", "keyspace");
  const [small, large] = [await SpawnedNode.start(), await SpawnedNode.start("--databases", "64")];
  t.after(() => Promise.all([small.kill(), large.kill()]));
  const url = ({ port }: { port: number }): string => `redis://127.0.0.1:${port}`;
  const succeed = async (...words: string[]): Promise<void> => {
    const { code, stderr } = await runKvorum(words);
    assert.equal(code, 0, stderr);
  };
  const file = join(folder.path, "dump.rdb");
  await succeed("import", url(source), "-c", url(large));
  await succeed("export", file, "-c", url(large));
  for (const from of [url(source), file])
    assert.match((await runKvorum(["import", from, "-c", url(small)])).stderr, /--databases 64 or more/);
  await client.call("FLUSHALL");
  await succeed("import", url(large), "-c", url(source));
  await succeed("import", file, "--verify", "-c", url(source));
  assert.equal(await client.call("INFO", "keyspace"), digest);

  await using writer = await RawClient.connect(small.port);
  await writer.call("SET", "a", "0");
  const smallFile = join(folder.path, "small.rdb");
  await succeed("export", smallFile, "-c", url(small));
  for (const from of [url(small), smallFile]) await succeed("import", from, "--delete", "-c", url(source));
  assert.equal(await client.call("INFO", "keyspace"), digest);
  await client.call("SELECT", 40);
  await client.call("SET", "stale", "1");
  await succeed("import", url(large), "--delete", "-c", url(source));
  assert.equal(await client.call("INFO", "keyspace"), digest);
});

test("keys above a lower databases stay reachable during and after a rolling restart", async () => {
  await using cluster = new Cluster(ids);
  for (const id of ids) cluster.start(id);
  for (const id of ids) assert.equal(await cluster.call(id, "SET", "a", "1"), "OK");
  assert.equal(await cluster.call("n1", "MOVE", "a", "9"), 1);
  for (const id of [...ids, "n1"]) {
    await cluster.stop(id);
    cluster.start(id, "--cluster", cluster.list, "--databases", "4");
    await cluster.call(id, "DBSIZE");
    await using client = await cluster.client(id);
    assert.deepEqual([await client.call("SELECT", 9), await client.call("GET", "a")], ["OK", "1"]);
  }
});

test("a split adds the databases that locks and leases need", async () => {
  await using cluster = await ShardedCluster.start(1, { databases: "1" });
  using before = await cluster.client("n1");
  assert.match(String(await before.call("SELECT", 1)), /out of range/);
  await cluster.split();
  using client = await cluster.client("n1.1");
  assert.deepEqual([await client.call("SELECT", 1), await client.call("SET", "a", "1")], ["OK", "OK"]);
});
