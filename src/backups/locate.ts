import { basename, join } from "node:path";
import { UsageError } from "../base/errors.ts";
import { archiveFolder, parseArchiveName } from "../log/archive/archive-name.ts";
import { isCode } from "../log/file-helpers.ts";
import { backupExtension } from "../log/snapshots/backup-name.ts";
import { systemClock } from "../platform/clock.ts";
import type { FileSource } from "../platform/disk/disk.ts";
import { systemDisk } from "../platform/disk/disk-system.ts";
import { S3Bucket } from "../platform/s3/bucket.ts";
import { isS3Code } from "../platform/s3/errors.ts";
import { isS3, parseS3Location, s3AccessOf, s3KeysMissing } from "../platform/s3/location.ts";
import { filesOfSet, isFileOfSet } from "./set-names.ts";

/** A path or S3 URL that names a backup or a directory of backups. */
export interface BackupLocation {
  /** The path or URL as the user gave it. */
  readonly path: string;
  /** Opens `path`, or any of `files`. */
  readonly source: FileSource;
  /** The paths or URLs in the directory or set, or undefined if the location is a single file. */
  readonly files: readonly string[] | undefined;
  /** The paths or URLs of the archived log files, if the location is a directory. */
  readonly archive?: readonly string[];
}

/** Determines whether a path or S3 URL names a directory or a set of shard backups, and lists it if so. */
export async function locateBackups(path: string): Promise<BackupLocation> {
  if (isS3(path)) return locateInBucket(path);
  try {
    return { path, source: systemDisk, files: await pathsIn(path), archive: await archiveIn(path) };
  } catch (error) {
    const set = isCode(error, "ENOENT") ? await filesOfSet(path) : [];
    if (set.length > 0) return { path, source: systemDisk, files: set };
    if (!isCode(error, "ENOTDIR")) throw error;
    return { path, source: systemDisk, files: undefined };
  }
}

async function pathsIn(directory: string): Promise<string[]> {
  return (await systemDisk.list(directory)).map((name) => join(directory, name));
}

async function archiveIn(directory: string): Promise<string[]> {
  try {
    return (await pathsIn(join(directory, archiveFolder))).filter(isArchiveFile);
  } catch (error) {
    // Another program may own a file or folder with that name.
    if (isCode(error, "ENOENT", "ENOTDIR", "EACCES")) return [];
    throw error;
  }
}

function isArchiveFile(path: string): boolean {
  return parseArchiveName(basename(path)) !== undefined;
}

/** Objects are streamed from the bucket, so no disk space is needed for a local copy. */
async function locateInBucket(path: string): Promise<BackupLocation> {
  const location = parseS3Location(path);
  if (location === undefined)
    throw new UsageError(`expected s3://BUCKET/FOLDER or s3://BUCKET/FOLDER/NAME.kvorum, got ${path}`);
  const access = s3AccessOf(process.env);
  if (access === undefined) throw new UsageError(s3KeysMissing);
  const bucket = new S3Bucket(location.bucket, access, systemClock);
  const root = `s3://${location.bucket}/`;
  const source: FileSource = { open: (url) => bucket.open(url.slice(root.length)) };
  const urlOf = (key: string): string => `${root}${key}`;
  if (location.key.endsWith(backupExtension))
    return { path, source, files: (await keysOfSet(bucket, location.key))?.map(urlOf) };
  const folder = await keysInFolder(bucket, location.key);
  return { path, source, files: folder?.files.map(urlOf), archive: folder?.archive.map(urlOf) ?? [] };
}

/** Returns the keys of the shards of the backup `key`, or undefined if `key` is to be read as an object. */
async function keysOfSet(bucket: S3Bucket, key: string): Promise<string[] | undefined> {
  // Listing may be denied. Any other problem is reported when the object is read.
  const keys = await bucket.list(key.slice(0, -backupExtension.length)).catch((): string[] => []);
  const set = keys.filter((found) => isFileOfSet(found, key));
  return set.length === 0 || keys.includes(key) ? undefined : set;
}

/** Returns the keys in the folder `key` and in its log archive, or undefined if `key` is to be read as an object. */
async function keysInFolder(
  bucket: S3Bucket,
  key: string,
): Promise<Record<"files" | "archive", string[]> | undefined> {
  const isFolder = key === "" || key.endsWith("/");
  const prefix = isFolder ? key : `${key}/`;
  async function keysIn(folder: string, mayBeDenied: boolean): Promise<string[]> {
    const objects = await bucket.listFolder(folder).catch((error: unknown) => {
      if (mayBeDenied && isS3Code(error, "AccessDenied")) return [];
      throw error;
    });
    return objects.map(({ name }) => `${folder}${name}`);
  }
  // Credentials that may read an object need not be allowed to list the bucket.
  const files = await keysIn(prefix, !isFolder);
  const archive = (await keysIn(`${prefix}${archiveFolder}/`, true)).filter(isArchiveFile);
  return isFolder || files.length + archive.length > 0 ? { files, archive } : undefined;
}
