import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { gzipSync } from "node:zlib";
import { program, runKvorum, startKvorum } from "../support/command-line.ts";
import { redis, redis8, startRedisFrom } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { connect } from "./source-keys.ts";

const run = promisify(execFile);

/** Writes a key, and resolves with the output of `redis-cli --rdb -` from the release of `server`. */
async function download(server: string, port: number): Promise<Buffer> {
  await using client = connect(port);
  await client.set("greeting", "hello");
  const args = ["-p", String(port), "--rdb", "-"];
  const { stdout } = await run(server.replace(/server$/, "cli"), args, { encoding: "buffer" });
  assert.match(stdout.toString("latin1"), /[0-9a-f]{40}$/);
  return stdout;
}

for (const [name, { path, skip }] of Object.entries({ "Redis 7": redis, "Redis 8.8": redis8 }))
  test(`the output of redis-cli --rdb - is imported from ${name}`, { skip }, async () => {
    await using source = await startRedisFrom(path, "--repl-diskless-sync-delay", "0");
    await using target = await LiveServer.start();
    const input = await download(path, source.port);
    const { code, stderr } = await runKvorum(["import", "-", "-c", `127.0.0.1:${target.port}`], { input });
    await using ours = connect(target.port);
    assert.deepEqual([code, stderr, await ours.get("greeting")], [0, "", "hello"]);
  });

test("a download from kvorum is imported from a file, gzip, a pipe and an AOF directory", redis, async () => {
  using folder = new TemporaryFolder();
  using temporary = new TemporaryFolder();
  await using node = await LiveServer.start();
  await using ours = connect(node.port);
  const rdb = await download(redis.path, node.port);
  const options = { directory: folder.path, environment: { TMPDIR: temporary.path } };
  const args = (source: string): string[] => ["import", source, "-c", `127.0.0.1:${node.port}`];
  mkdirSync(join(folder.path, "aof"));
  const files = {
    "a.rdb": rdb,
    "a.rdb.gz": gzipSync(rdb),
    "aof/a.1.base.rdb": rdb,
    "aof/a.manifest": "file a.1.base.rdb seq 1 type b\n",
  };
  for (const [name, contents] of Object.entries(files)) writeFileSync(join(folder.path, name), contents);
  await run("mkfifo", ["pipe"], { cwd: folder.path });
  for (const source of ["a.rdb", "a.rdb.gz", "aof", "-", "pipe"]) {
    await ours.flushall();
    const writing = source === "pipe" && run("cp", ["a.rdb", "pipe"], { cwd: folder.path });
    const { code, stderr } = await runKvorum(args(source), { ...options, input: gzipSync(rdb) });
    assert.deepEqual([code, stderr, await ours.get("greeting")], [0, "", "hello"], source);
    await writing;
  }
  await ours.flushall();
  for (const [input, error] of [
    [gzipSync(rdb).subarray(0, -4), /^kvorum: standard input: the gzip data is corrupt or truncated/],
    [Buffer.alloc(0), /^kvorum: standard input: .*truncated/],
    [
      Buffer.concat([rdb.subarray(0, -40), Buffer.from("*2\r\n$3\r\nDE")]),
      /^kvorum: standard input: .*as an AOF does/,
    ],
  ] as const) {
    const { code, stderr } = await runKvorum(args("-"), { ...options, input });
    assert.match(stderr, error);
    assert.deepEqual([code, await ours.dbsize()], [1, 0]);
  }
  assert.deepEqual(readdirSync(temporary.path), []);

  const environment = { TMPDIR: join(folder.path, "missing") };
  const uncopied = await runKvorum(args("-"), { environment, input: rdb });
  assert.match(uncopied.stderr, /^kvorum: standard input: cannot copy it to .*TMPDIR selects/);
  // A redirected file needs a temporary copy only if it is compressed.
  for (const [name, variables] of [
    ["a.rdb", environment],
    ["a.rdb.gz", options.environment],
  ] as const) {
    await ours.flushall();
    const redirected = ["-c", `"$@" < ${name}`, "sh", process.execPath, program, ...args("/dev/stdin")];
    await run("sh", redirected, { cwd: folder.path, env: { ...process.env, ...variables } });
    assert.equal(await ours.get("greeting"), "hello", name);
  }

  const waiting = startKvorum(args("-"), options);
  await until(() => readdirSync(temporary.path).length > 0);
  waiting.process.kill("SIGTERM");
  assert.match((await waiting.ended).stderr, /interrupted/);
  assert.deepEqual(readdirSync(temporary.path), []);
});
