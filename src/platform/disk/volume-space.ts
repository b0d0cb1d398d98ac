import { execFile } from "node:child_process";
import type { StatsFs } from "node:fs";
import { statfs } from "node:fs/promises";
import { resolve } from "node:path";
import { promisify } from "node:util";
import { limits } from "../../base/limits.ts";

export interface VolumeSpace {
  /** The bytes that are available to users other than root; Infinity if unknown. */
  readonly freeBytes: number;
  /** The size of the file system; 0 if unknown. */
  readonly totalBytes: number;
}

/** The result of statfs. Node.js has `frsize` from 24.16 on. */
type Statistics = Pick<StatsFs, "type" | "bsize" | "blocks" | "bavail"> & { readonly frsize?: number };

/** The type that statfs reports for FUSE file systems, including virtiofs. */
const fuse = 0x65735546;
/** The block size of most local file systems. A larger `bsize` may be only the preferred size of a transfer. */
const usualBlockBytes = 4096;

/** The block sizes that were derived from `df`, by directory and `bsize`. */
const measuredBlockBytes = new Map<string, number | undefined>();

/** Returns the size and the free space of the file system of a directory, as `df` shows them. */
export async function volumeSpace(directory: string): Promise<VolumeSpace> {
  const statistics = await statfs(directory);
  // Some FUSE file systems report all zeros.
  const blockBytes = statistics.blocks === 0 ? undefined : await blockBytesOf(directory, statistics);
  if (blockBytes === undefined) return { freeBytes: Number.POSITIVE_INFINITY, totalBytes: 0 };
  return { freeBytes: statistics.bavail * blockBytes, totalBytes: statistics.blocks * blockBytes };
}

/**
 * Returns the unit of the block counts, or undefined if it is unknown. On Linux that is `frsize`: virtiofs, for
 * example, counts blocks of 4 KiB, but has a `bsize` of 1 MiB.
 */
async function blockBytesOf(directory: string, statistics: Statistics): Promise<number | undefined> {
  const { type, bsize, frsize } = statistics;
  if (process.platform !== "linux") return bsize;
  if (frsize) return frsize;
  if (type !== fuse && bsize <= usualBlockBytes) return bsize;
  const key = `${bsize} ${directory}`;
  if (!measuredBlockBytes.has(key))
    measuredBlockBytes.set(key, await measureBlockBytes(directory, statistics).catch(() => undefined));
  return measuredBlockBytes.get(key);
}

/** Derives the block size from the size that `df` shows. `stat -f` is no alternative: that of BusyBox lacks `frsize`. */
async function measureBlockBytes(
  directory: string,
  { bsize, blocks }: Statistics,
): Promise<number | undefined> {
  const { stdout } = await promisify(execFile)("df", ["-Pk", resolve(directory)], {
    env: { ...process.env, PATH: `${process.env.PATH ?? ""}:/usr/bin:/bin` },
    timeout: limits.dfMsMax,
    killSignal: "SIGKILL",
  });
  const totalKib = Number(/ (\d+) +\d+ +-?\d+ +\d+% /.exec(stdout)?.[1]);
  // The sizes differ by a power of two. Rounding allows for a file system whose size changes, such as ZFS.
  return totalKib > 0 ? bsize * 2 ** Math.round(Math.log2((totalKib * 1024) / (blocks * bsize))) : undefined;
}
