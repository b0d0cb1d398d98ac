import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster, Redis } from "ioredis";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { startCluster } from "./redis-cluster.ts";
import { connect, fill, importFrom } from "./source-keys.ts";

test("large collections are imported in parts, from Redis and from its file", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path);
  await using first = await LiveServer.start();
  await using second = await LiveServer.start();
  const count = 5 + (await fill(source.port, [3]));
  await using client = connect(source.port);
  const elements = Array.from({ length: 101_000 }, (_, i) => i);
  for (let at = 0; at < elements.length; at += 2_000) {
    const some = elements.slice(at, at + 2_000);
    await client.sadd("members", ...some.map((i) => `m${i}`));
    await client.rpush("items", ...some);
    await client.hset("fields", ...some.flatMap((i) => [`f${i}`, i]));
    await client.zadd("scores", ...some.flatMap((i) => [i / 3, `m${i}`]));
  }
  await client.set("text", Buffer.alloc(8_388_608, "kvorum "));
  await client.expire("scores", 100_000);
  await client.save();
  const url = `redis://127.0.0.1:${source.port}`;
  const file = join(folder.path, "dump.rdb");
  const copied = await importFrom(url, first.port, "--json");
  const loaded = await importFrom(file, second.port, "--json");
  for (const { stdout, stderr } of [copied, loaded])
    assert.deepEqual([JSON.parse(stdout).copied, stderr], [count, ""]);
  for (const [from, { port }] of [
    [url, second],
    [file, first],
  ] as const) {
    const { code, stdout, stderr } = await importFrom(from, port, "--verify");
    assert.deepEqual([code, stdout, stderr], [0, `${count} keys are the same\n`, ""]);
  }
  // The keys are then copied to a third kvorum, and exported to a file that Redis loads.
  await using third = await LiveServer.start();
  const moved = await importFrom(`redis://127.0.0.1:${first.port}`, third.port, "--json");
  assert.equal(JSON.parse(moved.stdout).copied, count, moved.stderr);
  const exported = await runKvorum(["export", file, "--force", "-c", `127.0.0.1:${third.port}`]);
  assert.equal(exported.stdout, `${file}: ${count} keys, for Redis 5.0 and later\n`, exported.stderr);
  await using back = await startRedis("--dir", folder.path);
  const verified = await importFrom(`redis://127.0.0.1:${back.port}`, first.port, "--verify");
  assert.deepEqual([verified.stdout, verified.stderr], [`${count} keys are the same\n`, ""]);
});

test("an import that is interrupted says so in one line", redis, async () => {
  await using source = await startRedis("--enable-debug-command", "yes");
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await theirs.call("DEBUG", "POPULATE", 200_000);
  const running = startKvorum([
    "import",
    `redis://127.0.0.1:${source.port}`,
    "-c",
    `127.0.0.1:${target.port}`,
  ]);
  await until(async () => (await ours.dbsize()) >= 1_000);
  running.process.kill("SIGTERM");
  const { code, stdout, stderr } = await running.ended;
  const expectedMessage =
    "kvorum: interrupted: the copied keys are kept; run the same command again to continue\n";
  assert.deepEqual([code, stdout, stderr], [1, "", expectedMessage]);
});

test("--verify lists keys that differ or exist on only one side", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path);
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  for (let i = 0; i < 50; i++) await theirs.hset(`h${i}`, { name: "Ada", number: i });
  await theirs.xadd("events", "*", "a", "1");
  const url = `redis://127.0.0.1:${source.port}/0`;
  const copied = await importFrom(url, target.port);
  assert.deepEqual([copied.code, copied.stderr], [0, ""]);
  assert.match(copied.stdout, /^copied 51 keys in [\d.]+ s\n$/);
  for (const client of [theirs, ours]) await client.del("events");
  await ours.hset("h1", "number", 2);
  await ours.expire("h2", 1_000);
  await ours.del("h3");
  await ours.set("new", 1);
  const { code, stdout, stderr } = await importFrom(url, target.port, "--verify");
  assert.equal(code, 1);
  assert.equal(stdout, "47 keys are the same, 4 differ\n");
  assert.deepEqual(stderr.trim().split("\n").sort(), [
    'a different TTL in the cluster, 1 key: "h2"',
    'a different value in the cluster, 1 key: "h1"',
    'missing in the cluster, 1 key: "h3"',
    'only in the cluster, 1 key: "new"',
  ]);
  await theirs.set("text", "from the file");
  await theirs.save();
  const file = join(folder.path, "dump.rdb");
  for (const [from, count] of [
    [url, 51],
    [file, 51],
  ] as const) {
    await ours.set("new", 1);
    const mirrored = await importFrom(from, target.port, "--delete");
    assert.match(mirrored.stdout, /; 1 removed because they are not in the source/, mirrored.stderr);
    assert.equal(await ours.dbsize(), count);
  }
  for (let i = 0; i < 50; i++) await ours.hset(`h${i}`, "name", "Bob");
  const many = await importFrom(url, target.port, "--verify");
  assert.match(many.stderr, /a different value in the cluster, 50 keys: (?:"h\d+", ){23}"h\d+", and 26 more/);
});

test("a killed import resumes, and picks up concurrent writes", redis, async () => {
  await using source = await startRedis();
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  const keys = 20_000;
  for (let i = 0; i < keys; i += 1_000)
    await theirs.mset(Array.from({ length: 1_000 }, (_, j) => [`k${i + j}`, `v${i + j}`]).flat());
  const args = ["import", `redis://127.0.0.1:${source.port}`, "-c", `127.0.0.1:${target.port}`];
  const killed = startKvorum(args);
  await until(async () => (await ours.dbsize()) >= 2_000);
  killed.process.kill("SIGKILL");
  await killed.ended;
  const before = await ours.dbsize();
  assert.ok(before < keys, "it was killed in the middle");

  const running = startKvorum([...args, "--delete"]);
  await using other = connect(source.port, 5);
  // All of this is written before the first pass ends.
  for (let i = 0, copied = 0; copied < keys / 2; i += 3, copied = await ours.dbsize()) {
    // A database that had no keys when the import began.
    if (copied > before + 500) await other.set("late", 1);
    await theirs.set(`k${i}`, "changed");
    await theirs.del(`k${i + 1}`);
    await theirs.rpush(`new${i}`, i);
  }
  const { code, stdout, stderr } = await running.ended;
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /^copied \d+ keys in [\d.]+ s; \d+ were there already; \d+ copied again/);
  await using late = connect(target.port, 5);
  assert.equal(await late.get("late"), "1");
  const verified = await runKvorum([...args, "--verify"]);
  assert.doesNotMatch(verified.stderr, /missing|another/);
});

test("a wrong file or server is refused with the cause", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path, "--requirepass", "secret");
  await using target = await LiveServer.start();
  const client = new Redis(source.port, "127.0.0.1", { password: "secret" });
  for (let i = 0; i < 1_000; i++) await client.set(`k${i}`, `value ${i}`);
  await client.save();
  const ended = once(client, "end");
  client.disconnect();
  await ended;
  const whole = readFileSync(join(folder.path, "dump.rdb"));
  const cut = join(folder.path, "cut.rdb");
  const flipped = join(folder.path, "flipped.rdb");
  const text = join(folder.path, "text");
  writeFileSync(cut, whole.subarray(0, whole.length / 2));
  const newer = join(folder.path, "newer.rdb");
  writeFileSync(newer, Buffer.concat([Buffer.from("REDIS0099"), whole.subarray(9)]));
  whole[whole.length - 20]! ^= 1;
  writeFileSync(flipped, whole);
  writeFileSync(text, "SELECT 0\r\nSET a 1\r\n");
  const address = `127.0.0.1:${source.port}`;
  // This server accepts connections and never answers.
  const silent = createServer().listen(0, "127.0.0.1");
  await once(silent, "listening");
  const silentAddress = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const refusals: readonly (readonly [source: string, message: RegExp])[] = [
    [cut, /cut\.rdb: Bad data format: the file is truncated, at byte \d+\n$/],
    [flipped, /flipped\.rdb: Bad data format: /],
    [text, /text: Bad data format: this is not an RDB file of Redis or Valkey, at byte 0\n$/],
    [newer, /newer\.rdb: Bad data format: version 99 of the format is newer than 14, which kvorum reads/],
    [join(folder.path, "absent"), /absent: no such file or directory\n$/],
    [`redis://${address}`, new RegExp(`^kvorum: ${address} requires a password: set KVORUM_SOURCE_PASSWORD`)],
    [`redis://${silentAddress}`, new RegExp(`^kvorum: ${silentAddress} did not answer within 8000 ms\n$`)],
    [`redis://:wrong@${address}`, /refuses this client: WRONGPASS/],
  ];
  for (const [from, message] of refusals) {
    const { code, stdout, stderr } = await importFrom(from, target.port);
    assert.deepEqual([code, stdout], [1, ""]);
    assert.match(stderr, message);
    assert.equal(stderr.split("\n").length, 2);
  }
  silent.close();
  await using ours = connect(target.port);
  assert.equal(await ours.dbsize(), 0, "nothing was written");
  const { code } = await importFrom(`redis://:secret@${address}`, target.port);
  assert.equal(code, 0);
});

test("each key of a Redis cluster comes from its node", redis, async () => {
  const [one, other] = await startCluster(redis.path);
  await using first = one;
  await using second = other;
  await using target = await LiveServer.start();
  const cluster = new Cluster([{ host: "127.0.0.1", port: first.port }]);
  const keys = 500;
  for (let i = 0; i < keys; i++) await cluster.set(`k${i}`, i);
  await cluster.rpush("list", ...Array.from({ length: 50_000 }, (_, i) => `item ${i}`));
  cluster.disconnect();
  const url = `redis://127.0.0.1:${second.port}`;
  const copied = await importFrom(url, target.port);
  assert.match(copied.stdout, /^copied 501 keys in [\d.]+ s\n$/, copied.stderr);
  await using ours = connect(target.port);
  await ours.set("new", 1);
  const { stdout, stderr } = await importFrom(url, target.port, "--verify");
  assert.deepEqual(
    [stdout, stderr],
    ["501 keys are the same, 1 differs\n", 'only in the cluster, 1 key: "new"\n'],
  );
});
