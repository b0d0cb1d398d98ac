import { basename } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { isCode } from "../../log/file-helpers.ts";
import { backupExtension, parseBackupName } from "../../log/snapshots/backup-name.ts";
import { readSnapshotMeta, type SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { FileSource } from "../../platform/disk/disk.ts";
import { write } from "../print/output.ts";
import { visible } from "../print/print-pretty.ts";
import { formatOf } from "./format.ts";
import type { BackupLocation } from "./locate.ts";

interface Backup {
  readonly file: string;
  readonly meta: SnapshotMeta;
}

interface UnreadableBackup {
  readonly file: string;
  readonly error: Error;
}

/**
 * Returns the file that a location names. For a directory, that is its newest backup, which is reported on
 * standard error. Rejects with `KvorumError` if there is none, or if an unreadable backup may be newer: falling
 * back to an older one would lose writes unnoticed.
 */
export async function chooseBackup({ path, source, files }: BackupLocation): Promise<string> {
  if (files === undefined) return path;
  const found: (Backup | UnreadableBackup | undefined)[] = [];
  for (const file of files) found.push(await inspect(source, file));
  const backups = found.filter((one) => one !== undefined && "meta" in one);
  const newest = newestOf(backups);
  for (const one of found) if (one !== undefined && "error" in one) refuseIfNewer(one, newest);
  if (newest === undefined)
    throw new KvorumError("ERR", `there is no backup in ${path}; subdirectories are not searched`);
  const clusters = new Set(backups.map(({ meta }) => meta.clusterId)).size;
  const among = `${backups.length} in ${path}${clusters > 1 ? `, which are from ${clusters} different clusters` : ""}`;
  const taken = new Date(newest.meta.createdWallMs).toISOString();
  await write(
    process.stderr,
    visible(`kvorum: using ${basename(newest.file)}, taken ${taken}: the newest backup of ${among}\n`),
  );
  return newest.file;
}

/** Whether any of the files is a backup, readable or not. */
export async function containsBackup(source: FileSource, files: readonly string[]): Promise<boolean> {
  for (const file of files) if ((await inspect(source, file)) !== undefined) return true;
  return false;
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
    const isIrrelevant =
      isCode(error, "EISDIR", "ENOENT") || (!hasExtension && isCode(error, "EACCES", "ENXIO"));
    return isIrrelevant ? undefined : { file, error: error as Error };
  }
}

/**
 * Picks the cluster that was backed up last, and its backup with the highest log index. The time alone would
 * prefer the backup of a member that lags or whose clock is ahead.
 */
function newestOf(backups: readonly Backup[]): Backup | undefined {
  const byTime = backups.toSorted((a, b) => a.meta.createdWallMs - b.meta.createdWallMs);
  const clusterId = byTime.at(-1)?.meta.clusterId;
  return byTime
    .filter(({ meta }) => meta.clusterId === clusterId)
    .sort((a, b) => a.meta.index - b.meta.index)
    .at(-1);
}

function refuseIfNewer({ file, error }: UnreadableBackup, newest: Backup | undefined): void {
  if (newest === undefined) throw error;
  if ((parseBackupName(basename(file))?.ms ?? Number.POSITIVE_INFINITY) < newest.meta.createdWallMs) return;
  throw new KvorumError(
    "ERR",
    `${file} may be the newest backup, but cannot be read (${error.message}); to use the newest of the others, specify ${newest.file}`,
    { cause: error },
  );
}
