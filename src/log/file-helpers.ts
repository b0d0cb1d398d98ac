import type { Disk, DiskFile } from "../platform/disk/disk.ts";
import { DiskError } from "../platform/disk/disk.ts";

/**
 * Writes `parts` consecutively at `position`. Promise wrapper for the callback API, for use outside the hot
 * path.
 */
export function writeTo(file: DiskFile, parts: readonly Buffer[], position: number): Promise<void> {
  return new Promise((resolve, reject) => {
    file.write(parts, position, (error) => (error === undefined ? resolve() : reject(error)));
  });
}

export function syncFile(file: DiskFile): Promise<void> {
  return new Promise((resolve, reject) => {
    file.sync((error) => (error === undefined ? resolve() : reject(error)));
  });
}

/** Opens a file, runs a task with it, and closes it. */
export async function withFile<T, File extends Pick<DiskFile, "close">, Options>(
  disk: { open(path: string, options: Options): Promise<File> },
  path: string,
  options: Options,
  task: (file: File) => Promise<T>,
): Promise<T> {
  const file = await disk.open(path, options);
  try {
    return await task(file);
  } finally {
    await file.close();
  }
}

/** Lists the entries of a directory. Returns an empty array if the directory does not exist. */
export async function listIfExists(disk: Disk, directory: string): Promise<string[]> {
  try {
    return await disk.list(directory);
  } catch (error) {
    if (isCode(error, "ENOENT")) return [];
    throw error;
  }
}

/** Opens a file for writing, and creates it if it is missing. */
export async function openOrCreate(disk: Disk, path: string): Promise<DiskFile> {
  try {
    return await disk.open(path, { mode: "write" });
  } catch (error) {
    if (!isCode(error, "ENOENT")) throw error;
    return disk.open(path, { mode: "create" });
  }
}

export async function removeIfExists(disk: Disk, path: string): Promise<void> {
  try {
    await disk.remove(path);
  } catch (error) {
    if (!isCode(error, "ENOENT")) throw error;
  }
}

export function isCode(error: unknown, ...codes: readonly string[]): error is DiskError {
  return error instanceof DiskError && codes.includes(error.code);
}

/**
 * Whether the error means that the volume is out of space or inodes, or that the user's quota is exceeded.
 */
export function isOutOfSpace(error: unknown): error is DiskError {
  return isCode(error, "ENOSPC", "EDQUOT");
}
