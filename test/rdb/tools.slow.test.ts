import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { type Address, formatAddress } from "../../src/base/address.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import type { RequestArgument } from "../../src/protocol/request-encoder.ts";
import { requireProgram, requireRight } from "../support/programs.ts";
import { redis, startRedis, startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { callAt } from "../support/sharded-tools.ts";
import { keysInSlots, ShardedCluster } from "../support/shards.ts";
import { serveSockets } from "../support/socket-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

const run = promisify(execFile);
const redisCli = requireProgram("redis-cli");
const loopback = "127.0.0.1";
const debug = ["--enable-debug-command", "yes"];
const digest = ["DEBUG", "DIGEST"];
const library = "#!lua name=lib\nredis.register_function('f', function() return 'é' end)";
const keys = keysInSlots(0, 16_383, 2_000);
const at = ({ host, port }: Address): string[] => ["-h", host, "-p", String(port)];

const releases = [
  { name: "Redis 7.0", ...redis },
  ...["KVORUM_TESTS_REDIS_8", "KVORUM_TESTS_VALKEY_9"].map((name) => {
    const path = process.env[name] ?? "";
    return {
      name,
      path,
      ...requireRight(existsSync(path), `use that server unless ${name} is its path`, "Redis 7.0 is used"),
    };
  }),
];

/** Writes small and large values of every type. */
async function fill(client: RawClient): Promise<void> {
  for (const count of [4, 20_000]) {
    const numbers = Array.from({ length: count }, (_, i) => i);
    await client.pipeline([
      ...["RPUSH", "SADD", "HSET", "ZADD"].map((name) => [name, name + count, ...numbers]),
      ["SET", `string${count}`, "text ".repeat(20 * count), "EX", 3_600],
      ...numbers.map((i) => ["XADD", `stream${count}`, `1-${i}`, "f", i]),
      ["XGROUP", "CREATE", `stream${count}`, "g", 0],
      ...["a", "b"].map((name) => [
        "XREADGROUP",
        "GROUP",
        "g",
        name,
        "COUNT",
        count / 4,
        "STREAMS",
        `stream${count}`,
        ">",
      ]),
    ]);
  }
  await client.pipeline(keys.map((key) => ["SET", key, key]));
}

/** Starts a server from an RDB file, and executes commands there. */
async function load(
  program: string,
  folder: string,
  file: string,
  ...commands: readonly (readonly RequestArgument[])[]
): Promise<Reply[]> {
  await using server = await startRedisFrom(program, "--dir", folder, "--dbfilename", file, ...debug);
  using client = await RawClient.connect(server.port);
  return await client.pipeline(commands);
}

for (const { name, path, skip } of releases) {
  test(`${name} loads the files that its own client downloads`, { skip }, async () => {
    using folder = new TemporaryFolder();
    await using node = await LiveServer.start({ debugCommand: "yes" });
    using client = await RawClient.connect(node.port);
    const download = (option: string): Promise<unknown> =>
      run(path.replace(/server$/, "cli"), ["-p", String(node.port), option, join(folder.path, "a.rdb")]);
    await fill(client);
    await client.pipeline([
      ["FUNCTION", "LOAD", library],
      ["COPY", "HSET4", "other", "DB", 9],
    ]);
    const checks = [digest, ["FCALL", "f", 0], ["XPENDING", "stream20000", "g"], ["PEXPIRETIME", "string4"]];
    await download("--rdb");
    assert.deepEqual(await load(path, folder.path, "a.rdb", ...checks), await client.pipeline(checks));
    await download("--functions-rdb");
    assert.deepEqual(await load(path, folder.path, "a.rdb", ["DBSIZE"], ["FCALL", "f", 0]), [0, "é"]);
    if (!name.endsWith("REDIS_8")) return;
    for (const key of ["HSET4", "HSET20000"]) await client.call("HEXPIRE", key, 3_600, "FIELDS", 1, 0);
    assert.equal(await client.call("XNACK", "stream4", "g", "FAIL", "IDS", 1, "1-0"), 1);
    const recent = [
      ...["HSET4", "HSET20000"].map((key) => ["HPEXPIRETIME", key, "FIELDS", 2, 0, 2]),
      ["XPENDING", "stream4", "g"],
    ];
    await download("--rdb");
    assert.deepEqual(await load(path, folder.path, "a.rdb", ...recent), await client.pipeline(recent));
  });

  test(`MIGRATE moves every type to a cluster of ${name} and back`, { skip }, async () => {
    await using node = await LiveServer.start({ debugCommand: "yes" });
    await using server = await startRedisFrom(path, "--cluster-enabled", "yes", ...debug);
    using ours = await RawClient.connect(node.port);
    using theirs = await RawClient.connect(server.port);
    await theirs.call("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
    await fill(ours);
    await until(async () => String(await theirs.call("CLUSTER", "INFO")).includes("state:ok"), 100);
    const [before, names] = (await ours.pipeline([digest, ["KEYS", "*"]])) as [string, string[]];
    assert.equal(await ours.call("MIGRATE", loopback, server.port, "", 0, 20_000, "KEYS", ...names), "OK");
    assert.deepEqual([await ours.call("DBSIZE"), await theirs.call(...digest)], [0, before]);
    await theirs.pipeline(names.map((key) => ["MIGRATE", loopback, node.port, key, 0, 20_000]));
    assert.deepEqual([await theirs.call("DBSIZE"), await ours.call(...digest)], [0, before]);
  });

  test(`a replica of ${name} logs the alternative to replication`, { skip }, async () => {
    await using node = await LiveServer.start();
    await using server = await startRedisFrom(path);
    using replica = await RawClient.connect(server.port);
    let log = "";
    server.process.stdout!.on("data", (chunk: Buffer) => {
      log += chunk;
    });
    await replica.pipeline([
      ["SET", "k", "v"],
      ["REPLICAOF", loopback, node.port],
    ]);
    await until(() => /kvorum import --follow.*redis-cli/.test(log));
    assert.equal(await replica.call("GET", "k"), "v");
  });
}

test("with shards, a file has each key once or the transfer fails", redisCli, async () => {
  using folder = new TemporaryFolder();
  await using cluster = await ShardedCluster.start(1, { "enable-debug-command": "yes" });
  using client = await cluster.client("n1");
  await fill(client);
  await client.call("COPY", "HSET4", "other", "DB", 9);
  const [expected, count] = await client.pipeline([digest, ["DBSIZE"]]);
  await cluster.split(await cluster.split());
  const download = (id: string): Promise<unknown> =>
    run(redisCli.path, [...at(cluster.addressOf(id)), "--rdb", join(folder.path, "all")]);
  for (const id of cluster.nodes.keys()) {
    await download(id);
    assert.deepEqual(await load(redis.path, folder.path, "all", digest), [expected], id);
  }
  await run(redisCli.path, ["--cluster", "backup", formatAddress(cluster.addressOf("n1")), folder.path]);
  const files = readdirSync(folder.path).filter((file) => file.endsWith(".rdb"));
  const sizes = await Promise.all(files.map((file) => load(redis.path, folder.path, file, ["DBSIZE"])));
  assert.deepEqual([files.length, sizes.reduce((sum, [size]) => sum + Number(size), 0)], [3, count]);
  await cluster.kill("n1.2");
  await assert.rejects(download("n1"), /shard 2 cannot be exported/);
});

test("MIGRATE at a follower moves the keys of all shards", redis, async () => {
  await using cluster = await ShardedCluster.start(3);
  await using server = await startRedis();
  await using silent = await serveSockets(() => {});
  using target = await RawClient.connect(server.port);
  await cluster.split();
  const leader = await cluster.leaderOf(0);
  using client = await cluster.client(cluster.idsOf(0).find((id) => id !== leader)!);
  const migrate = (...names: string[]): Promise<Reply> =>
    client.call("MIGRATE", loopback, server.port, "", 0, 20_000, "KEYS", ...names);
  const remote = keysInSlots(16_000, 16_383, 1, "remote")[0]!;
  const pipeline = await client.pipeline([
    ["SET", remote, "v", "EX", 1_000],
    ["MIGRATE", loopback, silent.port, remote, 0, 50],
    ["MIGRATE", loopback, server.port, remote, 0, 20_000],
    ["EXISTS", remote],
  ]);
  assert.deepEqual(pipeline, ["OK", "-IOERR error or timeout reading to target instance", "OK", 0]);
  assert.ok(Number(await target.call("TTL", remote)) > 900);
  await client.pipeline([remote, ...keys].map((key) => ["SET", key, key]));
  for (const { host, port } of [...cluster.nodes.keys()].map((id) => cluster.addressOf(id)))
    assert.match(
      String(await client.call("MIGRATE", host, port, remote, 0, 20_000, "REPLACE")),
      /same database/,
    );
  assert.match(String(await migrate(remote, ...keys)), /^-ERR Target .* BUSYKEY/);
  assert.deepEqual(await target.call("MGET", ...keys), keys);
  assert.deepEqual(await callAt(cluster, leader, "KEYS", "*"), [remote]);
  assert.equal(await migrate(...keys), "NOKEY");
  await target.call("DEL", remote);
  assert.equal(await migrate(...keys, remote), "OK");
});

test("redis-cli fails if a shard is split or crashes during the transfer", redisCli, async () => {
  await using cluster = await ShardedCluster.start(1);
  using client = await cluster.client("n1");
  // The file must be larger than the socket buffers.
  for (const key of keysInSlots(16_000, 16_383, 48)) await client.call("SET", key, randomBytes(1_000_000));
  for (const fault of [() => cluster.split(), () => cluster.kill("n1.1")]) {
    const download = spawn(redisCli.path, [...at(cluster.addressOf("n1")), "--rdb", "-"]);
    const exit = once(download, "exit");
    await once(download.stdout, "readable");
    await fault().finally(() => download.stdout.resume());
    assert.deepEqual(await exit, [1, null]);
  }
});

test("MIGRATE keeps a key that a split moves to another shard during the transfer", redis, async () => {
  await using cluster = await ShardedCluster.start(1);
  await using server = await startRedis();
  using client = await cluster.client("n1");
  const key = keysInSlots(16_000, 16_383)[0]!;
  await using proxy = await serveSockets(async (socket) => {
    await cluster.split();
    await callAt(cluster, "n1", "SET", key, "new");
    socket.pipe(connect(server.port, loopback).on("error", () => {})).pipe(socket);
  });
  await client.call("SET", key, "old");
  assert.match(
    String(await client.call("MIGRATE", loopback, proxy.port, key, 0, 60_000)),
    /^-IOERR MIGRATE was interrupted/,
  );
  assert.equal(await client.call("GET", key), "new");
});
