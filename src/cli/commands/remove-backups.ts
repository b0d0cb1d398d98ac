import { createInterface } from "node:readline/promises";
import type { Command } from "commander";
import { describeCluster, listClusters } from "../../backups/clusters.ts";
import { locateBackups } from "../../backups/locate.ts";
import { findRemovable, removeCluster, signOfUse } from "../../backups/remove-cluster.ts";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { BackupProgress } from "../print/backup-progress.ts";
import { printNotes, write } from "../print/output.ts";

export function addRemoveBackupsCommand(program: Command): void {
  program
    .command("remove-backups <directory>")
    .option("--cluster-id <ID>", "the full ID of the cluster; without it, the error lists the clusters")
    .option("--force", "also delete a cluster that has recent files, or the newest ones")
    .option("--yes", "do not ask for confirmation")
    .addHelpText(
      "after",
      "\nExample:\n  kvorum remove-backups s3://backups/kvorum --cluster-id 9c41d7e0b2a85f36c1e4707d5ab3f928",
    )
    .action(removeBackups);
}

interface RemoveOptions {
  readonly clusterId?: string;
  readonly force?: true;
  readonly yes?: true;
}

async function removeBackups(path: string, { clusterId, force, yes }: RemoveOptions): Promise<void> {
  const location = await locateBackups(path);
  const progress = new BackupProgress();
  const all = await progress.during("searching", () => findRemovable(progress.watch(location)));
  if (all.length === 0) throw new KvorumError("ERR", `${path} is not a directory with backups`);
  const cluster = all.find((one) => one.clusterId === clusterId?.toLowerCase());
  if (cluster === undefined)
    throw new UsageError(`--cluster-id: expected the full ID of one of these clusters${listClusters(all)}`);
  await printNotes(
    all.map((one) => `${one === cluster ? "to delete" : "to keep"}: cluster ${describeCluster(one)}`),
  );
  const sign = signOfUse(cluster, all, systemClock.wallMs());
  if (sign !== "" && !force)
    throw new KvorumError(
      "ERR",
      `nothing was deleted: the cluster may be in use, because ${sign}. kvorum status shows the ID of a running cluster. If this one is stopped and its data is not needed, add --force`,
    );
  if (sign !== "") await printNotes([`warning: the cluster may be in use, because ${sign}`]);
  if (!yes) await confirm();
  let count = 0;
  await progress.during("deleting", () =>
    removeCluster(location, cluster, () => {
      count++;
      progress.count("deleted");
    }),
  );
  const manual = cluster.backups.filter(({ file }) => !cluster.scheduled.includes(file));
  await printNotes(manual.map(({ file }) => `kept ${file}, which is not a scheduled backup`));
  await write(process.stdout, `deleted ${count} files of cluster ${cluster.clusterId}\n`);
}

async function confirm(): Promise<void> {
  if (!process.stdin.isTTY)
    throw new UsageError("nothing was deleted: confirmation needs a terminal; pass --yes to skip it");
  const readline = createInterface({ input: process.stdin, output: process.stderr });
  const answer = await readline.question("Type delete to continue: ").catch(() => "");
  readline.close();
  if (answer.trim() !== "delete") throw new KvorumError("ERR", "nothing was deleted");
}
