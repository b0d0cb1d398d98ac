import { type Command, Option } from "commander";
import { refuseOtherFormat } from "../../backups/format.ts";
import { locateBackups } from "../../backups/locate.ts";
import { chooseBackups } from "../../backups/newest.ts";
import { restoreMerged } from "../../backups/restore-merged.ts";
import { keysText } from "../../backups/verify.ts";
import { UsageError } from "../../base/errors.ts";
import { nodeIdExpected, nodeIdPattern } from "../../base/node-id.ts";
import { restoreBackup } from "../../log/check/restore.ts";
import { type RestoredShard, restoreShards } from "../../log/check/restore-shards.ts";
import { systemClock } from "../../platform/clock.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { expandPath } from "../../platform/disk/files.ts";
import { systemRandom } from "../../platform/random.ts";
import { ownCommand } from "../print/banner.ts";
import { printNotes, write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";
import { shellQuote } from "../print/shell-quote.ts";

export function addRestoreCommand(program: Command): void {
  program
    .command("restore <backup>")
    .description("Restore a backup, or the newest one in a directory, as the first node of a new cluster")
    .addOption(
      new Option("--data <DIR>", "the data directory, which must be empty or not exist")
        .env("KVORUM_DATA")
        .argParser((path) => expandPath(path))
        .makeOptionMandatory(),
    )
    .addOption(new Option("--id <ID>", "name of the node").env("KVORUM_ID").default("n1", "n1"))
    .option("--shards <COUNT>", "1 merges all shards of the backup into an unsplit cluster")
    .option("--json", "print what was restored as JSON")
    .addHelpText("after", examples)
    .action(restore);
}

const examples = `
For a sharded cluster, specify the name that was given to kvorum backup, or a directory with the backups of all shards.

Examples:
  kvorum restore monday.kvorum --data ./kvorum-data/n1
  kvorum restore /backups --data ./kvorum-data/n1
  kvorum restore /backups --data ./kvorum-data/n1 --shards 1
  kvorum restore s3://backups/kvorum --data ./kvorum-data/n1`;

interface RestoreCommandOptions {
  readonly data: string;
  readonly id: string;
  readonly shards?: string;
  readonly json?: true;
}

async function restore(
  path: string,
  { data, id, shards: count, json }: RestoreCommandOptions,
): Promise<void> {
  if (!nodeIdPattern.test(id))
    throw new UsageError(`--id: expected ${nodeIdExpected}, got ${JSON.stringify(id)}`);
  const location = await locateBackups(path);
  const files = await chooseBackups(location, printNotes);
  const file = files[0]!;
  await refuseOtherFormat(location.source, file);
  if (count !== undefined && count !== "1" && count !== String(files.length))
    throw new UsageError(
      `--shards: expected 1, or the backup's number of shards (${files.length}); for another number, use kvorum shard split or merge afterwards`,
    );
  const bar = await progressBar("restoring");
  const options = {
    disk: systemDisk,
    clock: systemClock,
    random: systemRandom,
    source: location.source,
    directory: data,
    nodeId: id,
    onProgress: (part: number) => bar.update(part, 1),
  };
  const start = `start it: ${ownCommand()} start --data ${shellQuote(data)}${id === "n1" ? "" : ` --id ${id}`}`;
  if (files.length > 1 && count !== "1") {
    const shards = await restoreShards({ ...options, files }).finally(bar.stop);
    const keys = keysText(shards.map(({ meta }) => meta));
    const text = `restored ${keys} of ${shards.length} shards into ${data}, as a new cluster\n${start} --shards ${shards.length}`;
    await write(process.stdout, `${json ? JSON.stringify({ shards: shards.map(jsonOf) }) : text}\n`);
    return;
  }
  const conflicts: string[] = [];
  const restored =
    files.length > 1
      ? restoreMerged({ ...options, files, onConflict: (text) => conflicts.push(text) })
      : restoreBackup({ ...options, file });
  const meta = await restored.finally(bar.stop);
  await printNotes(conflicts);
  const text = `restored ${keysText([meta])} into ${data}, as a new cluster; revisions continue after ${meta.revision}\n${start}`;
  await write(
    process.stdout,
    `${json ? JSON.stringify(jsonOf({ file, directory: data, nodeId: id, meta })) : text}\n`,
  );
}

function jsonOf({ meta, ...member }: RestoredShard): object {
  return { ...member, ...meta };
}
