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
  /** Each page depends on the previous one, so the files of different members are listed concurrently. */
  async function listAfter(after: string, visit: Visitor): Promise<void> {
    let end: string | undefined;
    let rest: Promise<void> | undefined;
    for await (const { objects, hasMore } of bucket.folderPages(folder, "", after)) {
      const last = hasMore && end === undefined && parseArchiveName(objects.at(-1)?.name ?? "");
      if (last) {
        end = `${last.nodeId}-${last.clusterId}~`;
        rest = listAfter(end, visit);
        // Avoid an unhandled rejection. The error is thrown when it is awaited below.
        rest.catch(() => {});
      }
      for (const { name } of objects) {
        if (end !== undefined && name > end) return rest;
        await visit(`${root}${folder}${name}`);
      }
    }
    return rest;
  }
  try {
    for await (const { objects } of bucket.folderPages(folder))
      if (objects.some(({ name }) => parseArchiveName(name)))
        return { forEach: (visit) => listAfter("", visit) };
  } catch (error) {
    if (!isS3Code(error, "AccessDenied")) throw error;
  }
  return undefined;
}
