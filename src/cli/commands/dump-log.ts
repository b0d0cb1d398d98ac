import { basename, dirname, join } from "node:path";
import type { Command } from "commander";
import { type BackupLocation, locateBackups } from "../../backups/locate.ts";
import { readArchiveHistories } from "../../backups/replay/archive-history.ts";
import { CommandFilter } from "../../backups/replay/command-filter.ts";
import { readBases } from "../../backups/replay/directory-history.ts";
import {
  describeDamage,
  describeRanges,
  entriesText,
  isSharded,
  refuseIfDiverged,
} from "../../backups/replay/history.ts";
import { readAllEntries } from "../../backups/replay/read-entries.ts";
import {
  isDataDirectory,
  type MemberDirectory,
  ofCluster,
  withMembers,
} from "../../backups/replay/source.ts";
import { KvorumError } from "../../base/errors.ts";
import { parseArchiveName } from "../../log/archive/archive-name.ts";
import { type StoredLog, scanStoredLog } from "../../log/check/stored-log.ts";
import { startupError } from "../../log/fault.ts";
import { describeTail } from "../../log/wal/recover.ts";
import { walDirectory } from "../../log/wal/scan.ts";
import { systemDisk as disk } from "../../platform/disk/disk-system.ts";
import { isS3 } from "../../platform/s3/location.ts";
import { assertDirectoryExists } from "../data-directory.ts";
import { parsePosition, repeated } from "../log-options.ts";
import { jsonLines, textLines } from "../print/log-lines.ts";
import { LogPrinter, type LogSelection } from "../print/log-printer.ts";
import { printNotes } from "../print/output.ts";
import { isLatest, readTime, timeFormats } from "../time-option.ts";

export function addDumpLogCommand(program: Command): void {
  program
    .command("dump-log <directory>")
    .option("--command <NAME>", "only this command; can be repeated", repeated)
    .option("--key <PATTERN>", "only commands on this key, or on keys that match; can be repeated", repeated)
    .option("--since <TIME>", `the earliest time to print, such as ${timeFormats}`)
    .option("--until <TIME>", "the latest time to print")
    .option("--from <INDEX>", "the first entry to print; SHARD:INDEX also selects a shard", "1")
    .option("--to <INDEX>", "the last entry to print")
    .option("--cluster-id <ID>", "the cluster to print, if an archive has several")
    .option("--json", "print one JSON object per line, with the commands in full")
    .addHelpText("after", help)
    .action(dumpLog);
}

const help = `
Columns: index (or shard:index), term, kind, time, [database], command. Long arguments are shortened, except with --json.

Examples:
  kvorum dump-log ./kvorum-data/n1 --from 1000 | head
  kvorum dump-log ./kvorum-data/n1 --command flushall --command flushdb
  kvorum dump-log s3://backups/kvorum --key 'user:*' --since '2h ago'`;

interface DumpOptions {
  readonly command?: readonly string[];
  readonly key?: readonly string[];
  readonly since?: string;
  readonly until?: string;
  readonly from: string;
  readonly to?: string;
  readonly clusterId?: string;
  readonly json?: true;
}

async function dumpLog(path: string, options: DumpOptions): Promise<void> {
  const selection = await selectionOf(options);
  if (!isS3(path)) await assertDirectoryExists(path);
  const location = await locateBackups(path);
  refuseLogFolder(location);
  if (isS3(path) || (location.archive !== undefined && !isDataDirectory(location)))
    await dumpArchive(location, selection, options.clusterId);
  else await withMembers(disk, location, (members) => dumpMembers(path, members, selection));
}

/** An archive is read through its backup directory, because the backups are needed to compute wall times. */
function refuseLogFolder(location: BackupLocation): void {
  const { path, files = [], archive } = location;
  if (isDataDirectory(location) || archive !== undefined) return;
  if (!files.some((file) => parseArchiveName(basename(file)) !== undefined)) return;
  const parent = isS3(path) ? dirname(path) : join(path, "..");
  throw new KvorumError("ERR", `${path} is the log folder of an archive: specify its parent, ${parent}`);
}

async function reportNoMatch(printers: readonly LogPrinter[], { isSearch }: LogSelection): Promise<void> {
  if (isSearch && !printers.some(({ hasOutput }) => hasOutput))
    await printNotes(printers.map((printer) => `no match in ${printer.describeRange()}`));
}

async function selectionOf({
  command,
  key,
  since,
  until,
  from,
  to,
  json,
}: DumpOptions): Promise<LogSelection> {
  const first = parsePosition("--from", from);
  const last = to === undefined ? undefined : parsePosition("--to", to);
  return {
    shard: first.shard ?? last?.shard,
    from: first.index,
    to: last?.index ?? Number.POSITIVE_INFINITY,
    sinceMs: since === undefined ? Number.NEGATIVE_INFINITY : await readTime("--since", since),
    untilMs:
      until === undefined || isLatest(until) ? Number.POSITIVE_INFINITY : await readTime("--until", until),
    filter:
      (command ?? key) && new CommandFilter(command?.flatMap((names) => names.split(",")) ?? [], key ?? []),
    isSearch: (command ?? key ?? since ?? until) !== undefined,
    lines: json ? jsonLines : textLines,
  };
}

function ofShard<T extends { readonly shard: number }>(logs: readonly T[], { shard }: LogSelection): T[] {
  const found = logs.filter((log) => shard === undefined || log.shard === shard);
  if (found.length === 0) throw new KvorumError("ERR", `there is no log of shard ${shard}`);
  return found;
}

/** Prints all readable records, including replaced entries, and then reports any damage. */
async function dumpMembers(
  path: string,
  members: readonly MemberDirectory[],
  selection: LogSelection,
): Promise<void> {
  const logs: StoredLog[] = [];
  const printers: LogPrinter[] = [];
  // Programs expect the plain output to be one log, with numeric indexes.
  const chosen = selection.isSearch || selection.shard !== undefined ? members : members.slice(0, 1);
  if (chosen.length < members.length)
    await printNotes([
      "printing only shard 0; for the others, specify --from SHARD:1 or search by command, key or time",
    ]);
  for (const { shard, directory } of ofShard(chosen, selection)) {
    const bases = await readBases(disk, directory, new Map());
    const printer = new LogPrinter(selection, bases, chosen.length > 1 ? shard : undefined);
    const log = await scanStoredLog({ disk, directory }, (record, bytes, at) => {
      const { index, term, kind } = record;
      return printer.print({ index, term, kind, payload: record.payload(bytes, at) });
    });
    await printer.flush();
    if (log.torn !== undefined) await printNotes([`${describeTail(log.torn)}; the next start truncates it`]);
    logs.push(log);
    printers.push(printer);
  }
  const [fault] = logs.flatMap(({ faults }) => faults);
  if (fault !== undefined) throw startupError(fault, path);
  if (logs.every(({ headers }) => headers.size === 0))
    throw new KvorumError("ERR", `${path} holds no log: there is no segment in ${walDirectory(path)}`);
  await reportNoMatch(printers, selection);
}

async function dumpArchive(
  location: BackupLocation,
  selection: LogSelection,
  clusterId: string | undefined,
): Promise<void> {
  const archived = (await readArchiveHistories(location)).filter(({ extents }) => extents.length > 0);
  const histories = ofCluster(archived, clusterId);
  if (histories.length === 0)
    throw new KvorumError(
      "ERR",
      `${location.path} has no archived log: members write it with --backup-log-interval`,
    );
  const gaps: string[] = [];
  const printers: LogPrinter[] = [];
  for (const history of ofShard(histories, selection)) {
    refuseIfDiverged(history);
    const { bases, shard } = history;
    const printer = new LogPrinter(selection, bases, isSharded(histories) ? shard : undefined);
    // Reading starts at a backup, which has the offset of wall time.
    const start = bases.findLast(
      ({ meta, wallMs }) => meta.index < selection.from || wallMs < selection.sinceMs,
    );
    let index = Math.max(start?.meta.index ?? 0, history.extents[0]!.previousIndex);
    for await (const batch of readAllEntries(history, index)) {
      if (batch[0]!.index > index + 1)
        gaps.push(`it is missing ${entriesText(index + 1, batch[0]!.index - 1)}`);
      for (const entry of batch) await printer.print(entry);
      index = batch.at(-1)!.index;
      if (index >= selection.to) break;
    }
    await printer.flush();
    printers.push(printer);
  }
  await reportNoMatch(printers, selection);
  const problems = [...describeDamage(histories), ...gaps];
  if (problems.length > 0)
    throw new KvorumError(
      "ERR",
      `the archive is incomplete: ${[...problems, ...describeRanges(histories)].join("; ")}`,
    );
}
