import { basename } from "node:path";
import { KvorumError } from "../base/errors.ts";
import {
  type Backup,
  firstGap,
  newestSet,
  ownershipOf,
  setProblem,
  shardText,
} from "../log/check/shard-set.ts";
import { isCode } from "../log/file-helpers.ts";
import { backupExtension, parseBackupName } from "../log/snapshots/backup-name.ts";
import { readSnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import type { FileSource } from "../platform/disk/disk.ts";
import { isS3Code } from "../platform/s3/errors.ts";
import { chooseCluster, clusterIdInName, oldestFirst, type StoredCluster } from "./clusters.ts";
import { formatOf } from "./format.ts";
import type { BackupLocation } from "./locate.ts";
import { findDivergence, isOfCopy } from "./series.ts";

interface UnreadableBackup {
  readonly file: string;
  readonly error: Error;
}

interface BackedUpCluster extends StoredCluster {
  /** The unreadable backups that belong to this cluster, or may do so. */
  readonly unreadable: readonly UnreadableBackup[];
}

/** Groups the backups of a location by cluster, oldest first. Rejects with `KvorumError` if there is none. */
export async function readClusters({
  path,
  source,
  files = [path],
}: BackupLocation): Promise<BackedUpCluster[]> {
  const found = await inspectBackups(source, files);
  const [backups, unreadable] = [found.filter((one) => "meta" in one), found.filter((one) => "error" in one)];
  if (backups.length === 0)
    throw (
      unreadable[0]?.error ??
      new KvorumError("ERR", `there is no backup in ${path}; subdirectories are not searched`)
    );
  const ids = found.flatMap((one) =>
    "meta" in one ? one.meta.clusterId : (clusterIdInName(one.file) ?? []),
  );
  return oldestFirst(
    Array.from(new Set(ids), (clusterId) => ({
      clusterId,
      backups: backups.filter(({ meta }) => meta.clusterId === clusterId),
      unreadable: unreadable.filter(({ file }) => (clusterIdInName(file) ?? clusterId) === clusterId),
    })),
  );
}

/** Returns the file that a location names, or the newest backups of its only or chosen cluster. */
export async function chooseBackups(
  location: BackupLocation,
  report: (lines: string[]) => Promise<void>,
  clusterId?: string,
): Promise<string[]> {
  if (location.files === undefined && clusterId === undefined) return [location.path];
  return newestBackups(location, chooseCluster(await readClusters(location), clusterId), report);
}

/**
 * Returns a cluster's newest backup, or its newest complete set of shards, which is described to `report`. Rejects
 * with `KvorumError` if there is none, if two series have diverged, or if an unreadable backup may be newer: falling
 * back to an older one would lose writes unnoticed.
 */
export async function newestBackups(
  location: BackupLocation,
  { backups, unreadable }: BackedUpCluster,
  report: (lines: string[]) => Promise<void>,
): Promise<string[]> {
  const { path } = location;
  const divergence = await findDivergence(location, backups);
  if (divergence !== undefined) throw new KvorumError("ERR", divergence);
  const set = newestSet(backups);
  for (const one of unreadable) refuseIfNewer(one, set);
  if (set === undefined) throw incomplete(path, backups);
  const lines = set.map(({ file, meta }) => {
    const role = set.length === 1 ? `the newest backup of ${backups.length} in ${path}` : shardText(meta);
    return `using ${basename(file)}, taken ${new Date(meta.createdWallMs).toISOString()}: ${role}`;
  });
  const skipped = backups.find((one) => isNewerThanSet(one, set));
  if (skipped !== undefined)
    lines.push(
      `warning: ${basename(skipped.file)} is newer, but is not part of a complete set: backups of other shards are missing`,
    );
  // An original that has written no file since it was copied cannot be told from a directory that was moved.
  if (set.some(isOfCopy) && !backups.every(isOfCopy))
    lines.push(
      "warning: backups named copy-* are from a data directory that was moved or copied; to restore the original of a copy, move them elsewhere",
    );
  await report(lines);
  return set.map(({ file }) => file);
}

function incomplete(path: string, backups: readonly Backup[]): KvorumError {
  const gap = firstGap(backups);
  const problem = gap ? `no file contains the slots ${gap.first}-${gap.last}` : setProblem(backups);
  return new KvorumError(
    "ERR",
    `${path} has no complete backup of the sharded cluster: ${problem}. Copy the backups of all shards into one directory`,
  );
}

/** Whether a backup has later changes to its slots than the set. A new shard continues its parent's revisions. */
function isNewerThanSet({ meta }: Backup, set: readonly Backup[]): boolean {
  const { first } = ownershipOf(meta);
  return meta.revision > set.findLast((one) => ownershipOf(one.meta).first <= first)!.meta.revision;
}

/** Reads the headers of the backups among `files`. */
export async function inspectBackups(
  source: FileSource,
  files: readonly string[],
): Promise<(Backup | UnreadableBackup)[]> {
  const found: (Backup | UnreadableBackup | undefined)[] = [];
  for (const file of files) found.push(await inspect(source, file));
  return found.filter((one) => one !== undefined);
}

/** Reads the header of a backup. Resolves with undefined for a file that is no backup or is still being written. */
async function inspect(source: FileSource, file: string): Promise<Backup | UnreadableBackup | undefined> {
  if (basename(file).startsWith(".") || file.endsWith(".partial")) return undefined;
  const hasExtension = file.toLowerCase().endsWith(backupExtension);
  try {
    const isBackup = hasExtension || (await formatOf(source, file)) === "backup";
    return isBackup ? { file, meta: await readSnapshotMeta(source, file) } : undefined;
  } catch (error) {
    // A node may have deleted an old backup since the listing, and other users' files may be unreadable.
    const isGone = isCode(error, "EISDIR", "ENOENT") || isS3Code(error, "NoSuchKey");
    const isDenied =
      isCode(error, "EACCES", "ENXIO") ||
      isS3Code(error, "AccessDenied", "InvalidObjectState", "InvalidRequest");
    return isGone || (isDenied && !hasExtension) ? undefined : { file, error: error as Error };
  }
}

function refuseIfNewer({ file, error }: UnreadableBackup, set: readonly Backup[] | undefined): void {
  if (set === undefined) throw error;
  const takenMs = parseBackupName(basename(file))?.ms ?? Number.POSITIVE_INFINITY;
  if (set.every(({ meta }) => takenMs < meta.createdWallMs)) return;
  const advice = set.length === 1 ? `specify ${set[0]!.file}` : "move it elsewhere";
  throw new KvorumError(
    "ERR",
    `${file} may be the newest backup, but cannot be read (${error.message}); to use the newest of the others, ${advice}`,
    { cause: error },
  );
}
