import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { corruptionFile, readCorruptionMark } from "../directory/corruption-mark.ts";
import { readHardState, type StoredHardState, staleness } from "../directory/hard-state.ts";
import { type Identity, readIdentity, unfinishedWork } from "../directory/identity.ts";
import { readPeerBoots } from "../directory/peer-boots.ts";
import { stateFolders } from "../directory/reset-state.ts";
import { readSkipped, type SkippedCommand, skippedFile } from "../directory/skipped-commands.ts";
import { isCode, listIfExists } from "../file-helpers.ts";
import { checkLog, type LogReport } from "./check-log.ts";
import { checkSnapshots, type SnapshotsReport } from "./check-snapshots.ts";

/** Check result for one file, which may be missing. */
export interface FileReport {
  /** Path relative to the data directory, such as "wal/0000000000000001.log". */
  readonly file: string;
  readonly state: FileState;
  /** A summary of the file's contents, or a description of the problem. */
  readonly text: string;
  /** Byte offset of the torn write or corruption, and the log index there, if known. */
  readonly offset?: number;
  readonly index?: number;
}

/**
 * Result of checking a file:
 * - whole: the file is valid.
 * - torn: the last write to the log is incomplete, and startup discards it.
 * - newer: the file was written by a newer release.
 * - foreign: the file belongs to another cluster.
 * - unused: startup ignores or removes the file.
 *
 * A corrupt, newer or foreign file prevents the node from starting, unless it is the more recent of two
 * snapshots.
 */
export type FileState = "whole" | "torn" | "corrupt" | "newer" | "foreign" | "unused";

export interface DirectoryReport {
  readonly files: readonly FileReport[];
  /** The worst state of all files. */
  readonly state: Exclude<FileState, "unused">;
  readonly log: LogReport;
}

export interface CheckOptions {
  readonly disk: Disk;
  readonly directory: string;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

/**
 * Validates a whole data directory as startup does, and reports the state of each file without modifying any.
 * No node may be running in the directory. Rejects with KvorumError if it is not a data directory, or
 * DiskError if the disk fails.
 */
export async function checkDirectory(options: CheckOptions): Promise<DirectoryReport> {
  const { disk, directory } = options;
  const names = await namesOfAll(disk, directory);
  if (!partNames.some((name) => names.includes(name)))
    throw new KvorumError("ERR", `${directory} is not a data directory: no node was ever started with it`);
  const identity = await readOrReport("identity.json", readIdentity(disk, directory));
  const hardState = await readOrReport("hard-state", readHardState(disk, directory));
  const peerBoots = await readOrReport("peers.json", readPeerBoots(disk, directory));
  const skipped = await readOrReport(skippedFile, readSkipped(disk, directory));
  const mark = await readOrReport(corruptionFile, readCorruptionMark(disk, directory));
  const clusterId = identity.value?.clusterId;
  const walNames = await listIfExists(disk, join(directory, "wal"));
  const snapshotFiles = await listIfExists(disk, join(directory, "snapshots"));
  const log = await checkLog({
    ...options,
    clusterId: clusterId === undefined ? undefined : Buffer.from(clusterId, "hex"),
  });
  const snapshots = await checkSnapshots({ ...options, clusterId }, snapshotFiles);
  const reports = [
    ...(identity.fault ?? identityReports(identity.value)),
    ...(hardState.fault ?? hardStateReports(hardState.value, log, snapshots)),
    ...(peerBoots.fault ?? peerBootsReports(peerBoots.value)),
    ...(skipped.fault ?? skippedReports(skipped.value)),
    ...(mark.fault ?? markReports(mark.value)),
    ...log.files,
    ...wholeLogReports(hardState.value, log, snapshots),
    ...snapshots.files,
  ];
  const all = [
    ...names,
    ...walNames.map((name) => `wal/${name}`),
    ...snapshotFiles.map((name) => `snapshots/${name}`),
  ];
  const known = new Set([...stateFolders, ...reports.map(({ file }) => file)]);
  const files = [
    ...reports,
    ...all
      .filter((name) => !known.has(name))
      .sort()
      .map(unusedReport),
  ];
  return { files, log, state: worstOf(files) };
}

const partNames: readonly string[] = ["identity.json", "hard-state", ...stateFolders];

async function namesOfAll(disk: Disk, directory: string): Promise<string[]> {
  try {
    return await disk.list(directory);
  } catch (error) {
    if (isCode(error, "ENOENT", "ENOTDIR"))
      throw new KvorumError("ERR", `there is no directory ${directory}`);
    throw error;
  }
}

/** The parsed contents of a small JSON file, or the error report for it. */
interface ReadResult<T> {
  readonly value?: T | undefined;
  readonly fault?: readonly FileReport[];
}

async function readOrReport<T>(file: string, value: Promise<T | undefined>): Promise<ReadResult<T>> {
  try {
    return { value: await value };
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    const { message: text } = error;
    return { fault: [{ file, state: error.kind === "newerRelease" ? "newer" : "corrupt", text }] };
  }
}

function identityReports(identity: Identity | undefined): FileReport[] {
  const file = "identity.json";
  if (identity === undefined)
    return [{ file, state: "corrupt", text: "it is missing: the owner of these files is unknown" }];
  const unfinished = unfinishedWork(identity);
  if (unfinished !== undefined) return [{ file, state: "corrupt", text: unfinished }];
  const { nodeId, clusterId, boot } = identity;
  return [{ file, state: "whole", text: `node ${nodeId} of cluster ${clusterId}, start ${boot}` }];
}

function hardStateReports(
  state: StoredHardState | undefined,
  { lastTerm }: LogReport,
  snapshots: SnapshotsReport,
): FileReport[] {
  const file = "hard-state";
  const snapshotTerm = Math.max(0, ...snapshots.whole.map(({ term }) => term));
  const text =
    staleness(state ?? "none", lastTerm, "the log") ?? staleness(state ?? "none", snapshotTerm, "a snapshot");
  if (text !== undefined) return [{ file, state: "corrupt", text }];
  if (state === undefined) return [];
  const vote = state.vote === "" ? "no vote" : `vote for ${state.vote}`;
  return [{ file, state: "whole", text: `term ${state.term}, ${vote}` }];
}

function peerBootsReports(boots: ReadonlyMap<string, unknown> | undefined): FileReport[] {
  if (boots === undefined) return [];
  return [{ file: "peers.json", state: "whole", text: `knows ${boots.size} other nodes` }];
}

function skippedReports(commands: readonly SkippedCommand[] = []): FileReport[] {
  const list = commands.map(({ index, position }) => `command ${position} of entry ${index}`).join(", ");
  return list === "" ? [] : [{ file: skippedFile, state: "whole", text: `skips ${list}` }];
}

/**
 * Whether the report is for an intact corrupt.json. That file records that this member's data differs from
 * the majority's; the node still starts, and repairs its data. If the file itself is damaged, startup fails.
 */
export function isStateMismatchMark({ file, index }: FileReport): boolean {
  return file === corruptionFile && index !== undefined;
}

function markReports(index: number | undefined): FileReport[] {
  const text = "the data differed from the majority's: start the member, and it fetches a snapshot";
  return index === undefined ? [] : [{ file: corruptionFile, state: "corrupt", text, index }];
}

/** Reports missing entries: those in neither the log nor the newest snapshot. */
function wholeLogReports(
  hardState: StoredHardState | undefined,
  log: LogReport,
  { whole: [newest] }: SnapshotsReport,
): FileReport[] {
  const file = "wal";
  if (log.isDamaged) return [];
  if (log.files.length === 0 && hardState !== undefined)
    return [{ file, state: "corrupt", text: "the log is gone: there is no segment" }];
  if (log.lost !== undefined) return [{ file, state: "corrupt", text: log.lost }];
  const base = newest?.index ?? 0;
  if (log.firstIndex <= base + 1) return [];
  const missing = `entries ${base + 1} to ${log.firstIndex - 1}`;
  return [{ file, state: "corrupt", text: `${missing} are missing: no snapshot covers them` }];
}

function unusedReport(file: string): FileReport {
  const text = file.endsWith(".snapshot")
    ? "the manifest does not name it"
    : (uses[file] ?? "not a kvorum file");
  return { file, state: "unused", text };
}

const uses: Readonly<Record<string, string>> = {
  "wal/spare": "preallocated next segment",
  "wal/ballast": "space reserved for a full disk",
  "snapshots/new.partial": "a snapshot that was not finished",
  "identity.json.new": "left by an interrupted write",
  "peers.json.new": "left by an interrupted write",
  "hard-state.new": "left by an interrupted write",
  "snapshots/manifest.json.new": "left by an interrupted write",
};

function worstOf(files: readonly FileReport[]): DirectoryReport["state"] {
  const states = ["corrupt", "foreign", "newer", "torn"] as const;
  return states.find((state) => files.some((file) => file.state === state)) ?? "whole";
}
