/** Creates the recordings that are missing, with releases built from the Git history. */
import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { formatAddress } from "../../../src/base/address.ts";
import { runKvorum } from "../../support/command-line.ts";
import { oldRelease } from "../../support/old-release.ts";
import { ShardedProcesses } from "../../support/sharded-processes.ts";
import { outputOf } from "../../support/sharded-tools.ts";
import { password, readsOf, repliesAt, writesOf } from "./data.ts";
import { fileOf, type Recording, type Replies, recordings, since } from "./recordings.ts";

/** Longer than the interval at which the log is archived. */
const archiveMs = 4_000;

async function record(recording: Recording): Promise<void> {
  const { release, shards, hold } = recording;
  const program = oldRelease(release);
  await using cluster = new ShardedProcesses({ args: hold ? ["--engine-version-max", String(hold)] : [] });
  const folder = cluster.directoryOf(".");
  const hasArchive = release.engineVersion >= since.archives;
  const archive = { KVORUM_BACKUP_DIR: join(folder, "archive"), KVORUM_BACKUP_LOG_INTERVAL: "1" };
  for (const id of cluster.founders)
    cluster.startMachine(id, Math.min(shards, 1), { program, environment: hasArchive ? archive : {} });

  const address = cluster.addressOf();
  const run = async (...args: string[]): Promise<string> =>
    outputOf(await runKvorum([...args, "-c", formatAddress(address)], { program }));
  const version = hold ?? release.engineVersion;
  const reads = readsOf(version);
  const writeRound = async (round: number): Promise<string[]> => {
    await repliesAt(address, writesOf(version, round));
    return repliesAt(address, reads);
  };

  const atBackup = await writeRound(1);
  if (shards > 0) {
    await cluster.untilServing(1);
    await run("shard", "split");
  }
  await run("backup", join(folder, "backup"));
  await sleep(archiveMs);
  const atRestorePoint = await writeRound(2);
  await sleep(archiveMs / 2);
  const restorePoint = new Date().toISOString();
  await sleep(archiveMs / 2);
  await writeRound(3);
  await sleep(archiveMs);
  if (version >= since.shards)
    await repliesAt(address, ["MULTI", "INCR n", `AUTH default ${password}`, "EXEC"]);
  const atKill = await writeRound(4);
  await Promise.all(cluster.founders.map((id) => cluster.killMachine(id)));

  const replies: Replies = { reads, atBackup, atRestorePoint, atKill, restorePoint };
  writeFileSync(join(folder, "replies.json"), JSON.stringify(replies, undefined, 1));
  const unused = ["--exclude", "spare", "--exclude", "ballast"];
  const owner = ["--owner", "0", "--group", "0", "--numeric-owner"];
  execFileSync("tar", ["-cJSf", fileOf(recording), "-C", folder, ...unused, ...owner, "."]);
}

for (const recording of recordings) if (!existsSync(fileOf(recording))) await record(recording);
