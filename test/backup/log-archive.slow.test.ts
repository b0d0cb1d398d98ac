import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseArchiveName } from "../../src/log/archive/archive-name.ts";
import { Cluster } from "../support/cluster.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { ShardedProcesses } from "../support/sharded-processes.ts";
import { TemporaryFolder } from "../support/temporary-folder.ts";
import { until } from "../support/until.ts";

test("a split causes backups of both shards, and status reports the range and an unavailable archive", async () => {
  using folder = new TemporaryFolder();
  const args = ["--backup-dir", folder.path, "--backup-log-interval", "1"];
  await using cluster = await ShardedProcesses.start({ machines: 1, args });
  const log = join(folder.path, "log");
  const backupsOf = (id: string): number =>
    readdirSync(folder.path).filter((name) => name.startsWith(`${id}-`) && name.endsWith(".kvorum")).length;
  const status = async (): Promise<string> => (await cluster.run("status")).stdout;
  await cluster.until(() => readdirSync(folder.path).includes("log"));
  await cluster.split("0");
  await cluster.until(() => backupsOf("n1") === 2 && backupsOf("n1.1") === 1);
  await cluster.until(() => readdirSync(log).some((name) => parseArchiveName(name)?.nodeId === "n1.1"));
  assert.match(await status(), /\nPoint-in-time recovery reaches back to 2\S+Z\.\n/);

  renameSync(log, `${log}.moved`);
  writeFileSync(log, "not a folder");
  await cluster.until(async () => /WARNING Shard 0: .*log archiving is failing/.test(await status()));
  const { host, port } = cluster.addressOf();
  await using client = await RawClient.connect(port, host);
  assert.equal(await client.call("SET", "b", "1"), "OK");
  assert.match(String(await client.call("INFO", "persistence")), /log_archive_status:err/);
  rmSync(log);
  await cluster.until(async () => !(await status()).includes("log archiving is failing"));
  // The log between the two backups of shard 0 is still missing.
  await cluster.until(async () => /WARNING Shard 0: .*recovery window in backup-dir/.test(await status()));
  assert.deepEqual([backupsOf("n1"), backupsOf("n1.1")], [2, 1]);
});

test("the archive is complete again after its volume was unmounted and mounted", async () => {
  using folder = new TemporaryFolder();
  await using cluster = new Cluster([]);
  const backups = join(folder.path, "backups");
  const log = join(backups, "log");
  const reports = (gaps: number): Promise<void> =>
    until(async () => {
      const info = String(await cluster.call("n1", "INFO", "persistence"));
      return info.includes(`log_archive_gaps:${gaps}`) && info.includes("log_archive_status:ok");
    });
  const has = (text: string): boolean =>
    readdirSync(log).some((name) => {
      const file = parseArchiveName(name);
      return file && file.lastIndex > file.previousIndex && readFileSync(join(log, name)).includes(text);
    });
  cluster.start("n1", "--backup-dir", backups, "--backup-log-interval", "1");
  await cluster.serving("n1");
  await until(() => existsSync(log));
  renameSync(backups, `${backups}.volume`);
  await cluster.call("n1", "SET", "key", "unmounted");
  await reports(1);
  assert.ok(readdirSync(backups).some((name) => name.endsWith(".kvorum")));
  renameSync(backups, `${backups}.hidden`);
  renameSync(`${backups}.volume`, backups);
  await reports(2);
  assert.ok(has("unmounted"));
});
