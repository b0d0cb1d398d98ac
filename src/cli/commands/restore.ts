import { type Command, Option } from "commander";
import { refuseOtherFormat } from "../../backups/format.ts";
import { locateBackups } from "../../backups/locate.ts";
import { chooseBackups, inspectBackups } from "../../backups/newest.ts";
import { isDataDirectory } from "../../backups/replay/source.ts";
import { restoreMerged } from "../../backups/restore-merged.ts";
import { withSeries } from "../../backups/series.ts";
import { withDownloads, withStagedBackups } from "../../backups/staging.ts";
import { keysText } from "../../backups/verify.ts";
import { UsageError } from "../../base/errors.ts";
import { nodeIdExpected, nodeIdPattern } from "../../base/node-id.ts";
import { restoreBackup } from "../../log/check/restore.ts";
import {
  type RestoredShard,
  type RestoreShardsOptions,
  restoreShards,
} from "../../log/check/restore-shards.ts";
import { systemClock } from "../../platform/clock.ts";
import { expandPath } from "../../platform/disk/files.ts";
import { diskForOwnerOf } from "../../platform/disk/owner-disk.ts";
import { systemRandom } from "../../platform/random.ts";
import { isS3 } from "../../platform/s3/location.ts";
import { repeated } from "../log-options.ts";
import { BackupProgress } from "../print/backup-progress.ts";
import { ownCommand } from "../print/banner.ts";
import { printNotes, write } from "../print/output.ts";
import { shellQuote } from "../print/shell-quote.ts";
import { timeFormats } from "../time-option.ts";
import { type PointOptions, recoveryPointOf, replaySource } from "./restore-point.ts";

export function addRestoreCommand(program: Command): void {
  program
    .command("restore <source>")
    .addOption(
      new Option("--data <DIR>", "the data directory, which must be empty or not exist")
        .env("KVORUM_DATA")
        .default(process.env.KVORUM_DEFAULT_DATA || undefined)
        .argParser((path) => expandPath(path))
        .makeOptionMandatory(),
    )
    .addOption(new Option("--id <ID>", "name of the node").env("KVORUM_ID").default("n1", "n1"))
    .option("--until <TIME>", `replay the log to its end ("latest"), or up to a time such as ${timeFormats}`)
    .option(
      "--before <INDEX>",
      "replay the log, and stop before this entry; with shards, SHARD:INDEX,…",
      repeated,
    )
    .option("--cluster-id <ID>", "the cluster to restore, if the source has several")
    .option("--shards <COUNT>", "1 merges all shards of the backup into an unsplit cluster")
    .option("--json", "print what was restored as JSON")
    .addHelpText("after", examples)
    .action(restore);
}

const examples = `
The source is a backup, or a directory or S3 folder, whose newest backup is used. With --until or --before, it is the data directory of a stopped member, a backup directory with an archived log, or a backup in it, which selects its series.
For a sharded cluster, specify the name that was given to kvorum backup, or a directory with the backups of all shards.

Examples:
  kvorum restore monday.kvorum --data ./kvorum-data/n1
  kvorum restore /backups --data ./kvorum-data/n1
  kvorum restore /backups --data ./kvorum-data/n1 --until latest
  kvorum restore /backups --data ./kvorum-data/n1 --shards 1
  kvorum restore s3://backups/kvorum --data ./kvorum-data/n1
  kvorum restore ./kvorum-data/n1 --data ./recovered --until 2030-01-02T03:04:05Z
  kvorum restore /backups --data ./recovered --before 4711`;

interface RestoreCommandOptions extends PointOptions {
  readonly id: string;
  readonly shards?: string;
  readonly json?: true;
}

async function restore(path: string, command: RestoreCommandOptions): Promise<void> {
  const { data, id } = command;
  if (!nodeIdPattern.test(id))
    throw new UsageError(`--id: expected ${nodeIdExpected}, got ${JSON.stringify(id)}`);
  const point = await recoveryPointOf(command);
  const location = await locateBackups(path);
  const { source, files: listed } = location;
  const progress = new BackupProgress();
  const options = {
    disk: await diskForOwnerOf(data),
    clock: systemClock,
    random: systemRandom,
    directory: data,
    nodeId: id,
    onProgress: progress.update,
  };
  async function run(task: () => Promise<Restored>): Promise<void> {
    const { output, conflicts = [] } = await progress.during("restoring", task);
    await printNotes(conflicts);
    await write(process.stdout, `${output}\n`);
  }
  if (listed === undefined) await refuseOtherFormat(source, path);
  if (point !== undefined) {
    const { states, revisionMin } = await replaySource(await withSeries(location), point, command);
    checkShardCount(command, states.length);
    return run(() =>
      withStagedBackups(options, states, (files) =>
        restoreFiles({ ...options, files, revisionMin }, command, path),
      ),
    );
  }
  if (isDataDirectory(location) && (await inspectBackups(source, listed!)).length === 0)
    throw new UsageError(`${path} is a data directory: specify --until TIME or --before INDEX`);
  const files = await chooseBackups(location, printNotes, command.clusterId);
  checkShardCount(command, files.length);
  if (location.archive !== undefined)
    await printNotes(["the archived log may have later writes: to replay all of it, specify --until latest"]);
  if (!isS3(path)) return run(() => restoreFiles({ ...options, files }, command));
  const half = (index: number) => ({
    ...options,
    onProgress: (part: number) => progress.update((index + part) / 2),
  });
  return run(() =>
    withDownloads(half(0), source, files, (copies) =>
      restoreFiles({ ...half(1), source: copies, files }, command),
    ),
  );
}

function checkShardCount({ shards }: RestoreCommandOptions, count: number): void {
  if (shards !== undefined && shards !== "1" && shards !== String(count))
    throw new UsageError(
      `--shards: expected 1, or the backup's number of shards (${count}); for another number, use kvorum shard split or merge afterwards`,
    );
}

interface Restored {
  readonly output: string;
  readonly conflicts?: readonly string[];
}

/** Restores one backup of each shard and describes the result. For temporary files, `origin` is reported instead. */
async function restoreFiles(
  options: RestoreShardsOptions,
  { data, id, shards: count, json }: RestoreCommandOptions,
  origin?: string,
): Promise<Restored> {
  const { files } = options;
  const file = files[0]!;
  const jsonOf = ({ meta, ...member }: RestoredShard): object => ({
    ...member,
    file: origin ?? member.file,
    ...meta,
  });
  const start = `start it: ${ownCommand()} start --data ${shellQuote(data)}${id === "n1" ? "" : ` --id ${id}`}`;
  if (files.length > 1 && count !== "1") {
    const shards = await restoreShards(options);
    const keys = keysText(shards.map(({ meta }) => meta));
    const text = `restored ${keys} of ${shards.length} shards into ${data}, as a new cluster\n${start} --shards ${shards.length}`;
    return { output: json ? JSON.stringify({ shards: shards.map(jsonOf) }) : text };
  }
  const conflicts: string[] = [];
  const restored =
    files.length > 1
      ? restoreMerged({ ...options, onConflict: (text) => conflicts.push(text) })
      : restoreBackup({ ...options, file });
  const meta = await restored;
  const text = `restored ${keysText([meta])} into ${data}, as a new cluster; revisions continue after ${meta.revision}\n${start}`;
  const output = json ? JSON.stringify(jsonOf({ file, directory: data, nodeId: id, meta })) : text;
  return { output, conflicts };
}
