import { dirname } from "node:path";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import { type Disk, DiskError, type DiskFile } from "../../platform/disk/disk.ts";
import { isOutOfSpace, openOrCreate, syncFile, withFile, writeTo } from "../file-helpers.ts";

/** One page, so that the file system need not read it first. */
const rewrittenBytes = 4_096;

/**
 * A file that reserves disk space for when the volume is full, at which point it becomes the next WAL
 * segment. On a copy-on-write volume it is truncated instead, by only as much as a write needs, so that
 * another program filling the volume cannot take more than that.
 *
 * The WAL leaves a fifth of the file for snapshots and the hard state (term and vote). Otherwise it could
 * fill the volume permanently, leaving no space for the snapshot that would allow it to be compacted.
 */
export class Ballast {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #fileBytes: number;
  /** Tail of the promise chain that serializes changes to the file. */
  #changing: Promise<unknown> = Promise.resolve();
  /** True while space has been released for a snapshot. The file is not refilled meanwhile. */
  isLent = false;

  /** `fileBytes` is the full size of the file; 0 disables the reservation. */
  constructor(disk: Disk, path: string, fileBytes: number) {
    this.#disk = disk;
    this.#path = path;
    this.#fileBytes = fileBytes;
  }

  /**
   * Grows the file to its full size, as far as free space allows. Resolves with true if it reached that size.
   */
  fill(): Promise<boolean> {
    if (this.isLent) return Promise.resolve(false);
    if (this.#fileBytes === 0) return Promise.resolve(true);
    return this.#change(async () => {
      const file = await openOrCreate(this.#disk, this.#path);
      try {
        await this.#disk.syncDirectory(dirname(this.#path));
        await this.#grow(file);
        return true;
      } finally {
        await file.close();
      }
    });
  }

  /**
   * Frees at least `bytes` bytes. Resolves with false if nothing is left. If the space is for the WAL
   * (`forLog`), the fifth of the file that is reserved for snapshots is not released.
   */
  release(bytes: number, forLog: boolean): Promise<boolean> {
    const keptBytes = forLog ? Math.floor(this.#fileBytes / 5) : 0;
    return this.#change(() => releaseSpace(this.#disk, this.#path, bytes, keptBytes));
  }

  /** Renames the file to `path` if it has its full size. Resolves with true if it was renamed. */
  renameIfFull(path: string): Promise<boolean> {
    return this.#change(async () => {
      const size = await withFile(this.#disk, this.#path, { mode: "read" }, (file) => file.size());
      if (size !== this.#fileBytes) return false;
      await this.#disk.rename(this.#path, path);
      reached("ballast-used");
      return true;
    });
  }

  /** Writes the first bytes of the file again and syncs them, to test the disk. Resolves with false if that fails. */
  rewrite(): Promise<boolean> {
    if (this.#fileBytes === 0) return Promise.resolve(true);
    return this.#change(async () => {
      const file = await openOrCreate(this.#disk, this.#path);
      try {
        await writeTo(file, [randomBytes(Math.min(rewrittenBytes, this.#fileBytes))], 0);
        await syncFile(file);
        return true;
      } finally {
        await file.close();
      }
    });
  }

  /** Resolves when all pending changes have finished. */
  async close(): Promise<void> {
    await this.#changing;
  }

  /**
   * Extends the file with pseudo-random bytes, because zeros would reserve no space on a compressing volume.
   */
  async #grow(file: DiskFile): Promise<void> {
    // The file grows in fixed-size blocks. Discard a partial block left by a write that ran out of space.
    const size = await file.size();
    const alignedSize = size > this.#fileBytes ? 0 : size - (size % limits.logBallastStepBytes);
    if (alignedSize < size) await file.truncate(alignedSize);
    for (let at = alignedSize; at < this.#fileBytes; at += limits.logBallastStepBytes) {
      await writeTo(file, [randomBytes(Math.min(limits.logBallastStepBytes, this.#fileBytes - at))], at);
      await syncFile(file);
    }
  }

  /**
   * Runs `change` after all pending ones. A DiskError resolves with false, because no WAL record depends on
   * the ballast file.
   */
  #change(change: () => Promise<boolean>): Promise<boolean> {
    const changed = this.#changing.then(change).catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error;
      return false;
    });
    this.#changing = changed;
    return changed;
  }
}

/**
 * Truncates a file by at least `bytes` bytes, but not below `keptBytes`. Resolves with false if it is no
 * larger than `keptBytes`.
 */
export async function releaseSpace(disk: Disk, path: string, bytes: number, keptBytes = 0): Promise<boolean> {
  try {
    return await withFile(disk, path, { mode: "write" }, async (file) => {
      const size = await file.size();
      const step = limits.logBallastStepBytes;
      if (size <= keptBytes) return false;
      await file.truncate(Math.max(keptBytes, Math.floor((size - bytes) / step) * step));
      await syncFile(file);
      return true;
    });
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
    // On a full btrfs volume truncation can fail, but removing a file always works.
    await disk.remove(path);
    return true;
  }
}

/** Returns pseudo-random bytes, generated with Marsaglia's xorshift. */
function randomBytes(bytes: number): Buffer {
  const words = new Uint32Array(Math.ceil(bytes / 4));
  let word = 1;
  for (let i = 0; i < words.length; i++) {
    word ^= word << 13;
    word ^= word >>> 17;
    word ^= word << 5;
    words[i] = word;
  }
  return Buffer.from(words.buffer, 0, bytes);
}
