import type { Command } from "commander";
import { refuseExisting, writeNewFile } from "../../log/new-file.ts";
import type { DiskFile } from "../../platform/disk/disk.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { contentsOf, verifyWithProgress } from "../backups/verify.ts";
import { download } from "../download.ts";
import { write } from "../print/output.ts";
import { progressBar, progressNote } from "../print/progress.ts";
import { Interruption } from "../shell/interruption.ts";
import { dial } from "../shell/server-connection.ts";
import { addServerOptions, targetOf } from "../target.ts";

export function addBackupCommand(program: Command): void {
  addServerOptions(program.command("backup <file>"))
    .description("Back up a running node to a file, and verify the file")
    .option("--force", "overwrite the file if it exists")
    .option("--stale", "also back up a node that cannot confirm that its data is current")
    .option("--json", "print a summary of the backup as JSON")
    .addHelpText("after", "\nExample:\n  kvorum backup monday.kvorum -c 127.0.0.1:6379")
    .action((file: string, options: Record<string, unknown>) => backup(file, options));
}

async function backup(file: string, options: Readonly<Record<string, unknown>>): Promise<void> {
  const target = targetOf(options);
  const isForced = options.force === true;
  if (!isForced) await refuseExisting(systemDisk, file);
  const line = await dial(target, { callMs: 0 });
  const interruption = new Interruption(() => line.destroy("interrupted: no file was created"));
  try {
    const fill = async (out: DiskFile): Promise<void> => {
      const note = progressNote(`${line.address} is taking a snapshot`);
      const bar = await progressBar("reading");
      const events = { begun: note.stop, progress: bar.update };
      await download(line, out, options.stale === true, events).finally(() => {
        note.stop();
        bar.stop();
      });
      await line.close();
    };
    const meta = await writeNewFile({
      disk: systemDisk,
      file,
      isForced,
      fill,
      check: (path) => verifyWithProgress(systemDisk, path, () => interruption.check()),
    });
    await write(
      process.stdout,
      options.json === true ? `${JSON.stringify({ file, ...meta })}\n` : `${file}: ${contentsOf(meta)}\n`,
    );
  } finally {
    interruption.stop();
    await line.close();
  }
}
