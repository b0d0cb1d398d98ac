import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { connect, fill, importFrom } from "./source-keys.ts";

function exportTo(file: string, port: number, ...more: readonly string[]): Promise<Ending> {
  return runKvorum(["export", file, "-c", `127.0.0.1:${port}`, ...more]);
}

test("Redis loads what kvorum export writes", redis, async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  const count = await fill(origin.port, [0, 7]);
  const { code, stdout, stderr } = await exportTo(file, origin.port);
  assert.deepEqual([code, stdout, stderr], [0, `${file}: ${count} keys, for Redis 5.0 and later\n`, ""]);
  await using loaded = await startRedis("--dir", folder.path);
  const verified = await importFrom(`redis://127.0.0.1:${loaded.port}`, origin.port, "--verify");
  assert.deepEqual([verified.stdout, verified.stderr], [`${count} keys are the same\n`, ""]);
  const again = await exportTo(file, origin.port);
  assert.equal(again.stderr, `kvorum: ${file} exists: choose another name, or replace it with --force\n`);
  const refused = await exportTo(`${file}2`, loaded.port);
  assert.match(refused.stderr, /^kvorum: the server is not kvorum: to export from Redis, use SAVE/);
  assert.deepEqual(readdirSync(folder.path), ["dump.rdb"]);
});

test("functions round-trip through a file that Redis 7 loads", redis, async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  const code = "#!lua name=greetings\nredis.register_function('greet', function() return 'hello' end)";
  await client.call("FUNCTION", "LOAD", code);
  await client.set("k", "v");
  const { stdout } = await exportTo(file, origin.port, "--json");
  assert.deepEqual(JSON.parse(stdout), { file, keys: 1, redisSince: "7.0" });
  await using loaded = await startRedis("--dir", folder.path);
  await using theirs = connect(loaded.port);
  assert.equal(await theirs.call("FCALL", "greet", 0), "hello");
  await client.call("FUNCTION", "FLUSH");
  const missing = await importFrom(file, origin.port, "--verify");
  assert.match(missing.stderr, /^functions missing in the cluster, 1 library: greetings\n/);
  assert.equal((await importFrom(file, origin.port)).stderr, "");
  assert.equal(await client.call("FCALL", "greet", 0), "hello");
  assert.equal((await importFrom(file, origin.port, "--verify")).stdout, "1 keys are the same\n");
  await client.call("FUNCTION", "LOAD", "REPLACE", code.replace("hello", "bye"));
  const other = await importFrom(file, origin.port, "--verify");
  assert.match(other.stderr, /^functions with other code in the cluster, 1 library: greetings\n/);
  assert.equal(other.code, 1);
});

test("fields with a TTL round-trip through a file for later Redis releases", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  await client.hset("h", { name: "Ada", code: 1234 });
  await client.call("HEXPIRE", "h", 1_000, "FIELDS", 1, "code");
  const { stdout } = await exportTo(file, origin.port, "--json");
  assert.deepEqual(JSON.parse(stdout), { file, keys: 1, redisSince: "7.4" });
  const verified = await importFrom(file, origin.port, "--verify");
  assert.deepEqual([verified.stdout, verified.stderr], ["1 keys are the same\n", ""]);
});

test("streams with groups round-trip through a file that Redis 7 loads", redis, async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  for (let i = 1; i < 300; i++) await client.xadd("s", `${i}-1`, "field", `${i}`, "text", "v".repeat(i));
  await client.xdel("s", "7-1");
  await client.xgroup("CREATE", "s", "g", "0");
  await client.xreadgroup("GROUP", "g", "ann", "COUNT", 20, "STREAMS", "s", ">");
  const { stdout } = await exportTo(file, origin.port, "--json");
  assert.deepEqual(JSON.parse(stdout), { file, keys: 1, redisSince: "7.0" });
  await using loaded = await startRedis("--dir", folder.path);
  await using theirs = connect(loaded.port);
  const pending = await client.xpending("s", "g");
  assert.deepEqual(await theirs.xpending("s", "g"), pending);
  for (const source of [file, `redis://127.0.0.1:${loaded.port}`]) {
    await client.flushall();
    assert.equal((await importFrom(source, origin.port)).stderr, "");
    assert.deepEqual(await client.xpending("s", "g"), pending);
    assert.equal((await importFrom(source, origin.port, "--verify")).stdout, "1 keys are the same\n");
    await client.xack("s", "g", "1-1");
    assert.match((await importFrom(source, origin.port, "--verify")).stderr, /another value/);
  }
});

test("a large list that a client rotates is exported consistently, or not at all", async (context) => {
  // The server runs in this process: a few thousand elements are too many for its DUMP then.
  const usual = { ...limits };
  context.after(() => Object.assign(limits, usual));
  Object.assign(limits, { dumpElementsMax: 1_000 });
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  const numbers = Array.from({ length: 30_000 }, (_, i) => i);
  await client.rpush("queue", ...numbers);

  async function exportWhileTurning(): Promise<Ending> {
    let isOver = false;
    const ended = exportTo(file, origin.port, "--force").finally(() => {
      isOver = true;
    });
    while (!isOver) await client.lmove("queue", "queue", "LEFT", "RIGHT");
    return ended;
  }

  assert.equal((await exportWhileTurning()).stderr, "");
  assert.equal((await importFrom(file, origin.port)).stderr, "");
  const found = (await client.lrange("queue", 0, -1)).map(Number);
  assert.equal(found.length, numbers.length);
  assert.equal(
    found.findIndex((number, i) => number !== (found[0]! + i) % numbers.length),
    -1,
  );

  Object.assign(limits, { listingBytesMax: 250_000 });
  assert.match(
    (await exportWhileTurning()).stderr,
    /^kvorum: queue cannot be exported: .* changed while it was read/,
  );
  assert.equal((await exportTo(file, origin.port, "--force")).stderr, "");
  assert.equal((await importFrom(file, origin.port, "--verify")).stdout, "1 keys are the same\n");
});
