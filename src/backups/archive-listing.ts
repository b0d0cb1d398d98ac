import { join, sep } from "node:path";
import { archiveFolder, parseArchiveName } from "../log/archive/archive-name.ts";
import { isCode } from "../log/file-helpers.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import type { S3Bucket } from "../platform/s3/bucket.ts";
import { isS3Code } from "../platform/s3/errors.ts";

/** Receives a path or URL. The listing pauses until the result has resolved. */
type Visitor = (file: string) => Promise<void> | void;

/** The files in an archive's folder, in any order. There may be millions, so they are streamed on demand. */
export interface ArchiveListing {
  forEach(visit: Visitor): Promise<void> | void;
}

/** Resolves with undefined if a backup directory has no archived log. */
export async function archiveInDirectory(directory: string): Promise<ArchiveListing | undefined> {
  const folder = join(directory, archiveFolder);
  async function forEach(visit: Visitor): Promise<void> {
    for await (const names of systemDisk.scan!(folder))
      for (const name of names) await visit(`${folder}${sep}${name}`);
  }
  try {
    for await (const names of systemDisk.scan!(folder)) if (names.some(parseArchiveName)) return { forEach };
  } catch (error) {
    // Another program may own a file or folder with that name.
    if (!isCode(error, "ENOENT", "ENOTDIR", "EACCES")) throw error;
  }
  return undefined;
}

/** Resolves with undefined if there is no archived log under `prefix`. `root` is the URL of the bucket. */
export async function archiveInBucket(
  bucket: S3Bucket,
  root: string,
  prefix: string,
): Promise<ArchiveListing | undefined> {
  const folder = `${prefix}${archiveFolder}/`;
  async function forEach(visit: Visitor): Promise<void> {
    // Ranges of names cannot be listed concurrently, because not every server lists in the order of the names.
    for await (const { objects } of bucket.folderPages(folder))
      for (const { name } of objects) await visit(`${root}${folder}${name}`);
  }
  try {
    for await (const { objects } of bucket.folderPages(folder))
      if (objects.some(({ name }) => parseArchiveName(name))) return { forEach };
  } catch (error) {
    if (!isS3Code(error, "AccessDenied")) throw error;
  }
  return undefined;
}
