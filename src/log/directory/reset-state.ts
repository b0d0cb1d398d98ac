import { join } from "node:path";
import { limits } from "../../base/limits.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { EntryId } from "../../raft/types.ts";
import { listIfExists } from "../file-helpers.ts";
import { retainedFolder } from "../retention/retained-files.ts";
import { Wal, type WalOptions } from "../wal/wal.ts";

/** Subdirectories of a data directory that hold the WAL and the snapshots. */
export const stateFolders: readonly string[] = ["wal", "snapshots", retainedFolder];

/**
 * Removes the log and all snapshots; durable when this resolves. identity.json must already mark them as
 * disposable (`isVoid`, `isRestoring` or `isRecovering`), or a crash partway through would look like
 * corruption.
 */
export async function clearState(disk: Disk, directory: string): Promise<void> {
  const existing = await listIfExists(disk, directory);
  for (const folder of stateFolders
    .filter((name) => existing.includes(name))
    .map((name) => join(directory, name))) {
    for (const name of await disk.list(folder)) await disk.remove(join(folder, name));
    // Sync even an empty folder: an interrupted attempt may have emptied it, and a power loss would restore its files.
    await disk.syncDirectory(folder);
  }
}

/**
 * Creates an empty log that continues after entry `base`. This is needed because startup rejects a directory
 * that has term and vote but no log.
 */
export async function beginLog(
  parts: Pick<WalOptions, "disk" | "directory" | "clock" | "random">,
  clusterId: string,
  base: EntryId,
): Promise<void> {
  const wal = await Wal.open({
    ...parts,
    logger: silentLogger,
    clusterId: Buffer.from(clusterId, "hex"),
    fsync: "always",
    base,
    segmentBytes: limits.logSegmentBytesMin,
    onStable() {},
    onFailed() {},
    onProgress() {},
  });
  await wal.close();
}
