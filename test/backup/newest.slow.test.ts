import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { before, test } from "node:test";
import { gzipSync } from "node:zlib";
import { type Ending, runKvorum } from "../support/command-line.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { SpawnedNode } from "../support/server/spawned-node.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** `kvorum restore` and `kvorum check` on backup files and on directories of them. */

/** Backups in the order in which they were taken: two of one cluster with 5 and 6 keys, then one of another with 1. */
const backups: Buffer[] = [];

before(async () => {
  using folder = new TemporaryFolder();
  for (const sizes of [[5, 6], [1]]) {
    await using node = await SpawnedNode.startIn(join(folder.path, `n${backups.length}`));
    using client = await RawClient.connect(node.port);
    for (const size of sizes) {
      for (let i = 0; i < size; i++) await client.call("SET", `key${i}`, "v".repeat(100));
      const file = join(folder.path, `${backups.length}.kvorum`);
      await runKvorum(["backup", file, "-c", `${node.port}`]);
      backups.push(readFileSync(file));
    }
  }
});

/** Writes the files into a new directory and restores it. A failed restore must not create the data directory. */
async function restore(
  files: Readonly<Record<string, Buffer | string>>,
  ...args: readonly string[]
): Promise<Ending> {
  using folder = new TemporaryFolder();
  const [directory, data] = [join(folder.path, "backups"), join(folder.path, "data")];
  mkdirSync(join(directory, "subdirectory"), { recursive: true });
  for (const [name, content] of Object.entries(files)) writeFileSync(join(directory, name), content);
  const ending = await runKvorum(["restore", directory, "--data", data, ...args]);
  assert.equal(existsSync(data), ending.code === 0);
  return ending;
}

function damaged(backup: Buffer): Buffer {
  const copy = Buffer.from(backup);
  copy[copy.length - 200]! ^= 4;
  return copy;
}

test("restore picks the newest backup, regardless of names, modification times and other files", async () => {
  const others = { "z.kvorum.partial": backups[2]!, "._z.kvorum": "x", "notes.txt": "x" };
  const old = { "n1-2020-01-01T00-00-00.000Z.kvorum": "", "z.kvorum": backups[0]! };
  const { stdout, stderr } = await restore({ "a.bak": backups[1]!, ...old, ...others });
  assert.match(stdout, /^restored 6 keys/);
  assert.match(stderr, /^kvorum: using a\.bak, taken \S+: the newest backup of 2 in \S+\n$/);
});

test("restore lists different clusters, and requires a choice", async () => {
  const files = { "a.kvorum": backups[2]!, "b.kvorum": backups[1]!, "c.kvorum": backups[0]! };
  const { code, stderr } = await restore(files);
  const listed = [...stderr.matchAll(/^ {2}- (\w{32}): (\d) keys .* from 20\S+ to 20\S+$/gm)];
  assert.deepEqual([code, listed.map((match) => match[2])], [1, ["6", "1"]], stderr);
  const [former, current] = listed.map((match) => match[1]!);
  const unreadable = (year: number, id?: string) => ({
    [`n1-${year}-01-01T00-00-00.000Z-${id}-0.kvorum`]: "",
  });
  const chosen = await restore(
    { ...files, ...unreadable(2999, current) },
    "--cluster-id",
    former!.slice(0, 8),
  );
  assert.match(chosen.stdout, /^restored 6 keys/);
  assert.match(
    (await restore({ "a.kvorum": backups[2]!, ...unreadable(2020, former) })).stderr,
    /2 clusters/,
  );
  assert.equal((await restore({ "a.kvorum": backups[2]! }, "--cluster-id", former!)).code, 2);
});

test("restore never falls back to an older backup", async () => {
  const cases = [
    [{ "a.kvorum": backups[0]!, "b.kvorum": damaged(backups[1]!) }, /b\.kvorum is damaged at byte/],
    [
      { "a.kvorum": backups[0]!, "b.kvorum": "" },
      /b\.kvorum may be the newest backup.* specify \S+a\.kvorum/,
    ],
    [{ "notes.txt": "x" }, /there is no backup in/],
  ] as const;
  for (const [files, message] of cases) {
    const { code, stderr } = await restore(files);
    assert.equal(code, 1);
    assert.match(stderr, message);
  }
});

test("check verifies a backup, and names what is wrong with any other file", async () => {
  using folder = new TemporaryFolder();
  const file = join(folder.path, "monday.kvorum");
  const check = (content: Buffer | string, ...args: readonly string[]): Promise<Ending> => {
    writeFileSync(file, content);
    return runKvorum(["check", ...args]);
  };
  const backup = backups[0]!;
  for (const path of [file, folder.path]) {
    const { code, stdout } = await check(backup, path);
    assert.equal(code, 0);
    assert.match(stdout, /monday\.kvorum: valid; a backup with 5 keys, .* taken 20/);
  }
  assert.equal(JSON.parse((await check(backup, file, "--json")).stdout).state, "whole");
  assert.equal(JSON.parse((await check(damaged(backup), file, "--json")).stdout).state, "corrupt");
  assert.equal((await check(backup, file, "--repair")).code, 2);
  const cases = [
    [damaged(backup), /its checksum is wrong/],
    [backup.subarray(0, -1), /it is truncated/],
    [gzipSync(backup), /compressed with gzip/],
    ["REDIS0011", /is an RDB file/],
  ] as const;
  for (const [content, message] of cases) {
    const { code, stdout, stderr } = await check(content, file);
    assert.deepEqual([code, stdout], [1, ""]);
    assert.match(stderr, message);
  }
});

test("check verifies the current cluster although a former one is damaged", async () => {
  using folder = new TemporaryFolder();
  writeFileSync(join(folder.path, "former.kvorum"), damaged(backups[1]!));
  writeFileSync(join(folder.path, "current.kvorum"), backups[2]!);
  const { code, stdout, stderr } = await runKvorum(["check", folder.path]);
  assert.equal(code, 1);
  assert.match(stdout, /current\.kvorum: valid/);
  assert.match(stderr, /cluster \w{32}: .*former\.kvorum is damaged/);
});
