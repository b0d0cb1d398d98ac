import assert from "node:assert/strict";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { BackupRun } from "../../src/backups/backup-run.ts";
import { locateBackups } from "../../src/backups/locate.ts";
import { findRemovable, removeCluster } from "../../src/backups/remove-cluster.ts";
import { backupName } from "../../src/log/snapshots/backup-name.ts";
import { systemDisk } from "../../src/platform/disk/disk-system.ts";
import { ShardedCluster } from "../support/shards.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";

/** Returns a function that lists a directory as of its last sync, which is what a power cut may leave. */
function watchSyncs(t: TestContext, directory: string): () => string[] {
  const { syncDirectory } = systemDisk;
  let names = readdirSync(directory);
  t.mock.method(systemDisk, "syncDirectory", (path: string) => {
    if (path === directory) names = readdirSync(path);
    return syncDirectory(path);
  });
  return () => names;
}

test("a power cut does not bring back the files of a replaced set of backups", async (t) => {
  using folder = new TemporaryFolder();
  writeFileSync(join(folder.path, "a.shard-7.kvorum"), "");
  await using cluster = await ShardedCluster.start(1);
  await cluster.split();
  const durableNames = watchSyncs(t, folder.path);
  await new BackupRun({
    file: join(folder.path, "a.kvorum"),
    target: { addresses: [cluster.addressOf("n1")], username: undefined, password: undefined, db: 0 },
    isForced: true,
    allowsStale: false,
    progress: { async begin() {}, update() {}, stop() {} },
  }).save();
  assert.deepEqual(durableNames(), ["a.shard-0.kvorum", "a.shard-1.kvorum"]);
});

test("a power cut does not bring back the deleted backups of a cluster", async (t) => {
  using folder = new TemporaryFolder();
  writeFileSync(join(folder.path, backupName("n1", 1, { clusterId: "a".repeat(32), group: 0 })), "");
  const durableNames = watchSyncs(t, folder.path);
  const location = await locateBackups(folder.path);
  await removeCluster(location, (await findRemovable(location))[0]!, () => {});
  assert.deepEqual(durableNames(), []);
});
