import type { Command } from "commander";
import {
  checkDirectory,
  type DirectoryReport,
  type FileReport,
  type FileState,
  isStateMismatchMark,
} from "../../log/check/check.ts";
import { zeroTornTail } from "../../log/wal/recover.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { withDirectory } from "../data-directory.ts";
import { ReportedError } from "../failure.ts";
import { colorsFor, write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";

export function addCheckCommand(program: Command): void {
  program
    .command("check <directory>")
    .description("Check a data directory for torn writes and corruption, without changing it")
    .option("--repair", "only truncate a torn write at the end of the log, as startup does")
    .option("--json", "print as JSON")
    .addHelpText("after", "\nExample:\n  kvorum check ./kvorum-data/n1")
    .action(check);
}

interface CheckCommandOptions {
  readonly repair?: true;
  readonly json?: true;
}

/**
 * Checks a data directory. Rejects one that a running node uses, because files that are being written cannot
 * be checked reliably.
 */
async function check(directory: string, options: CheckCommandOptions): Promise<void> {
  const isRepair = options.repair === true;
  const report = await withDirectory(directory, isRepair, async () => {
    const before = await scan(directory);
    const { torn } = before.log;
    if (!isRepair || torn === undefined || before.log.isDamaged) return before;
    await zeroTornTail(systemDisk, torn);
    await write(process.stderr, `kvorum: cut ${torn.endOffset - torn.offset} bytes of ${torn.file}\n`);
    return scan(directory);
  });
  const text =
    options.json === true
      ? `${JSON.stringify(asJson(directory, report), undefined, 2)}\n`
      : tableOf(directory, report);
  await write(process.stdout, text);
  if (isBad(report)) throw new ReportedError(report.state);
}

async function scan(directory: string): Promise<DirectoryReport> {
  const bar = await progressBar("reading");
  try {
    return await checkDirectory({
      disk: systemDisk,
      directory,
      onProgress: (done, total) => bar.update(done, total),
    });
  } finally {
    bar.stop();
  }
}

function isBad({ state }: DirectoryReport): boolean {
  return state !== "whole" && state !== "torn";
}

function asJson(directory: string, { files, state }: DirectoryReport): unknown {
  return { directory, state, files };
}

/** Formats the report: one line per file, then a summary of the directory. */
function tableOf(directory: string, report: DirectoryReport): string {
  const { files } = report;
  const width = Math.max(...files.map(({ file }) => file.length));
  const lines = files.map((file) => lineOf(file, width));
  return [...lines, `${directory}: ${summaryOf(report)}`, ""].join("\n");
}

function lineOf({ file, state, text, offset, index }: FileReport, width: number): string {
  const colors = colorsFor(process.stdout);
  const paint: Readonly<Record<FileState, (word: string) => string>> = {
    whole: colors.green,
    torn: colors.yellow,
    corrupt: colors.red,
    newer: colors.red,
    foreign: colors.red,
    unused: colors.dim,
  };
  const place = [
    offset === undefined ? [] : `offset ${offset}`,
    index === undefined ? [] : `index ${index}`,
  ].flat();
  const words = place.length === 0 ? text : `${place.join(", ")}: ${text}`;
  return `${file.padEnd(width)}  ${paint[state](state.padEnd(7))}  ${words}`;
}

function summaryOf({ files, state }: DirectoryReport): string {
  const count = files.filter((file) => file.state === state).length;
  switch (state) {
    case "whole":
      return "whole";
    case "torn":
      return "whole up to an unfinished write, which was never acknowledged; the next start truncates it";
    case "foreign":
      return "contains files of another cluster: remove them, or restore a backup";
    case "newer":
      return "a newer kvorum wrote it: use that version";
    case "corrupt":
      if (count === 1 && files.some(isStateMismatchMark))
        return "its data differs from the majority's: start the member, and it repairs itself from the leader";
      return `corrupt (${count} of ${files.length}): restore a backup, or join the cluster again with an empty directory`;
  }
}
