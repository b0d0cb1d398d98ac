import { type Command, Option } from "commander";
import { nodeIdExpected, nodeIdPattern } from "../../base/node-id.ts";
import { restoreBackup } from "../../log/check/restore.ts";
import { systemClock } from "../../platform/clock.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { expandPath } from "../../platform/disk/files.ts";
import { systemRandom } from "../../platform/random.ts";
import { S3Bucket } from "../../platform/s3/bucket.ts";
import { isS3, parseS3Location, s3AccessOf, s3KeysMissing } from "../../platform/s3/location.ts";
import { UsageError } from "../failure.ts";
import { ownCommand } from "../print/banner.ts";
import { write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";

export function addRestoreCommand(program: Command): void {
  program
    .command("restore <file>")
    .description("Restore a backup (a file or s3://BUCKET/KEY) as the first node of a new cluster")
    .addOption(
      new Option("--data <DIR>", "the data directory, which must be empty or not exist")
        .env("KVORUM_DATA")
        .argParser((path) => expandPath(path))
        .makeOptionMandatory(),
    )
    .addOption(new Option("--id <ID>", "name of the node").env("KVORUM_ID").default("n1", "n1"))
    .option("--json", "print what was restored as JSON")
    .addHelpText("after", "\nExample:\n  kvorum restore monday.kvorum --data ./kvorum-data/n1")
    .action(restore);
}

interface RestoreCommandOptions {
  readonly data: string;
  readonly id: string;
  readonly json?: true;
}

async function restore(file: string, { data, id, json }: RestoreCommandOptions): Promise<void> {
  if (!nodeIdPattern.test(id))
    throw new UsageError(`--id: expected ${nodeIdExpected}, got ${JSON.stringify(id)}`);
  const source = isS3(file) ? sourceOf(file) : undefined;
  const bar = await progressBar("restoring");
  const meta = await restoreBackup({
    disk: systemDisk,
    clock: systemClock,
    random: systemRandom,
    file,
    ...(source && { source }),
    directory: data,
    nodeId: id,
    onProgress: (part) => bar.update(part, 1),
  }).finally(bar.stop);
  if (json) {
    await write(process.stdout, `${JSON.stringify({ directory: data, nodeId: id, ...meta })}\n`);
    return;
  }
  const keys = meta.keys.reduce((sum, number) => sum + number, 0);
  await write(
    process.stdout,
    `restored ${keys} keys into ${data}, as a new cluster; revisions continue after ${meta.revision}\n` +
      `start it: ${ownCommand()} start --data ${data}${id === "n1" ? "" : ` --id ${id}`}\n`,
  );
}

/**
 * Returns a source that streams a backup from S3. The backup is read twice, in chunks, so no disk space is
 * needed for a local copy.
 */
function sourceOf(written: string): FileSource {
  const place = parseS3Location(written);
  if (place === undefined || place.key === "")
    throw new UsageError(`expected a backup such as s3://BUCKET/FOLDER/NAME.kvorum, got ${written}`);
  const access = s3AccessOf(process.env);
  if (access === undefined) throw new UsageError(s3KeysMissing);
  const bucket = new S3Bucket(place.bucket, access, systemClock);
  return { open: () => bucket.open(place.key) };
}
