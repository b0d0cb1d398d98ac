import type { Command } from "commander";
import { BackupRun } from "../../backups/backup-run.ts";
import { contentsOf, keysText } from "../../backups/verify.ts";
import { UsageError } from "../../base/errors.ts";
import { isS3 } from "../../platform/s3/location.ts";
import { write } from "../print/output.ts";
import { PhaseBars } from "../print/progress.ts";
import { Interruption } from "../shell/interruption.ts";
import { addServerOptions, targetOf } from "../target.ts";

export function addBackupCommand(program: Command): void {
  addServerOptions(program.command("backup <file>"))
    .option("--force", "overwrite the file if it exists")
    .option("--stale", "also back up a node that cannot confirm that its data is current")
    .option("--json", "print a summary of the backup as JSON")
    .addHelpText(
      "after",
      "\nA sharded cluster is saved as one file per shard: monday.shard-0.kvorum, monday.shard-1.kvorum and so on.\n\nExample:\n  kvorum backup monday.kvorum -c 127.0.0.1:6379",
    )
    .action((file: string, options: Record<string, unknown>) => backup(file, options));
}

async function backup(file: string, options: Readonly<Record<string, unknown>>): Promise<void> {
  if (isS3(file))
    throw new UsageError(
      "kvorum backup writes local files: for S3, upload them, or start the nodes with --backup-dir",
    );
  const run = new BackupRun({
    progress: new PhaseBars(),
    file,
    target: targetOf(options),
    isForced: options.force === true,
    allowsStale: options.stale === true,
  });
  const interruption = new Interruption(() => run.abort("interrupted: no file was created"));
  const set = await run.save().finally(() => interruption.stop());
  const summaries = set.map(({ file, meta }) => ({ file, ...meta }));
  const lines = set.map(({ file, meta }) => `${file}: ${contentsOf(meta)}`);
  if (set.length > 1) lines.push(`${file}: ${keysText(set.map(({ meta }) => meta))} in ${set.length} shards`);
  const summary = set.length > 1 ? { shards: summaries } : summaries[0];
  await write(process.stdout, `${options.json === true ? JSON.stringify(summary) : lines.join("\n")}\n`);
}
