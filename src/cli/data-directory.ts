import { KvorumError } from "../base/errors.ts";
import { isCode } from "../log/file-helpers.ts";
import type { Disk } from "../platform/disk/disk.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { diskForOwnerOf } from "../platform/disk/owner-disk.ts";

/**
 * Runs `task` while holding the data directory's lock, so that no node can open it. The lock is read-only
 * unless `isRepair` is set. Rejects with `KvorumError` if the directory does not exist or a node is using it.
 */
export async function withDirectory<T>(
  directory: string,
  isRepair: boolean,
  task: (disk: Disk) => Promise<T>,
): Promise<T> {
  await assertDirectoryExists(directory);
  const disk = isRepair ? await diskForOwnerOf(directory) : systemDisk;
  const lock = await disk.lock(directory, { isReadOnly: !isRepair });
  try {
    return await task(disk);
  } finally {
    await lock.release();
  }
}

/** Rejects with KvorumError if there is no such directory. */
export async function assertDirectoryExists(directory: string): Promise<void> {
  try {
    await systemDisk.list(directory);
  } catch (error) {
    if (!isCode(error, "ENOENT", "ENOTDIR")) throw error;
    throw new KvorumError("ERR", `there is no directory ${directory}`);
  }
}
