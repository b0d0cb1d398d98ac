import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArchiveName } from "../../src/log/archive/archive-name.ts";
import { Cluster } from "../support/cluster.ts";
import { type RunOptions, runKvorum } from "../support/command-line.ts";
import { oldRelease, requirePreviousRelease } from "../support/old-release.ts";
import { S3Server, s3Server } from "../support/s3-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { repeatWhile } from "../support/until.ts";

async function output(args: readonly string[], options: RunOptions = {}, expectedCode = 0): Promise<string> {
  const { code, stdout, stderr } = await runKvorum(args, options);
  assert.equal(code, expectedCode, stdout + stderr);
  return stdout + stderr;
}

/** Returns the positions that dump-log prints, as the value for --before. */
async function find(source: string, filter: readonly string[], options: RunOptions = {}): Promise<string> {
  return (await output(["dump-log", source, ...filter], options)).match(/^[\d:]+/gm)!.join();
}

/** Returns a time that is clearly between the previous write and the next. */
async function moment(): Promise<string> {
  await sleep(300);
  const time = new Date().toISOString();
  await sleep(300);
  return time;
}

function fingerprint(directory: string): string[] {
  return readdirSync(directory, { recursive: true, encoding: "utf8" }).map((name) => {
    const path = join(directory, name);
    const stat = statSync(path);
    return `${name} ${stat.mtimeMs} ${stat.isFile() && createHash("sha1").update(readFileSync(path)).digest("hex")}`;
  });
}

test("a member's directory restores the state before a delete, also after later snapshots", async () => {
  await using cluster = await Cluster.start("n1");
  const source = cluster.directoryOf("n1");
  const restore = (id: string, ...args: string[]) => [
    "restore",
    source,
    "--data",
    cluster.directoryOf(id),
    "--id",
    id,
    ...args,
  ];
  const startTime = await cluster.call("n1", "SET", "first", "1").then(moment);
  await cluster.call("n1", "EVAL", "redis.call('set', KEYS[1], math.random(1e9))", "1", "random");
  const random = await cluster.call("n1", "GET", "random");
  await cluster.call(
    "n1",
    "MSET",
    ...Array.from({ length: 24 }, (_, at) => [`large:${at}`, "x".repeat(900_000)]).flat(),
  );
  await cluster.call("n1", "FLUSHALL");
  for (const key of ["a", "b", "c"])
    await cluster.call("n1", "SET", key, "1").then(() => cluster.call("n1", "SAVE"));
  assert.match(await output(restore("n2", "--until", startTime), {}, 1), /is in use/);
  await cluster.stop("n1");
  const files = fingerprint(source);
  assert.match(await output(["check", source]), /recoverable from .*--before 2 to/);
  assert.match(await output(restore("n2", "--until", "2999-01-01T00:00Z"), {}, 1), /recoverable from/);
  assert.match(await output(restore("n1", "--until", startTime), {}, 2), /must be outside/);
  assert.equal(existsSync(cluster.directoryOf("n2")), false);
  const [large, flush] = (await find(source, ["--key", "large:23", "--since", startTime])).split(",");
  assert.match(await output(restore("n4", "--before", large!)), /restored 2 keys.*"MSET" "large:0"/s);
  const early = JSON.parse((await runKvorum(restore("n3", "--until", startTime, "--json"))).stdout);
  const late = JSON.parse((await runKvorum(restore("n2", "--before", flush!, "--json"))).stdout);
  assert.deepEqual([early.keys[0], late.keys[0]], [1, 26]);
  assert.ok(late.revision > early.revision, "a second restore issues higher fencing tokens");
  assert.deepEqual(fingerprint(source), files);
  cluster.start("n2", "--fsync", "always");
  assert.deepEqual(await cluster.call("n2", "GET", "random"), random);
});

test(
  "dump-log and check print what the previous release prints, with shards and a write in parts",
  requirePreviousRelease("the other tests use this release"),
  async () => {
    await using cluster = new Cluster(["n1"]);
    cluster.program = oldRelease();
    cluster.start("n1");
    await cluster.call("n1", "RPUSH", "list", ...Array.from({ length: 24 }, () => "x".repeat(900_000)));
    await cluster.kill("n1");
    const source = cluster.directoryOf("n1");
    const printedBefore = (...args: string[]): string =>
      execFileSync(process.execPath, [oldRelease(), ...args], {
        encoding: "utf8",
        maxBuffer: 2 ** 27,
      });
    const report = JSON.parse(await output(["check", source, "--json"]));
    assert.deepEqual(report, JSON.parse(printedBefore("check", source, "--json")));
    cpSync(join(source, "wal"), join(source, "shard-1/wal"), { recursive: true });
    for (const args of [[], ["--json", "--to", "2"]]) {
      const { stdout, stderr } = await runKvorum(["dump-log", source, ...args]);
      assert.equal(stdout, printedBefore("dump-log", source, ...args));
      assert.match(stderr, /only shard 0/);
    }
    assert.match(await find(source, ["--command", "rpush"]), /^0:\d+,1:\d+$/);
  },
);

test("a FLUSHALL that is dropped in only one shard, and a missing archive file, are errors", async () => {
  using folder = new TemporaryFolder();
  const archive = join(folder.path, "backups");
  const logFolder = join(archive, "log");
  const args = ["--backup-dir", archive, "--backup-log-interval", "1", "--redirect", "moved"];
  await using cluster = await ShardedProcesses.start({ machines: 1, args });
  const filesOfShard1 = () =>
    (existsSync(logFolder) ? readdirSync(logFolder) : [])
      .map((name) => ({ name, ...parseArchiveName(name)! }))
      .filter(({ nodeId, previousIndex, lastIndex }) => nodeId === "n1.1" && previousIndex < lastIndex)
      .sort((a, b) => a.lastIndex - b.lastIndex);
  const restore = (before: string, code: number): Promise<string> =>
    output(
      ["restore", archive, "--data", join(folder.path, `${code}-${before}`), "--before", before],
      {},
      code,
    );
  await cluster.split();
  await cluster.run("set", "b", "1");
  await repeatWhile(
    () => filesOfShard1().length < 3,
    async () => {
      assert.equal((await cluster.run("set", "a", "1")).code, 0);
    },
  );
  // Flush one shard after the other, as a Redis Cluster client does.
  for (const { port, host } of [cluster.addressOf("n1"), cluster.addressOf("n1.1")]) {
    using client = await RawClient.connect(port, host);
    await client.call("FLUSHALL").then(moment);
  }
  await cluster.stopMachine("n1");
  const flushes = await find(archive, ["--command", "flushall"]);
  const [first, second] = flushes.split(",");
  assert.match(await restore(second!, 1), new RegExp(`specify --before ${flushes} `));
  const complete = await restore(flushes, 0);
  assert.match(complete, /restored 2 keys.*: 1 key\n/s);
  assert.doesNotMatch(complete, /"BATCH"/);
  assert.match(await restore(`0:${Number(first!.slice(2)) + 1},${second}`, 0), /restored 1 keys/);
  const ends = [...(await output(["check", archive])).matchAll(/^shard (\d): .* to (\d+)\)$/gm)];
  assert.match(
    await restore(ends.map(([, shard, end]) => `${shard}:${end}`).join(), 0),
    /restored 0 keys of 2/,
  );
  assert.match(
    await output(["dump-log", archive, "--command", "lpush"]),
    /no match in entries .* of shard 1, from/,
  );
  assert.ok((await output(["dump-log", logFolder], {}, 1)).endsWith(`its parent, ${archive}\n`));
  const { name, lastIndex } = filesOfShard1()[1]!;
  rmSync(join(logFolder, name));
  const missing = new RegExp(`shard 1: the archive is missing (entry|entries \\d+ to) ${lastIndex},`);
  assert.match(await output(["check", archive], {}, 1), missing);
  assert.match(await restore(flushes, 1), missing);
});

for (const isS3 of [false, true])
  test(
    `shards are restored across a split and a merge, with an archive in a ${isS3 ? "bucket" : "directory"}`,
    isS3 ? s3Server : {},
    async () => {
      using folder = new TemporaryFolder();
      await using s3 = isS3 ? await S3Server.start("backups") : undefined;
      const logFolder = join((s3 ?? folder).path, "backups/log");
      const archive = isS3 ? "s3://backups" : join(folder.path, "backups");
      const options = { environment: s3?.environment ?? {} };
      const args = ["--backup-dir", archive, "--backup-log-interval", "1"];
      await using cluster = await ShardedProcesses.start({ machines: 1, args, ...options });
      const directory = cluster.directoryOf("n1");
      let count = 0;
      const restore = (source: string, target: string[], code = 0): Promise<string> =>
        output(
          ["restore", source, "--data", join(folder.path, `restored-${count++}`), ...target],
          options,
          code,
        );
      const call = async (...words: string[]): Promise<void> =>
        assert.equal((await cluster.run(...words)).code, 0);
      const archiving = (id: string): Promise<void> =>
        cluster.until(
          () => existsSync(logFolder) && readdirSync(logFolder).some((name) => name.startsWith(`${id}-`)),
        );

      await archiving("n1");
      // After the split, "a" and "d" are in shard 1, and "b" is in shard 0.
      for (const key of ["a", "b"]) await call("set", key, "1");
      const unsplit = await moment();
      await cluster.split();
      await archiving("n1.1");
      await call("set", "d", "1");
      const split = await moment();
      await call("call", "flushall");
      await call("set", "a", "2");
      await call("del", "a");
      await cluster.stopMachine("n1");
      for (const source of isS3 ? [archive] : [directory, archive]) {
        assert.match(await restore(source, ["--until", unsplit]), /restored 2 keys into/);
        assert.match(await restore(source, ["--until", split, "--shards", "1"]), /restored 3 keys into/);
        assert.match(await restore(source, ["--until", "latest"]), /restored 0 keys of 2 shards/);
        const flushes = await find(source, ["--command", "flushall"], options);
        assert.match(
          await restore(source, ["--before", flushes]),
          /restored 3 keys of 2 shards.*no common instant/s,
        );
        const deletion = await find(source, ["--command", "del"], options);
        assert.match(await restore(source, ["--before", deletion]), /restored 1 keys of 2 shards/);
        assert.match(await restore(source, ["--before", "9"], 2), /SHARD:INDEX/);
        assert.match(await output(["check", source], options), /shard 0: recoverable.*shard 1: recoverable/s);
      }

      cluster.startMachine("n1");
      await cluster.untilServing(2);
      await call("set", "d", "2");
      await call("shard", "merge");
      const merged = await moment();
      await call("call", "flushall");
      for (const key of ["a", "b"]) await call("set", key, "3");
      await cluster.stopMachine("n1");
      for (const source of [directory, archive]) {
        assert.match(await restore(source, ["--until", merged]), /restored 1 keys into/);
        assert.match(await restore(source, ["--until", "latest"]), /restored 2 keys into/);
      }
      assert.match(await restore(directory, ["--until", split], 1), /slots 8192-16383/);
      assert.match(await restore(archive, ["--until", split]), /restored 3 keys of 2 shards/);
      for (const name of readdirSync(logFolder))
        if (name.startsWith("n1.1-")) truncateSync(join(logFolder, name), 50);
      assert.match(
        await restore(archive, ["--until", split], 1),
        /slots 8192-16383.*is damaged.*recoverable from/,
      );
      assert.match(await restore(archive, ["--until", "latest"]), /restored 2 keys into/);
      assert.match(await output(["check", archive], options, 1), /is damaged/);
    },
  );

test("a document is restored from a backup, and from the log before a change", async () => {
  await using cluster = await Cluster.start("n1");
  using folder = new TemporaryFolder();
  const [source, backup] = [cluster.directoryOf("n1"), join(folder.path, "backup.kvorum")];
  await cluster.call("n1", "JSON.SET", "flags", "$", '{"b":2.0,"a":[1]}');
  await output(["backup", backup, "-c", cluster.clientsOf("n1")]);
  await cluster.call("n1", "SAVE");
  await cluster.call("n1", "JSON.ARRAPPEND", "flags", "$.a", "9223372036854775807");
  await cluster.call("n1", "JSON.MSET", "other", "$", "1", "flags", "$.a", "null");
  await cluster.stop("n1");
  const before = await find(source, ["--key", "flags", "--command", "json.mset"]);
  for (const [id, from, expected] of [
    ["n2", [backup], '{"b":2.0,"a":[1]}'],
    ["n3", [source, "--before", before], '{"b":2.0,"a":[1,9223372036854775807]}'],
  ] as const) {
    await output(["restore", ...from, "--data", cluster.directoryOf(id), "--id", id]);
    cluster.start(id, "--fsync", "always");
    assert.equal(await cluster.call(id, "JSON.GET", "flags"), expected);
  }
});
