import { deepEqual, equal, match, ok } from "node:assert/strict";
import { appendFileSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import type { Redis } from "ioredis";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { encodeDump } from "../../src/rdb/dump.ts";
import { redis, startRedis } from "../support/redis-server.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { repeatWhile } from "../support/until.ts";
import { connect, fill, importFrom } from "./source-keys.ts";

function commands(...lines: readonly string[]): Buffer {
  return Buffer.concat(lines.map((line) => encodeRequest(line.split(" "))));
}

async function run(client: Redis, ...lines: readonly string[]): Promise<void> {
  for (const line of lines) await client.call(...(line.split(" ") as [string]));
}

test("an AOF of Redis 7 is imported whole, by its directory, manifest or any file", redis, async () => {
  using folder = new TemporaryFolder();
  const aof = ["--appendonly", "yes", "--appendfilename", "my data.aof", "--aof-timestamp-enabled", "yes"];
  await using source = await startRedis("--dir", folder.path, ...aof);
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await fill(source.port, [0, 2]);
  const library = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
  await theirs.call("FUNCTION", "LOAD", library);
  await run(theirs, "XADD s 1-1 a 1", "XADD s 2-1 a 2", "XGROUP CREATE s g 0");
  await run(theirs, "XREADGROUP GROUP g ann COUNT 1 STREAMS s >", "SET base 1");
  const soon = Date.now() + 1_000;
  await run(
    theirs,
    `PEXPIREAT s ${soon}`,
    `PEXPIREAT base ${soon}`,
    "BGREWRITEAOF",
    "PERSIST s",
    "PERSIST base",
  );
  await run(
    theirs,
    `SET extended 1 PXAT ${soon}`,
    "EXPIRE extended 1000",
    `SET gone 1 PXAT ${soon}`,
    "INCR gone",
  );
  await run(
    theirs,
    "XREADGROUP GROUP g bob STREAMS s >",
    "INCRBYFLOAT float 0.1",
    "SADD set a b c",
    "SPOP set",
  );
  await theirs.multi().incr("base").rename("key 1", "renamed").move("key 2", 5).exec();
  await theirs.eval("redis.call('rpush', 'list', 1, 2) return redis.call('pfadd', 'hll', 'a')", 0);
  await run(theirs, "PFCOUNT hll", "GEOADD geo 13.3 38.1 Palermo", "SWAPDB 2 3", "SORT list STORE sorted");
  await run(theirs, "XADD trimmed MAXLEN ~ 5 LIMIT 100 * LIMIT 1");
  await theirs.rpush("long", ...Array.from({ length: 70_000 }, (_, i) => i));
  const items = encodeDump(9, (value) => {
    value.begin("list", 100_001, false);
    for (let i = 0; i <= 100_000; i++) value.item(Buffer.from("x"), 0, 1);
    value.end();
  });
  await theirs.restore("restored", 500_000, items);
  await theirs.call("FUNCTION", "LOAD", "REPLACE", library.replace("return 1", "return 2"));
  await repeatWhile(
    async () =>
      (await theirs.exists("gone")) === 1 || (await theirs.info()).includes("aof_rewrite_in_progress:1"),
    () => theirs.blpop("nothing", 0.05),
  );

  const directory = join(folder.path, "appendonlydir");
  const copied = await importFrom(folder.path, target.port);
  deepEqual([copied.code, copied.stderr], [0, ""]);
  const live = await importFrom(`redis://127.0.0.1:${source.port}`, target.port, "--verify");
  deepEqual([live.code, live.stderr], [0, ""]);
  equal(await ours.call("FCALL", "one", 0), 2);
  const pending = (await ours.xpending("s", "g", "-", "+", 9)) as [string, string, number][];
  deepEqual(
    pending.map(([, consumer, idleMs]) => [consumer, idleMs > 500 && idleMs < 600_000]),
    [
      ["ann", true],
      ["bob", true],
    ],
  );
  await ours.del("float");
  const paths = readdirSync(directory).filter((name) => /manifest$|2\.(?:base|incr)/.test(name));
  equal(paths.length, 3);
  for (const name of paths) {
    const { code, stderr } = await importFrom(join(directory, name), target.port, "--verify");
    deepEqual([code, stderr], [1, 'missing in the cluster, 1 key: "float"\n']);
  }
});

test("a single AOF is imported with or without preamble, and does not touch other keys", redis, async () => {
  using folder = new TemporaryFolder();
  await using source = await startRedis("--dir", folder.path);
  await using target = await LiveServer.start();
  await using theirs = connect(source.port);
  await using ours = connect(target.port);
  await run(theirs, "SET n 40", "SAVE");
  const file = join(folder.path, "appendonly.aof");
  const tail = commands("SELECT 0", "MULTI", "INCR n", "INCR n", "EXEC", "SET relative 1 EX 1000");
  await ours.set("own", 1);
  for (const head of [readFileSync(join(folder.path, "dump.rdb")), commands("FLUSHALL", "SET n 40")]) {
    writeFileSync(file, Buffer.concat([head, tail]));
    await ours.set("n", 7);
    const { code, stderr } = await importFrom(file, target.port);
    deepEqual([code, stderr, await ours.mget("n", "own")], [0, "", ["42", "1"]]);
    ok((await ours.ttl("relative")) > 900);
  }
});

test("an incomplete AOF, or one that kvorum cannot replay, fails the import with the reason", async () => {
  using folder = new TemporaryFolder();
  await using target = await LiveServer.start();
  await using ours = connect(target.port);
  const [base, incr, manifest] = ["a.1.base.aof", "a.1.incr.aof", "a.manifest"].map((name) =>
    join(folder.path, name),
  ) as [string, string, string];
  const fails = async (path: string, message: RegExp, keys: readonly string[]): Promise<void> => {
    await ours.flushall();
    const { code, stderr } = await importFrom(path, target.port);
    match(stderr, message);
    deepEqual([code, (await ours.keys("*")).sort()], [1, keys]);
  };
  writeFileSync(base, commands("SET a 1"));
  await fails(base, /^not copied: the other files of the AOF .* its manifest is missing/, ["a"]);
  writeFileSync(manifest, "file a.1.base.aof seq 1 type b\nfile a.1.incr.aof seq 1 type i\n");
  await fails(base, /a\.1\.incr\.aof: no such file/, []);
  writeFileSync(incr, commands("SET b 1", "CF.ADD seen 1", "MULTI", "SET c 1"));
  const unsupported = /^CF.ADD in the AOF failed \(kvorum does not support it\), 1 key: "seen"\n/;
  await fails(manifest, new RegExp(`${unsupported.source}.*incomplete command or transaction`), ["a", "b"]);
  appendFileSync(incr, "garbage\r\n");
  await fails(manifest, /the AOF is corrupt at byte \d+/, []);
  rmSync(incr);
  appendFileSync(base, "*2\r\n$3\r\nDEL");
  await fails(manifest, /is not the last file of the AOF/, []);
  writeFileSync(base, "VALKEY081\xff", "latin1");
  await fails(manifest, /version 81 of the format is newer than 80/, []);
});
