import { dirname, join } from "node:path";
import { clearClusterFiles } from "../log/check/restore.ts";
import { corruptionFile } from "../log/directory/corruption-mark.ts";
import { listIfExists, openOrCreate, removeIfExists } from "../log/file-helpers.ts";
import type { Disk } from "../platform/disk/disk.ts";

/** Exists in a data directory while it is being erased, so that the erasure continues after a crash. */
const erasingFile = "erasing";

/** Deletes the files of a node that has stopped from its data directory. */
export async function eraseNode(disk: Disk, directory: string): Promise<void> {
  const lock = await disk.lock(directory);
  try {
    await touch(disk, join(directory, erasingFile));
    await clearClusterFiles(disk, directory);
    await removeIfExists(disk, join(directory, "identity.json"));
    await removeIfExists(disk, join(directory, corruptionFile));
    await disk.syncDirectory(directory);
    await disk.remove(join(directory, erasingFile));
    await disk.syncDirectory(directory);
  } finally {
    await lock.release();
  }
}

/** Completes an erasure that a crash has interrupted, if there is one. */
export async function resumeErasure(disk: Disk, directory: string): Promise<void> {
  if ((await listIfExists(disk, directory)).includes(erasingFile)) await eraseNode(disk, directory);
}

/** Creates an empty file durably, unless it exists. */
export async function touch(disk: Disk, path: string): Promise<void> {
  await (await openOrCreate(disk, path)).close();
  await disk.syncDirectory(dirname(path));
}
