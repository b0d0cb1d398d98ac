import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { type AddressInfo, createConnection, createServer } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { stagingNameOf } from "../../src/protocol/staging-name.ts";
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
  assert.equal((await importFrom(file, origin.port, "--verify")).stdout, "1 key is the same\n");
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
  assert.deepEqual([verified.stdout, verified.stderr], ["1 key is the same\n", ""]);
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
    assert.equal((await importFrom(source, origin.port, "--verify")).stdout, "1 key is the same\n");
    await client.xack("s", "g", "1-1");
    assert.match((await importFrom(source, origin.port, "--verify")).stderr, /a different value/);
  }
});

test("an export needs only SYNC and INFO, names a missing permission, and omits staging keys", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  await client.mset("k", "v", stagingNameOf("large", "0123456789abcdef"), "omitted");
  const login = ["--user", "reader", "--password", "pw"];
  await client.acl("SETUSER", "reader", "on", ">pw", "~*", "+@read", "+@connection", "+info");
  const denied = await exportTo(file, origin.port, ...login);
  assert.match(denied.stderr, /^kvorum: \S+ refuses SYNC: NOPERM .*needs the permission \+sync/);
  assert.deepEqual([denied.code, readdirSync(folder.path)], [1, []]);
  await client.acl("SETUSER", "reader", "-@all", "+info", "+sync");
  await client.call("LEASE", "GRANT", 500_000);
  for (const rule of ["+info", "+etcd|leases"]) {
    await client.acl("SETUSER", "reader", rule);
    const { stdout, stderr } = await exportTo(file, origin.port, "--force", ...login);
    assert.deepEqual([stdout, stderr], [`${file}: 1 key, for Redis 5.0 and later\n`, ""]);
  }
});

/** Forwards connections to a port, and awaits `onReply` before each chunk of a reply. If that resolves with false, it disconnects. */
async function startProxy(
  port: number,
  onReply: (chunk: Buffer) => Promise<boolean>,
): Promise<{ port: number } & Disposable> {
  const proxy = createServer(async (client) => {
    const server = createConnection(port, "127.0.0.1");
    client.on("error", () => server.destroy()).pipe(server);
    try {
      for await (const chunk of server) {
        if (!(await onReply(chunk))) break;
        client.write(chunk);
      }
      client.end();
    } catch {
      client.destroy();
    }
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return { port: (proxy.address() as AddressInfo).port, [Symbol.dispose]: () => void proxy.close() };
}

test("an export has one point in time, and leaves no file if its transfer is cut off", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "dump.rdb");
  await using origin = await LiveServer.start();
  await using client = connect(origin.port);
  const keys = Array.from({ length: 3_000 }, (_, i) => `key:${i}`);
  let round = 0;
  const writeAll = (): Promise<string> =>
    client.mset(keys.flatMap((key) => [key, `${round} ${"x".repeat(15)}`]));
  await writeAll();

  using cutting = await startProxy(origin.port, async (chunk) => !chunk.includes("key:"));
  const cut = await exportTo(file, cutting.port);
  assert.deepEqual([cut.code, readdirSync(folder.path)], [1, []]);

  using writing = await startProxy(origin.port, async () => {
    round++;
    return (await writeAll()) === "OK";
  });
  assert.equal((await exportTo(file, writing.port)).stderr, "");
  await client.flushall();
  assert.equal((await importFrom(file, origin.port)).stderr, "");
  assert.equal(new Set(await client.mget(keys)).size, 1);
});

test("an export to standard output is refused, and creates no file named -", async () => {
  const { code, stdout, stderr } = await runKvorum(["export", "-", "-c", "127.0.0.1:1"]);
  assert.deepEqual([code, stdout], [2, ""]);
  assert.match(stderr, /cannot be written to standard output: name a file/);
});
