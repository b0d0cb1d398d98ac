import { randomUUID } from "node:crypto";
import { dirname } from "node:path";
import { KvorumError } from "../base/errors.ts";
import { type Disk, DiskError, type DiskFile, type Permissions } from "../platform/disk/disk.ts";
import { fileError } from "../platform/disk/files.ts";
import { syncFile, withFile, writeTo } from "./file-helpers.ts";

export interface Replacement {
  /** The name under which the file is written, in the directory of its final name. It must not exist. */
  readonly temporary: string;
  readonly permissions?: Permissions | undefined;
  /** Writes the contents. */
  readonly fill: (out: DiskFile) => Promise<void>;
  /** Runs when the temporary file is complete. If it rejects, nothing is replaced. */
  readonly beforeRename?: (() => Promise<void>) | undefined;
}

/**
 * Creates or replaces a file. A crash or a failure leaves the old contents or the new ones, and the new ones are
 * durable when this resolves.
 *
 *     create, write and sync the temporary file ──► rename ──► sync the directory
 */
export async function replaceFile(disk: Disk, path: string, replacement: Replacement): Promise<void> {
  await writeTemporary(disk, replacement);
  await removingOnFailure(disk, replacement.temporary, publishFile(disk, replacement.temporary, path));
}

/** The first half of `replaceFile`, for a caller that learns the final name later. */
export async function writeTemporary(disk: Disk, replacement: Replacement): Promise<void> {
  const { temporary, permissions, fill, beforeRename } = replacement;
  const out = await disk.open(temporary, { mode: "create", permissions });
  const writing = fill(out)
    .then(() => syncFile(out))
    .finally(() => out.close());
  await removingOnFailure(disk, temporary, writing.then(beforeRename));
}

/** The second half of `replaceFile`. The temporary file must have been synced. */
export async function publishFile(disk: Disk, temporary: string, path: string): Promise<void> {
  await disk.rename(temporary, path);
  await disk.syncDirectory(dirname(path));
}

async function removingOnFailure(disk: Disk, temporary: string, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    await disk.remove(temporary).catch(() => {});
    throw error;
  }
}

interface TextOptions extends Pick<Replacement, "beforeRename"> {
  /** The permission bits that the file may keep. By default, those of its owner and group. */
  readonly modeMask?: number;
}

/**
 * `replaceFile` for a private text file that an operator may have set up. It follows symbolic links, and keeps the
 * file's owner and group. Rejects with KvorumError.
 */
export async function replaceTextFile(
  disk: Disk,
  path: string,
  text: string,
  { modeMask = 0o660, beforeRename }: TextOptions = {},
): Promise<void> {
  try {
    const { path: target, existing } = (await disk.followLinks?.(path)) ?? { path };
    if (existing?.isFile === false)
      throw new KvorumError("ERR", `cannot write ${path}: it is not a regular file`);
    await replaceFile(disk, target, {
      // Several processes may replace the same file at once.
      temporary: `${target}.${randomUUID()}.tmp`,
      permissions: existing && { ...existing, mode: existing.mode & modeMask },
      fill: (out) => writeTo(out, [Buffer.from(text)], 0),
      beforeRename,
    });
  } catch (error) {
    throw error instanceof DiskError ? fileError(`cannot write ${path}`, error) : error;
  }
}

/**
 * Makes a file durable that another program has written, since editors and shells rarely do. Errors are ignored: the
 * file may be a pipe or on a read-only volume, and is usable anyway.
 */
export async function syncTextFile(disk: Disk, path: string): Promise<void> {
  try {
    const { path: target, existing } = (await disk.followLinks?.(path)) ?? { path };
    if (existing?.isFile === false) return;
    await withFile(disk, target, { mode: "read" }, syncFile);
    for (const directory of new Set([target, path].map(dirname))) await disk.syncDirectory(directory);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}
