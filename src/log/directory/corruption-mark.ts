import { join } from "node:path";
import type { Disk } from "../../platform/disk/disk.ts";
import { removeIfExists } from "../file-helpers.ts";
import { readSmallFile, replaceSmallFile } from "./small-file.ts";

/**
 * Marker file that is written when the hash of a member's data differs from that of the majority of members,
 * and removed once the member is repaired. It prevents a restart from serving the bad data.
 */
export const corruptionFile = "corrupt.json";
const format = 1;

/** The log index at which the state differed from the majority's; undefined if the directory is not marked. */
export async function readCorruptionMark(disk: Disk, directory: string): Promise<number | undefined> {
  const file = await readSmallFile(disk, directory, corruptionFile, format);
  return file && Number(file.index);
}

/** Writes the mark, or removes it if `index` is undefined. Durable when this resolves. */
export async function saveCorruptionMark(
  disk: Disk,
  directory: string,
  index: number | undefined,
): Promise<void> {
  if (index !== undefined) return replaceSmallFile(disk, directory, corruptionFile, { format, index });
  await removeIfExists(disk, join(directory, corruptionFile));
  await disk.syncDirectory(directory);
}
