import assert from "node:assert/strict";
import { existsSync, linkSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { formatAddress } from "../../src/base/address.ts";
import { backupName } from "../../src/log/snapshots/backup-name.ts";
import { runKvorum, startKvorum } from "../support/command-line.ts";
import { reservePort } from "../support/ports.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";
import { emptyBackup } from "./empty-backup.ts";

async function expectOutput(expected: RegExp, ...args: readonly string[]): Promise<void> {
  const { stdout, stderr } = await runKvorum(args);
  assert.match(stdout + stderr, expected);
}

test("remove-backups needs the full ID, a confirmation, and --force for a cluster that may be in use", async () => {
  using folder = new TemporaryFolder();
  const [former, current] = ["a".repeat(32), "b".repeat(32)];
  for (const [ms, clusterId] of [former, current].entries())
    writeFileSync(
      join(folder.path, backupName("n1", ms, { clusterId, group: 0 })),
      await emptyBackup({ clusterId }),
    );
  const names = readdirSync(folder.path).sort();
  for (const [args, output, deleted] of [
    [["aaaa", "--yes", "--force"], /expected the full ID/, 0],
    [[former, "--force"], /confirmation needs a terminal/, 0],
    [[current, "--yes"], /nothing was deleted: the cluster may be in use/, 0],
    [[former, "--yes"], /deleted 1 files/, 1],
    [[current, "--yes", "--force"], /deleted 1 files/, 2],
  ] as const) {
    await expectOutput(output, "remove-backups", folder.path, "--cluster-id", ...args);
    assert.deepEqual(readdirSync(folder.path).sort(), names.slice(deleted));
  }
});

test("a backup of shards replaces only its own set, with --force, and their restore replaces nothing", async () => {
  using folder = new TemporaryFolder();
  await using cluster = await ShardedCluster.start(1);
  await cluster.split();
  const pathOf = (name: string): string => join(folder.path, `${name}.kvorum`);
  const list = (): string[] =>
    readdirSync(folder.path)
      .map((name) => name.replace(".kvorum", ""))
      .sort();
  const backup = ["backup", pathOf("a"), "-c", formatAddress(cluster.addressOf("n1"))];
  const old = ["a.shard-1", "a.shard-7", "ab.shard-7"];
  for (const name of old) writeFileSync(pathOf(name), "old");
  await expectOutput(/a.shard-1.kvorum exists/, ...backup);
  assert.deepEqual([list(), readFileSync(pathOf("a.shard-1"), "utf8")], [old, "old"]);

  writeFileSync(pathOf("a"), "old");
  await expectOutput(/in 2 shards/, ...backup, "--force");
  for (const args of [[], ["--shards", "1"]])
    await expectOutput(/is not empty/, "restore", pathOf("a"), "--data", folder.path, ...args);
  assert.deepEqual(list(), ["a.shard-0", "a.shard-1", "ab.shard-7"]);
});

test("--ready-file is deleted at the start, and again at the shutdown", async () => {
  using folder = new TemporaryFolder();
  const path = join(folder.path, "ready");
  writeFileSync(path, "stale");
  // A second link keeps the old file observable, even if the path is created again at once.
  linkSync(path, `${path}.old`);
  const listen = `127.0.0.1:${await reservePort(2)}`;
  await using running = startKvorum([
    "start",
    "--memory",
    "--shards",
    "2",
    "--listen",
    listen,
    "--ready-file",
    path,
  ]);
  await until(() => statSync(`${path}.old`).nlink === 1 && existsSync(path));
  assert.equal(await running.stop(), 0);
  assert.equal(existsSync(path), false);
});
