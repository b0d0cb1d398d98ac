import { KvorumError } from "../base/errors.ts";
import type { Disk, DiskFile } from "../platform/disk/disk.ts";
import { isCode, removeIfExists, withFile } from "./file-helpers.ts";
import { publishFile, writeTemporary } from "./replace-file.ts";

export interface NewFile<Result> {
  readonly disk: Disk;
  readonly file: string;
  /** Whether to overwrite an existing file. */
  readonly isForced: boolean;
  /** Writes the content. */
  readonly fill: (out: DiskFile) => Promise<void>;
  /** Called with the complete temporary file, which gets its final name only if this resolves. */
  readonly check: (partial: string) => Promise<Result>;
}

/**
 * Writes a file under a temporary name, verifies it and renames it. Removes the temporary file if any step
 * fails.
 */
export async function writeNewFile<Result>(options: NewFile<Result>): Promise<Result> {
  const result = await writePartial(options);
  await renamePartial(options, partialOf(options.file));
  return result;
}

/** Returns the temporary name under which a file is written. */
export function partialOf(file: string): string {
  return `${file}.partial`;
}

/** Writes and verifies a file under its temporary name. Removes it if any step fails. */
export async function writePartial<Result>(options: NewFile<Result>): Promise<Result> {
  const { disk, file, isForced, fill, check } = options;
  const partial = partialOf(file);
  if (isForced) await removeIfExists(disk, partial);
  let result: Result | undefined;
  const beforeRename = async (): Promise<void> => {
    result = await check(partial);
  };
  await writeTemporary(disk, { temporary: partial, fill, beforeRename }).catch((error: unknown) => {
    if (!isCode(error, "EEXIST")) throw error;
    const reason = "another command is writing it, or was interrupted";
    throw new KvorumError("ERR", `${partial} exists: ${reason}; remove it, or replace it with --force`);
  });
  return result as Result;
}

/** Durably renames a temporary file to `file`. Removes it if that fails. */
export async function renamePartial(
  { disk, file, isForced }: Pick<NewFile<unknown>, "disk" | "file" | "isForced">,
  partial: string,
): Promise<void> {
  try {
    if (!isForced) await refuseExisting(disk, file);
    await publishFile(disk, partial, file);
  } catch (error) {
    await removeIfExists(disk, partial);
    throw error;
  }
}

/** Throws KvorumError if there is a file with this name. */
export async function refuseExisting(disk: Disk, file: string): Promise<void> {
  try {
    await withFile(disk, file, { mode: "read" }, async () => {});
  } catch (error) {
    if (isCode(error, "ENOENT")) return;
    throw error;
  }
  throw new KvorumError("ERR", `${file} exists: choose another name, or replace it with --force`);
}
