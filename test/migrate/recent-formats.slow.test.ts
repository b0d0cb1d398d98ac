import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Redis } from "ioredis";
import { runKvorum } from "../support/command-line.ts";
import { requireRight } from "../support/programs.ts";
import { startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect, importFrom } from "./source-keys.ts";

const programs = {
  redis: process.env.KVORUM_TESTS_REDIS_8 ?? "",
  valkey: process.env.KVORUM_TESTS_VALKEY_9 ?? "",
};
const recent = requireRight(
  existsSync(programs.redis) && existsSync(programs.valkey),
  "test the formats of Redis 8.8 and Valkey 9 unless KVORUM_TESTS_REDIS_8 and KVORUM_TESTS_VALKEY_9 are the paths of their servers",
  "src/rdb has tests of the formats",
);

const many = Array.from({ length: 600 }, (_, i) => `m${i}`);
const commonData = [
  "SET string value PXAT 4102444800000",
  `RPUSH list ${many.join(" ")}`,
  "SADD set a b",
  "ZADD zset 1.5 a 2 b",
  "HSET small a 1 b 2",
  `HSET large a 1 b 2 ${many.join(" v ")} v`,
  ...["small", "large"].map((key) => `HPEXPIREAT ${key} 4102444800000 FIELDS 1 a`),
  ...[1, 2, 3].map((id) => `XADD stream ${id} f v`),
  "XGROUP CREATE stream g 0",
  "XREADGROUP GROUP g c STREAMS stream >",
];
const keys = ["string", "list", "set", "zset", "small", "large", "stream"];
const release = "XNACK stream g FATAL IDS 2 3 1";
const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

async function run(client: Redis, ...lines: readonly string[]): Promise<unknown[]> {
  return Promise.all(lines.map((line) => client.call(...(line.split(" ") as [string, ...string[]]))));
}

function contentsOf(client: Redis): Promise<unknown[]> {
  const hashes = ["small", "large"].flatMap((key) => [`HLEN ${key}`, `HPEXPIRETIME ${key} FIELDS 2 a b`]);
  const streams = ["XRANGE stream - +", "XPENDING stream g"];
  return run(
    client,
    "GET string",
    "PEXPIRETIME string",
    "LRANGE list 0 -1",
    "SCARD set",
    "ZRANGE zset 0 -1 WITHSCORES",
    ...hashes,
    ...streams,
  );
}

for (const [server, since] of [
  ["redis", "Redis 8.8"],
  ["valkey", "Valkey 9.0"],
] as const) {
  test(`files, AOFs and payloads of ${server} are read, and it loads the export`, recent, async () => {
    using folder = new TemporaryFolder();
    await using source = await startRedisFrom(programs[server], "--dir", folder.path, "--appendonly", "yes");
    await using target = await LiveServer.start();
    await using theirs = connect(source.port);
    await using ours = connect(target.port);
    await run(theirs, ...commonData, ...(server === "redis" ? [release] : []));
    await theirs.call("FUNCTION", "LOAD", library);
    await theirs.save();
    const expected = await contentsOf(theirs);

    for (const key of keys)
      await ours.restore(
        key,
        key === "string" ? 4102444800000 : 0,
        (await theirs.dumpBuffer(key))!,
        "ABSTTL",
      );
    deepEqual(await contentsOf(ours), expected);
    equal(
      await ours.call("FUNCTION", "RESTORE", (await theirs.callBuffer("FUNCTION", "DUMP")) as Buffer),
      "OK",
    );
    for (const from of ["dump.rdb", "appendonlydir"]
      .map((name) => join(folder.path, name))
      .concat(`redis://127.0.0.1:${source.port}`)) {
      await ours.flushall();
      for (const options of [[], ["--verify"]]) {
        const { code, stderr } = await importFrom(from, target.port, ...options);
        deepEqual([code, stderr], [0, ""], from);
      }
      deepEqual(await contentsOf(ours), expected, from);
    }

    using exported = new TemporaryFolder();
    const file = join(exported.path, "dump.rdb");
    const { stdout, stderr } = await runKvorum([
      "export",
      file,
      "-c",
      `127.0.0.1:${target.port}`,
      "--for",
      server,
    ]);
    deepEqual([stdout, stderr], [`${file}: 7 keys, for ${since} and later\n`, ""]);
    await using loaded = await startRedisFrom(programs[server], "--dir", exported.path);
    await using again = connect(loaded.port);
    deepEqual(await contentsOf(again), expected);
    equal(await again.call("FCALL", "one", 0), 1);
  });
}

test("released entries keep their order in Redis, and can be claimed in Valkey", recent, async () => {
  using folder = new TemporaryFolder();
  await using origin = await LiveServer.start();
  await using ours = connect(origin.port);
  await run(ours, ...commonData, release);
  await using redis = await startRedisFrom(programs.redis);
  await using inRedis = connect(redis.port);
  await inRedis.restore("stream", 0, (await ours.dumpBuffer("stream"))!);
  const claimed = await run(inRedis, "XREADGROUP GROUP g d CLAIM 3600000 STREAMS stream >");
  deepEqual(String(claimed).match(/\d-0/g), ["3-0", "1-0"]);

  const { stderr } = await runKvorum([
    "export",
    join(folder.path, "dump.rdb"),
    "-c",
    `127.0.0.1:${origin.port}`,
    "--for",
    "valkey",
  ]);
  match(stderr, /^not exported: the release of stream entries by XNACK/);
  await using valkey = await startRedisFrom(programs.valkey, "--dir", folder.path);
  await using inValkey = connect(valkey.port);
  deepEqual(await run(inValkey, "XAUTOCLAIM stream g d 3600000 0 JUSTID"), [["0-0", ["1-0", "3-0"], []]]);
});

test("what kvorum cannot hold of Redis 8.8 is named, and the rest is imported", recent, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedisFrom(programs.redis, "--dir", folder.path);
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await run(
    theirs,
    "ARINSERT array text 1 3.5 a-string-that-is-not-inlined",
    "ARSET sparse 100000 x",
    "SET string value",
    "SAVE",
  );
  for (const from of [join(folder.path, "dump.rdb"), `redis://127.0.0.1:${source.port}`]) {
    await ours.flushall();
    const { code, stderr } = await importFrom(from, target.port);
    match(stderr, /kvorum cannot hold a value of the type array, 2 keys: /);
    deepEqual([code, await ours.get("string")], [1, "value"]);
  }
  await rejects(ours.restore("array", 0, (await theirs.dumpBuffer("array"))!), /type array/);
});

test("idempotent IDs are imported from a server, an RDB file and an AOF, and exported", recent, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedisFrom(programs.redis, "--dir", folder.path, "--appendonly", "yes");
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  const settings = "IDMP-MAXSIZE 5000 IDMP-DURATION 900";
  const adds = [
    "XADD small IDMP producer id MAXLEN ~ 9 LIMIT 5 * f v",
    "XADD small IDMPAUTO producer * f v",
    // This stream is too large to be copied with one RESTORE.
    ...Array.from({ length: 2_500 }, (_, i) => `XADD large IDMP p${i % 2} ${i} * f ${"v".repeat(500)}`),
  ];
  await run(
    theirs,
    ...["small", "large"].flatMap((key) => [`XADD ${key} * f v`, `XCFGSET ${key} ${settings}`]),
  );
  const ids = await run(theirs, ...adds);
  await run(theirs, adds[0]!, "SAVE");
  for (const from of ["dump.rdb", "appendonlydir", ""]) {
    await ours.flushall();
    const { code, stderr } = await importFrom(
      from ? join(folder.path, from) : `redis://127.0.0.1:${source.port}`,
      target.port,
    );
    equal(code, 0, stderr);
    deepEqual(await run(ours, ...adds), ids, from);
  }
  await source[Symbol.asyncDispose]();
  for (const server of ["redis", "valkey"] as const) {
    using exported = new TemporaryFolder();
    const args = [join(exported.path, "dump.rdb"), "--for", server, "--connect", `127.0.0.1:${target.port}`];
    const { stdout, stderr } = await runKvorum(["export", ...args]);
    equal(
      (stdout + stderr).includes("the idempotent IDs (XADD IDMP) of 2 keys"),
      server === "valkey",
      stderr,
    );
    await using loaded = await startRedisFrom(programs[server], "--dir", exported.path);
    await using client = connect(loaded.port);
    equal(await client.xlen("large"), 2_501);
    if (server === "redis") deepEqual(await run(client, ...adds), ids);
  }
});

for (const [server, program] of Object.entries(programs))
  test(`MIGRATE moves hashes with field TTLs to ${server}`, recent, async () => {
    await using origin = await LiveServer.start();
    await using target = await startRedisFrom(program);
    await using ours = connect(origin.port);
    await using theirs = connect(target.port);
    await run(ours, ...commonData);
    const expected = await contentsOf(ours);
    const migrate = (...words: string[]): Promise<unknown> =>
      ours.call("MIGRATE", "127.0.0.1", target.port, "", 0, 5_000, ...words);
    equal(await migrate("COPY", "KEYS", "small"), "OK");
    await rejects(migrate("KEYS", "small"), /BUSYKEY/);
    const { stderr } = await importFrom(`redis://127.0.0.1:${origin.port}`, target.port, "--verify");
    match(stderr, /missing in the destination, 6 keys/);
    equal(await migrate("REPLACE", "KEYS", ...keys), "OK");
    // MIGRATE sends a key's TTL as a duration, so its expiry time is not exact.
    await theirs.pexpireat("string", 4102444800000);
    deepEqual([await contentsOf(theirs), await ours.dbsize()], [expected, 0]);
  });
