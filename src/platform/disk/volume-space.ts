import { statfs } from "node:fs/promises";

export interface VolumeSpace {
  /** The bytes that are available to users other than root; Infinity if unknown. */
  readonly freeBytes: number;
  /** The size of the file system; 0 if unknown. */
  readonly totalBytes: number;
}

/** Returns the size and the free space of the file system of a directory, as `df` shows them. */
export async function volumeSpace(directory: string): Promise<VolumeSpace> {
  const { blocks, bavail, bsize, frsize } = await statfs(directory);
  // Some FUSE file systems report all zeros.
  if (blocks === 0) return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: 0 };
  // On Linux, `bsize` is only the preferred size of a transfer: virtiofs reports 1 MiB, but counts blocks of 4 KiB.
  const blockBytes = process.platform === "linux" ? frsize : bsize;
  return { freeBytes: bavail * blockBytes, totalBytes: blocks * blockBytes };
}
