import { basename } from "node:path";
import type { Command } from "commander";
import { describeCluster } from "../../backups/clusters.ts";
import { refuseOtherFormat } from "../../backups/format.ts";
import { type BackupLocation, locateBackups } from "../../backups/locate.ts";
import { chooseBackups, inspectBackups, newestBackups, readClusters } from "../../backups/newest.ts";
import {
  describeDamage,
  describeGaps,
  describeRanges,
  isoTime,
  rangesOf,
} from "../../backups/replay/history.ts";
import { isDataDirectory, ofCluster, verifyHistory, withHistories } from "../../backups/replay/source.ts";
import { contentsOf, verifyWithProgress } from "../../backups/verify.ts";
import { KvorumError, UsageError } from "../../base/errors.ts";
import {
  checkDirectory,
  type DirectoryReport,
  type FileReport,
  type FileState,
  isStateMismatchMark,
} from "../../log/check/check.ts";
import { filesOfNode } from "../../log/directory/identity.ts";
import { isCode } from "../../log/file-helpers.ts";
import { zeroTornTail } from "../../log/wal/recover.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { isS3 } from "../../platform/s3/location.ts";
import { withDirectory } from "../data-directory.ts";
import { ReportedError } from "../failure.ts";
import { BackupProgress } from "../print/backup-progress.ts";
import { colorsFor, printNotes, write } from "../print/output.ts";
import { PhaseBars, progressBar } from "../print/progress.ts";

export function addCheckCommand(program: Command): void {
  program
    .command("check <path>")
    .option("--repair", "only truncate a torn write at the end of the log, as startup does")
    .option("--cluster-id <ID>", "check only this cluster of a backup directory")
    .option("--json", "print as JSON")
    .addHelpText("after", "\nExamples:\n  kvorum check ./kvorum-data/n1\n  kvorum check monday.kvorum")
    .action(check);
}

interface CheckCommandOptions {
  readonly repair?: true;
  readonly clusterId?: string;
  readonly json?: true;
}

async function check(path: string, options: CheckCommandOptions): Promise<void> {
  const location = await locateBackups(path).catch((error: unknown) => {
    throw isCode(error, "ENOENT") ? new KvorumError("ERR", `there is no file or directory ${path}`) : error;
  });
  return (await isBackupLocation(location))
    ? checkBackup(location, options)
    : checkDataDirectory(location, options);
}

/** Whether a location is a file, is in a bucket, or is a directory with backups and no files of a node. */
async function isBackupLocation(location: BackupLocation): Promise<boolean> {
  const { path, source, files, archive } = location;
  if (files === undefined || isS3(path)) return true;
  return (
    !isDataDirectory(location) && (archive !== undefined || (await inspectBackups(source, files)).length > 0)
  );
}

/** Verifies a backup, or each cluster's newest set in a directory, as `kvorum restore` does. */
async function checkBackup(
  location: BackupLocation,
  { repair, json, clusterId }: CheckCommandOptions,
): Promise<void> {
  if (repair) throw new UsageError("--repair applies only to a data directory: a backup cannot be repaired");
  const progress = new BackupProgress();
  const recovery =
    location.archive &&
    (await progress.during("checking", () => checkRecovery(progress.watch(location), clusterId)));
  if (recovery !== undefined)
    await write(process.stdout, `${json ? JSON.stringify(recovery.json) : recovery.lines.join("\n")}\n`);
  const checkFiles = async (files: readonly string[]): Promise<void> => {
    for (const file of files) await checkFile(location, file, json === true);
  };
  if (location.files === undefined || clusterId !== undefined)
    await checkFiles(await chooseBackups(location, printNotes, clusterId));
  else await checkEachCluster(location, checkFiles);
  if (recovery !== undefined) refuseDamage(recovery);
}

/** Checks the newest backups of every cluster, also after one of them has failed the check. */
async function checkEachCluster(
  location: BackupLocation,
  checkFiles: (files: readonly string[]) => Promise<void>,
): Promise<void> {
  const clusters = await readClusters(location);
  const failures: string[] = [];
  for (const cluster of clusters) {
    if (clusters.length > 1) await printNotes([`cluster ${describeCluster(cluster)}`]);
    try {
      await checkFiles(await newestBackups(location, cluster, printNotes));
    } catch (error) {
      if (clusters.length === 1 || !(error instanceof KvorumError)) throw error;
      failures.push(`cluster ${cluster.clusterId}: ${error.message}`);
    }
  }
  if (failures.length > 0) throw new KvorumError("ERR", failures.join("; "));
  if (location.archive === undefined)
    await printNotes(["there is no archived log, so only the backups themselves can be restored"]);
}

interface RecoveryReport {
  readonly lines: readonly string[];
  readonly json: object;
  readonly damage: readonly string[];
}

function refuseDamage({ damage }: RecoveryReport): void {
  if (damage.length > 0)
    throw new KvorumError(
      "ERR",
      `files for point-in-time recovery are damaged or missing: ${damage.join("; ")}`,
    );
}

/** Verifies all files that point-in-time recovery can use, and reports the ranges that they cover. */
function checkRecovery(location: BackupLocation, prefix?: string): Promise<RecoveryReport> {
  return withHistories(systemDisk, location, async (all) => {
    const chosen = prefix === undefined ? all : ofCluster(all, prefix);
    const histories = chosen.filter(({ divergence }) => divergence === undefined);
    const diverged = chosen.filter(({ divergence }) => divergence !== undefined);
    for (const history of histories) await verifyHistory(history);
    const damage = [
      ...describeDamage(histories),
      ...describeGaps(histories, (gap) => gap.blocksReplay),
      ...new Set(diverged.map(({ divergence }) => divergence!)),
    ];
    const recoverable = histories.flatMap((history) =>
      rangesOf(history).map(({ fromMs, untilMs, ...indexes }) => {
        const { clusterId, shard } = history;
        return { clusterId, shard, from: isoTime(fromMs), until: isoTime(untilMs), ...indexes };
      }),
    );
    return {
      lines: [
        ...describeRanges(histories),
        ...describeGaps(histories),
        ...new Set(diverged.map(({ clusterId }) => `cluster ${clusterId}: its backups have diverged`)),
      ],
      json: { recoverable, ...(damage.length > 0 && { state: "corrupt", damage }) },
      damage,
    };
  });
}

async function checkFile({ source }: BackupLocation, file: string, json: boolean): Promise<void> {
  await refuseOtherFormat(source, file);
  const meta = await verifyWithProgress(source, file, new PhaseBars()).catch(async (error: unknown) => {
    if (!json || !(error instanceof KvorumError)) throw error;
    const state = error.kind === "newerRelease" ? "newer" : error.kind === "damaged" ? "corrupt" : undefined;
    if (state !== undefined)
      await write(process.stdout, `${JSON.stringify({ file, state, text: error.message })}\n`);
    throw error;
  });
  const taken = new Date(meta.createdWallMs).toISOString();
  const text = `${file}: valid; a backup with ${contentsOf(meta)}, taken ${taken}`;
  await write(process.stdout, `${json ? JSON.stringify({ file, state: "whole", ...meta }) : text}\n`);
}

/** Checks a data directory, and those of the other shards in it. */
async function checkDataDirectory(location: BackupLocation, options: CheckCommandOptions): Promise<void> {
  if (options.clusterId !== undefined) throw new UsageError("--cluster-id applies only to backups");
  const { path, files = [] } = location;
  const reports: (readonly [directory: string, report: DirectoryReport])[] = [];
  for (const directory of [path, ...(await shardDirectories(files))])
    reports.push([directory, await checkMember(directory, options.repair === true)]);
  const bad = reports.find(([, report]) => isBad(report))?.[1];
  const recovery = await checkRecovery(location).catch(notRecoverable);
  const [home, ...shards] = reports.map((one) => asJson(...one));
  const summary = {
    ...home,
    ...recovery.json,
    ...(bad && { state: bad.state }),
    ...(shards.length > 0 && { shards }),
  };
  const text =
    options.json === true
      ? `${JSON.stringify(summary, undefined, 2)}\n`
      : reports.map((one) => tableOf(...one, one === reports.at(-1) ? recovery.lines : [])).join("\n");
  await write(process.stdout, text);
  if (bad !== undefined) throw new ReportedError(bad.state);
  refuseDamage(recovery);
}

/** Reports a directory that cannot be a source at all, such as one whose identity is damaged. */
function notRecoverable(error: unknown): RecoveryReport {
  if (!(error instanceof KvorumError)) throw error;
  return { lines: [`nothing is recoverable: ${error.message}`], json: { recoverable: [] }, damage: [] };
}

/** Returns the directories of shards among `files`. A member that was erased leaves only empty folders. */
async function shardDirectories(files: readonly string[]): Promise<string[]> {
  const found: string[] = [];
  for (const file of files.filter((one) => /^shard-\d+$/.test(basename(one))))
    if (
      (await systemDisk.list(file)).includes("identity.json") ||
      (await filesOfNode(systemDisk, file)).length > 0
    )
      found.push(file);
  return found.sort((a, b) => a.localeCompare(b, "en", { numeric: true }));
}

/** Rejects if a running node uses the directory, because files that are being written cannot be checked reliably. */
function checkMember(directory: string, isRepair: boolean): Promise<DirectoryReport> {
  return withDirectory(directory, isRepair, async (disk) => {
    const before = await scan(directory);
    const { torn } = before.log;
    if (!isRepair || torn === undefined || before.log.isDamaged) return before;
    await zeroTornTail(disk, torn);
    await write(process.stderr, `kvorum: cut ${torn.endOffset - torn.offset} bytes of ${torn.file}\n`);
    return scan(directory);
  });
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

function asJson(directory: string, { files, state }: DirectoryReport): object {
  return { directory, state, files };
}

/** Formats the report: one line per file, the recoverable ranges, then a summary of the directory. */
function tableOf(directory: string, report: DirectoryReport, ranges: readonly string[]): string {
  const { files } = report;
  const width = Math.max(...files.map(({ file }) => file.length));
  const lines = files.map((file) => lineOf(file, width));
  return [...lines, ...ranges, `${directory}: ${summaryOf(report)}`, ""].join("\n");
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
