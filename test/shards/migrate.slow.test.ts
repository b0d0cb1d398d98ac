import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { startCluster } from "../migrate/redis-cluster.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { callAt, callOwner, outputOf, runAt, untilSettled } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const low = keysInSlots(0, 8_191, 100);
const high = keysInSlots(8_192, 16_383, 100);
const [list, hash, extra] = keysInSlots(8_192, 16_383, 3, "other") as [string, string, string];
const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
/** More than 1 MiB, so that the list is read and written in parts. */
const elements = Array.from({ length: 12_000 }, (_, i) => `${i}`.padEnd(100, "x"));

async function startShards(redirect: string): Promise<ShardedCluster> {
  const cluster = await ShardedCluster.start(1, { redirect });
  await cluster.split();
  await untilSettled(cluster);
  return cluster;
}

function keyCounts(cluster: ShardedCluster): number[] {
  return ["n1", "n1.1"].map((id) => cluster.nodes.get(id)!.replica.store.keyspace(0).keys);
}

for (const redirect of ["forward", "moved"])
  test(`many small keys reach their shards with redirect ${redirect}`, { skip: redis.skip }, async () => {
    await using source = await startRedis();
    const client = await RawClient.connect(source.port);
    await client.call("EVAL", "for i = 1, 16000 do redis.call('SET', i, i) end", 0);
    client.socket.destroy();
    await using cluster = await startShards(redirect);
    const url = `redis://127.0.0.1:${source.port}`;
    assert.match(outputOf(await runAt(cluster, "n1.1", "import", url)), /^copied 16000 keys/);
    assert.match(outputOf(await runAt(cluster, "n1", "import", url, "--verify")), /^16000 keys are the same/);
    // Each shard has about 8,000 keys.
    const stats = String(await callAt(cluster, "n1", "INFO", "commandstats"));
    const writes = Number(/cmdstat_session\|id:calls=(\d+)/.exec(stats)?.[1]);
    assert.ok(writes < 7_000, `${writes} writes`);
  });

for (const redirect of ["forward", "moved"])
  test(`import, --verify and export cover all shards with redirect ${redirect}`, {
    skip: redis.skip,
  }, async () => {
    using folder = new TemporaryFolder();
    const nodes = await startCluster(redis.path);
    await using first = nodes[0];
    await using second = nodes[1];
    for (const [{ port }, keys] of [
      [first, low],
      [second, high],
    ] as const) {
      const client = await RawClient.connect(port);
      for (const key of keys) await client.call("SET", key, key);
      if (keys === high) await client.call("RPUSH", list, ...elements);
      await client.call("FUNCTION", "LOAD", library);
      await client.call("ACL", "SETUSER", "app", "on", ">secret", "~*", "+get");
      client.socket.destroy();
    }
    const source = `redis://127.0.0.1:${first.port}`;
    await using cluster = await startShards(redirect);

    assert.match(outputOf(await runAt(cluster, "n1.1", "import", source)), /^copied 201 keys/);
    assert.deepEqual(keyCounts(cluster), [100, 101]);
    assert.equal(await callAt(cluster, "n1.1", "FCALL", "one", 1, high[0]!), 1);
    assert.equal(await callAt(cluster, "n1.1", "AUTH", "app", "secret"), "OK");
    assert.match(
      outputOf(await runAt(cluster, "n1", "import", source, "--verify")),
      /^201 keys are the same/,
    );

    await callOwner(cluster, "SET", extra, "1");
    const different = await runAt(cluster, "n1", "import", source, "--verify");
    assert.equal(different.code, 1);
    assert.match(different.stderr, new RegExp(`only in the cluster, 1 key: "${extra}"`));
    assert.match(outputOf(await runAt(cluster, "n1", "import", source, "--delete")), /1 removed/);

    const file = join(folder.path, "dump.rdb");
    assert.match(outputOf(await runAt(cluster, "n1.1", "export", file)), /: 201 keys, for Redis 7.0/);
    await using loaded = await startRedis("--dir", folder.path, "--dbfilename", "dump.rdb");
    const copy = `redis://127.0.0.1:${loaded.port}`;
    const same = await runAt(cluster, "n1", "import", copy, "--verify", "--no-users");
    assert.match(outputOf(same), /^201 keys are the same/);
  });

test("files and other clusters are imported with the TTLs and leases of all shards", async () => {
  using folder = new TemporaryFolder();
  await using cluster = await startShards("moved");
  const aof = join(folder.path, "appendonly.aof");
  const commands = [...low, ...high].map((key) => ["SET", key, key]);
  commands.push(["HSET", hash, "field", "1"], ["SELECT", "3"], ["SET", high[0]!, "in database 3"]);
  writeFileSync(aof, Buffer.concat(commands.map(encodeRequest)));
  assert.match(outputOf(await runAt(cluster, "n1.1", "import", aof)), /^copied 202 keys/);
  assert.deepEqual(keyCounts(cluster), [100, 101]);

  // Only shard 1 has a field with a TTL, which decides the format of the file.
  await callOwner(cluster, "HEXPIRE", hash, 1_000, "FIELDS", 1, "field");
  const home = await cluster.client("n1");
  await home.call("SELECT", 3);
  await home.call("LEASE", "SET", String(await home.call("LEASE", "GRANT", 1_000_000)), "lock", "1");
  home.socket.destroy();
  const file = join(folder.path, "dump.rdb");
  const exported = await runAt(cluster, "n1.1", "export", file);
  assert.match(outputOf(exported), /: 203 keys, for Redis 7.4/);
  assert.match(exported.stderr, /not exported: the leases of 1 key,/);

  await using other = await startShards("forward");
  assert.match(outputOf(await runAt(other, "n1.1", "import", file)), /^copied 203 keys/);
  assert.deepEqual(keyCounts(other), [100, 101]);
  const source = `redis://${formatAddress(cluster.addressOf("n1.1"))}/0`;
  assert.match(outputOf(await runAt(other, "n1", "import", source, "--verify")), /^201 keys are the same/);

  await callAt(cluster, "n1", "ACL", "SETUSER", "limited", "on", ">pw", "~*", "+@all", "-kvorum");
  const limited = await runAt(
    cluster,
    "n1",
    "export",
    file,
    "--force",
    "--user",
    "limited",
    "--password",
    "pw",
  );
  assert.equal(limited.code, 1);
  assert.match(limited.stderr, /has shards, which need KVORUM STATUS/);

  await other.kill("n1.1");
  await (await other.startNode("n1.1", { redirect: "moved" })).ready;
  assert.match(
    (await runAt(other, "n1.1", "export", file, "--force")).stderr,
    /differ in the setting redirect/,
  );
});

for (const redirect of ["forward", "moved"])
  test(`an import from kvorum raises the revision of every shard with redirect ${redirect}`, async () => {
    const revision = 5_000_000_000;
    await using source = await LiveServer.start();
    const client = await RawClient.connect(source.port);
    await client.call("ETCD", "RAISE", revision);
    await client.call("MSET", low[0]!, 1, high[0]!, 1);
    await client.call("SELECT", 3);
    await client.call("SET", "key", 1);
    client.socket.destroy();
    await using cluster = await startShards(redirect);
    const output = outputOf(await runAt(cluster, "n1.1", "import", `redis://127.0.0.1:${source.port}`));
    assert.match(output, /^copied 3 keys in \S+ s\n$/);
    for (const [id, { replica }] of cluster.nodes) assert.ok(replica.store.revision > revision, id);
  });

for (const redirect of ["forward", "moved"])
  test(`the documented permissions suffice for an export of shards with redirect ${redirect}`, async () => {
    using folder = new TemporaryFolder();
    await using cluster = await startShards(redirect);
    for (const key of [low[0]!, high[0]!]) await callOwner(cluster, "SET", key, "1");
    await callAt(cluster, "n1", "ACL", "SETUSER", "reader", "on", ">pw", "+sync", "+info", "+kvorum|status");
    await until(async () => (await callAt(cluster, "n1.1", "AUTH", "reader", "pw")) === "OK");
    const file = join(folder.path, "dump.rdb");
    const { stdout, stderr } = await runAt(
      cluster,
      "n1",
      "export",
      file,
      "--user",
      "reader",
      "--password",
      "pw",
    );
    assert.deepEqual([stdout, stderr], [`${file}: 2 keys, for Redis 5.0 and later\n`, ""]);
  });

test("an export from a follower has each moving element once", async () => {
  using folder = new TemporaryFolder();
  await using cluster = await ShardedCluster.start(3);
  const leader = await cluster.leaderOf(0);
  const follower = cluster.idsOf(0).find((id) => id !== leader)!;
  const client = await cluster.client(leader);
  using _close = { [Symbol.dispose]: () => void client.socket.destroy() };
  // The file has many chunks, and each round moves an element between every two neighboring lists.
  const [lists, items] = [low, elements.slice(0, 5_000)];
  for (const [i, key] of lists.entries())
    await client.call("RPUSH", key, ...items.slice(i * 50, i * 50 + 50));
  const rotate =
    "for i = 1, #KEYS do redis.call('LMOVE', KEYS[i], KEYS[i % #KEYS + 1], 'LEFT', 'RIGHT') end return 1";
  const file = join(folder.path, "dump.rdb");
  let isExporting = true;
  const exported = runAt(cluster, follower, "export", file).finally(() => (isExporting = false));
  while (isExporting) assert.equal(await client.call("EVAL", rotate, lists.length, ...lists), 1);
  outputOf(await exported);
  assert.match(String(await callAt(cluster, follower, "INFO", "commandstats")), /cmdstat_sync:/);

  await client.call("FLUSHALL");
  outputOf(await runAt(cluster, leader, "import", file));
  const found: string[] = [];
  for (const key of lists) found.push(...((await client.call("LRANGE", key, 0, -1)) as Buffer[]).map(String));
  assert.deepEqual(found.sort(), items.toSorted());
});
