import type { Command } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { entryKinds } from "../../log/entry.ts";
import { startupError } from "../../log/fault.ts";
import { describeTail } from "../../log/wal/recover.ts";
import { type ScannedLog, scanLog, walDirectory } from "../../log/wal/scan.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import type { Entry } from "../../raft/types.ts";
import { withDirectory } from "../data-directory.ts";
import { jsonLines, type LogLines, textLines } from "../print/log-lines.ts";
import { write } from "../print/output.ts";

export function addDumpLogCommand(program: Command): void {
  program
    .command("dump-log <directory>")
    .description("Print the log of a data directory: one line per entry or command")
    .option("--from <INDEX>", "the first entry to print", "1")
    .option("--to <INDEX>", "the last entry to print")
    .option("--json", "print one JSON object per line, with the commands in full")
    .addHelpText("after", help)
    .action(dumpLog);
}

const help = `
Columns: index, term, kind, cluster time, [database], command. Long arguments are shortened, except with --json.

Example:
  kvorum dump-log ./kvorum-data/n1 --from 1000 | head`;

interface DumpOptions {
  readonly from: string;
  readonly to?: string;
  readonly json?: true;
}

/** Output is flushed in chunks of about this many characters. */
const chunkLength = 65_536;

async function dumpLog(directory: string, options: DumpOptions): Promise<void> {
  const from = indexOf("--from", options.from);
  const to = options.to === undefined ? Number.POSITIVE_INFINITY : indexOf("--to", options.to);
  const lines = options.json === true ? jsonLines : textLines;
  const log = await withDirectory(directory, false, () => dump(directory, from, to, lines));
  if (log.fault !== undefined) throw startupError(log.fault, directory);
  if (log.segments.length === 0)
    throw new KvorumError(
      "ERR",
      `${directory} holds no log: there is no segment in ${walDirectory(directory)}`,
    );
  if (log.torn !== undefined)
    await write(process.stderr, `kvorum: ${describeTail(log.torn)}; the next start truncates it\n`);
}

/**
 * Prints the log record by record, respecting backpressure from standard output. Stops at the first damaged
 * record.
 */
async function dump(directory: string, from: number, to: number, lines: LogLines): Promise<ScannedLog> {
  const out = new BufferedOutput();
  let last = 0;
  const log = await scanLog({
    disk: systemDisk,
    directory,
    onRecord(record, bytes, at) {
      const { index, term, kind } = record;
      const isTruncated = index <= last && kind !== entryKinds.base;
      last = index;
      if (index < from || index > to) return undefined;
      return print({ index, term, kind, payload: record.payload(bytes, at) }, isTruncated);
    },
  });
  await out.flush();
  return log;

  async function print(entry: Entry, isTruncated: boolean): Promise<void> {
    if (isTruncated) await out.add(lines.truncated(entry.index));
    for (const line of lines.entry(entry)) await out.add(line);
  }
}

/** Buffers lines and writes them to standard output in large chunks. */
class BufferedOutput {
  #piece = "";

  async add(line: string): Promise<void> {
    this.#piece += `${line}\n`;
    if (this.#piece.length >= chunkLength) await this.flush();
  }

  async flush(): Promise<void> {
    const piece = this.#piece;
    this.#piece = "";
    if (piece !== "") await write(process.stdout, piece);
  }
}

function indexOf(option: string, text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new UsageError(`${option}: expected the index of an entry, got ${JSON.stringify(text)}`);
}
