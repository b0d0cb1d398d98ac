import { dirname, join } from "node:path";
import { UsageError } from "../base/errors.ts";
import { isCode, removeIfExists } from "../log/file-helpers.ts";
import { backupExtension } from "../log/snapshots/backup-name.ts";
import { systemClock } from "../platform/clock.ts";
import type { FileSource } from "../platform/disk/disk.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { S3Bucket } from "../platform/s3/bucket.ts";
import { isS3Code } from "../platform/s3/errors.ts";
import { isS3, parseS3Location, s3AccessOf, s3KeysMissing } from "../platform/s3/location.ts";
import { type ArchiveListing, archiveInBucket, archiveInDirectory } from "./archive-listing.ts";
import { filesOfSet, isFileOfSet } from "./set-names.ts";

/** A path or S3 URL that names a backup or a directory of backups. */
export interface BackupLocation {
  /** The path or URL as the user gave it. */
  readonly path: string;
  /** Opens `path`, or any of `files`. */
  readonly source: FileSource;
  /** The paths or URLs in the directory or set, or undefined if the location is a single file. */
  readonly files: readonly string[] | undefined;
  /** Present if the location is a directory with an archived log. */
  readonly archive?: ArchiveListing | undefined;
}

export interface WritableLocation extends BackupLocation {
  /** Deletes a backup or an archived file, if it exists. */
  readonly remove: (file: string) => Promise<void>;
  /** Makes the deletions durable. Absent for a bucket, where they already are. */
  readonly sync?: () => Promise<unknown>;
}

/** Determines whether a path or S3 URL names a directory or a set of shard backups, and lists it if so. */
export async function locateBackups(path: string): Promise<WritableLocation> {
  if (isS3(path)) return locateInBucket(path);
  const changed = new Set<string>();
  const remove = (file: string): Promise<void> => {
    changed.add(dirname(file));
    return removeIfExists(systemDisk, file);
  };
  const sync = (): Promise<unknown> => Promise.all(Array.from(changed, systemDisk.syncDirectory));
  const local = { path, source: systemDisk, remove, sync };
  try {
    const files = (await systemDisk.list(path)).map((name) => join(path, name));
    return { ...local, files, archive: await archiveInDirectory(path) };
  } catch (error) {
    const set = isCode(error, "ENOENT") ? await filesOfSet(path) : [];
    if (set.length > 0) return { ...local, files: set };
    if (!isCode(error, "ENOTDIR")) throw error;
    return { ...local, files: undefined };
  }
}

async function locateInBucket(path: string): Promise<WritableLocation> {
  const location = parseS3Location(path);
  if (location === undefined)
    throw new UsageError(
      `expected s3://BUCKET/FOLDER or s3://BUCKET/FOLDER/NAME.kvorum, got ${path}; a bucket name has 3 to 63 lowercase letters, digits, dots or hyphens`,
    );
  const access = s3AccessOf(process.env);
  if (access === undefined) throw new UsageError(s3KeysMissing);
  const bucket = new S3Bucket(location.bucket, access, systemClock);
  const root = `s3://${location.bucket}/`;
  const source: FileSource = { open: (url) => bucket.open(url.slice(root.length)) };
  const urlOf = (key: string): string => `${root}${key}`;
  const remote = { path, source, remove: (url: string) => bucket.remove(url.slice(root.length)) };
  const { key } = location;
  if (key.endsWith(backupExtension)) return { ...remote, files: (await keysOfSet(bucket, key))?.map(urlOf) };
  const isFolder = key === "" || key.endsWith("/");
  const prefix = isFolder ? key : `${key}/`;
  const objects = await bucket.listFolder(prefix).catch((error: unknown) => {
    // Credentials that may read an object need not be allowed to list the bucket.
    if (!isFolder && isS3Code(error, "AccessDenied")) return [];
    throw error;
  });
  const archive = await archiveInBucket(bucket, root, prefix);
  if (!isFolder && objects.length === 0 && archive === undefined) return { ...remote, files: undefined };
  return { ...remote, files: objects.map(({ name }) => urlOf(`${prefix}${name}`)), archive };
}

/** Returns the keys of the shards of the backup `key`, or undefined if `key` is to be read as an object. */
async function keysOfSet(bucket: S3Bucket, key: string): Promise<string[] | undefined> {
  // Listing may be denied. Any other problem is reported when the object is read.
  const keys = await bucket.list(key.slice(0, -backupExtension.length)).catch((): string[] => []);
  const set = keys.filter((found) => isFileOfSet(found, key));
  return set.length === 0 || keys.includes(key) ? undefined : set;
}
