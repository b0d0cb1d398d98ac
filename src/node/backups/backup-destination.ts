import { join } from "node:path";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { isCode, removeIfExists, writeTo } from "../../log/file-helpers.ts";
import { writeNewFile } from "../../log/new-file.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { verifySnapshot } from "../../log/snapshots/verify-snapshot.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk, DiskFile, ReadableFile } from "../../platform/disk/disk.ts";
import { S3Bucket } from "../../platform/s3/bucket.ts";
import { parseS3Location, type S3Access, s3KeysMissing } from "../../platform/s3/location.ts";
import type { HeldSnapshot } from "../../replica/contract.ts";
import { readBackup, verifyBackup } from "../../server/take-backup.ts";

/** The first names of a listing, in order. */
interface NamePage {
  readonly names: readonly string[];
  readonly hasMore: boolean;
  /** The last name of the whole listing, unless that would need more requests. Partial files do not count. */
  readonly last: string | undefined;
}

/** The directory or bucket where a node stores its backups. Other files there are left alone. */
export interface BackupDestination {
  /** A bucket is billed per request. Unlike a directory, it can start a listing at any name without extra work. */
  readonly isBucket: boolean;
  /** Lists the names that start with `prefix` and sort after `after`. Memory use does not depend on their number. */
  list(prefix: string, after: string): Promise<NamePage>;
  /**
   * Writes and verifies a backup atomically. Calls `throwIfClosed` periodically, which throws if the node is
   * stopping. `isOwn` returns whether a name belongs to one of this node's backups.
   */
  write(
    name: string,
    snapshot: HeldSnapshot,
    throwIfClosed: () => void,
    isOwn: (name: string) => boolean,
  ): Promise<SnapshotMeta>;
  /** Writes a file atomically, replacing one with the same name. */
  put(name: string, content: Buffer): Promise<void>;
  open(name: string): Promise<ReadableFile>;
  remove(name: string): Promise<void>;
  /** Aborts operations in flight. */
  close(): void;
}

/** Returns the destination that the setting `backup-dir` names. */
export function backupDestinationOf(
  directory: string,
  access: S3Access | undefined,
  { disk, clock }: { readonly disk: Disk; readonly clock: Clock },
): BackupDestination {
  const location = parseS3Location(directory);
  if (location === undefined) return new BackupDirectory(directory, disk);
  if (access === undefined) throw new KvorumError("ERR", s3KeysMissing);
  const folder = location.key === "" || location.key.endsWith("/") ? location.key : `${location.key}/`;
  return new BackupBucket(new S3Bucket(location.bucket, access, clock), folder);
}

/** Yields all names that start with `prefix` and sort after `after`, in order. */
export async function* namesIn(
  destination: BackupDestination,
  prefix: string,
  after: string = "",
): AsyncGenerator<string> {
  let page: NamePage | undefined;
  do {
    page = await destination.list(prefix, page?.names.at(-1) ?? after);
    yield* page.names;
  } while (page.hasMore);
}

/** Selects the first names from a listing in any order. */
async function firstPageOf(
  batches: AsyncIterable<string[]> | Iterable<Promise<string[]>>,
  prefix: string,
  after: string,
): Promise<NamePage> {
  const names: string[] = [];
  let last: string | undefined;
  let firstOmitted: string | undefined;
  const trim = (): void => {
    firstOmitted = names.sort().splice(limits.archivePageNames)[0] ?? firstOmitted;
  };
  for await (const batch of batches) {
    for (const name of batch) {
      if (!name.startsWith(prefix) || name <= after) continue;
      if (name > (last ?? "") && !name.endsWith(".partial")) last = name;
      if (firstOmitted === undefined || name < firstOmitted) names.push(name);
    }
    if (names.length >= 2 * limits.archivePageNames) trim();
  }
  trim();
  return { names, hasMore: firstOmitted !== undefined, last };
}

class BackupDirectory implements BackupDestination {
  readonly isBucket = false;
  readonly #path: string;
  readonly #disk: Disk;

  constructor(path: string, disk: Disk) {
    this.#path = path;
    this.#disk = disk;
  }

  list(prefix: string, after: string): Promise<NamePage> {
    const batches = this.#disk.scan?.(this.#path) ?? [this.#disk.list(this.#path)];
    return firstPageOf(batches, prefix, after).catch((error: unknown) => {
      if (!isCode(error, "ENOENT")) throw error;
      return { names: [], hasMore: false, last: undefined };
    });
  }

  async write(
    name: string,
    snapshot: HeldSnapshot,
    throwIfClosed: () => void,
    isOwn: (name: string) => boolean,
  ): Promise<SnapshotMeta> {
    const disk = this.#disk;
    await disk.makeDirectory(this.#path);
    // Remove partial files left by a crash, because no later backup overwrites them.
    for await (const found of namesIn(this, ""))
      if (found.endsWith(".partial") && isOwn(found.slice(0, -".partial".length))) await this.remove(found);
    return writeNewFile({
      disk,
      file: join(this.#path, name),
      isForced: true,
      fill: (out) => copy(snapshot, out, throwIfClosed),
      check: (partial) => verifySnapshot(disk, partial, throwIfClosed),
    });
  }

  async put(name: string, content: Buffer): Promise<void> {
    await this.#disk.makeDirectory(this.#path);
    await writeNewFile({
      disk: this.#disk,
      file: join(this.#path, name),
      isForced: true,
      fill: (out) => writeTo(out, [content], 0),
      check: async () => {},
    });
  }

  open(name: string): Promise<ReadableFile> {
    return this.#disk.open(join(this.#path, name), { mode: "read" });
  }

  remove(name: string): Promise<void> {
    return removeIfExists(this.#disk, join(this.#path, name));
  }

  close(): void {}
}

class BackupBucket implements BackupDestination {
  readonly isBucket = true;
  readonly #bucket: S3Bucket;
  /** The key prefix of all backups: empty, or ending with "/". */
  readonly #folder: string;
  /** Whether the server has always listed in the order of the names. */
  #isSorted = true;

  constructor(bucket: S3Bucket, folder: string) {
    this.#bucket = bucket;
    this.#folder = folder;
  }

  async list(prefix: string, after: string): Promise<NamePage> {
    let isComplete = false;
    const batches = this.#batches(prefix, after, () => {
      isComplete = true;
    });
    const page = await firstPageOf(batches, prefix, after);
    return isComplete ? page : { names: page.names, hasMore: true, last: undefined };
  }

  /** Yields the first names after `after`, or all if the server does not sort them. Calls `onEnd` if none remain. */
  async *#batches(prefix: string, after: string, onEnd: () => void): AsyncGenerator<string[]> {
    // rclone lists by modification time. It reveals that by ignoring a start that is not an existing key.
    let previous = after && `${after}!`;
    for await (const { objects, hasMore } of this.#bucket.folderPages(this.#folder, prefix, previous)) {
      for (const { name } of objects) {
        this.#isSorted &&= name > previous;
        previous = name;
      }
      // An empty object must not count as one of the backups to keep, whatever its name.
      const names = objects.filter(({ isEmpty }) => !isEmpty).map(({ name }) => name);
      yield names;
      if (hasMore && this.#isSorted && names.length > 0) return;
    }
    onEnd();
  }

  /** Verifies the snapshot, then uploads it. The S3 server verifies the checksum of each part. */
  async write(
    name: string,
    snapshot: HeldSnapshot,
    throwIfClosed: () => void,
    isOwn: (name: string) => boolean,
  ): Promise<SnapshotMeta> {
    const meta = await verifyBackup(snapshot, throwIfClosed);
    // Abort this node's unfinished multipart uploads. Errors are ignored, since some servers cannot list
    // them. If the bucket is unusable, the upload below fails.
    await this.#bucket
      .dropUnfinished(this.#folder, (key) => isOwn(key.slice(this.#folder.length)))
      .catch(() => {});
    await this.#bucket.upload(`${this.#folder}${name}`, snapshot.bytes, (at, into) => {
      throwIfClosed();
      return readBackup(snapshot, at, into);
    });
    return meta;
  }

  put(name: string, content: Buffer): Promise<void> {
    return this.#bucket.upload(`${this.#folder}${name}`, content.length, async (at, into) =>
      into.subarray(0, content.copy(into, 0, at)),
    );
  }

  open(name: string): Promise<ReadableFile> {
    return this.#bucket.open(`${this.#folder}${name}`);
  }

  remove(name: string): Promise<void> {
    return this.#bucket.remove(`${this.#folder}${name}`);
  }

  close(): void {
    this.#bucket.close();
  }
}

async function copy(snapshot: HeldSnapshot, out: DiskFile, throwIfClosed: () => void): Promise<void> {
  const buffer = Buffer.allocUnsafeSlow(limits.backupReadBytesMax);
  for (let at = 0; at < snapshot.bytes;) {
    throwIfClosed();
    const chunk = await readBackup(snapshot, at, buffer);
    await writeTo(out, [chunk], at);
    at += chunk.length;
  }
}
