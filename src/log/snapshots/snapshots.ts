import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { KvorumError, kindOf } from "../../base/errors.ts";
import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";
import { type Disk, DiskError, type DiskFile } from "../../platform/disk/disk.ts";
import { noTrash, type Trash } from "../../platform/disk/trash.ts";
import type { Logger } from "../../platform/logger.ts";
import type { EntryId } from "../../raft/types.ts";
import { readSmallFile, replaceSmallFile } from "../directory/small-file.ts";
import { isOutOfSpace, removeIfExists } from "../file-helpers.ts";
import { publishFile } from "../replace-file.ts";
import { isRetainedName } from "../retention/retained-files.ts";
import { HeldSnapshot } from "./held-snapshot.ts";
import {
  type ChunkVisitor,
  readSnapshotFile,
  readSnapshotMeta,
  SnapshotFileWriter,
  type SnapshotMeta,
} from "./snapshot-file.ts";
import { ReceivedSnapshot, type SnapshotFinalizer, SnapshotWriter } from "./unfinished-snapshot.ts";
import { verifySnapshot } from "./verify-snapshot.ts";

export const manifest = "manifest.json";
const format = 1;
/** Maximum number of snapshots to retain: the newest, and one to fall back to. */
const retainedMax = 2;

/** May move a superseded snapshot elsewhere before it is removed. Never rejects. */
type Retain = (path: string) => Promise<void>;

/** A snapshot listed in the manifest. */
interface ManifestEntry {
  readonly file: string;
  readonly meta: SnapshotMeta;
}

/**
 * The snapshots of a data directory. A snapshot is committed once the manifest lists it:
 *
 *     new.partial ──write, sync──► rename ──► sync directory ──► update manifest ──► remove older snapshots
 */
export class SnapshotStore {
  readonly directory: string;
  /** Frees the space of removed snapshots and log segments. */
  readonly trash: Trash;
  /** The size of the snapshot that was last loaded or saved, or 0. */
  newestBytes = 0;
  readonly #disk: Disk;
  readonly #clock: Clock;
  /** The snapshots listed in the manifest, newest first. */
  #kept: readonly ManifestEntry[];
  /** The snapshots that have left the manifest but are still in the directory, by file name. */
  readonly #superseded = new Map<string, SnapshotMeta>();
  readonly #retain: Retain | undefined;
  /** Reference counts by file name, for the files being read or written. Cleanup must not remove them. */
  readonly #pins = new Map<string, number>();
  /** Snapshots found to be corrupt. They are removed as soon as a new snapshot is committed. */
  readonly #damaged = new WeakSet<SnapshotMeta>();
  /** Set after a failed rename or sync, when the directory's on-disk contents are unknown. */
  #hasFailed = false;
  /** Tail of the promise chain that serializes changes to the directory and the manifest. */
  #pendingChanges: Promise<unknown> = Promise.resolve();

  private constructor(
    disk: Disk,
    directory: string,
    clock: Clock,
    kept: readonly ManifestEntry[],
    trash: Trash,
    retain: Retain | undefined,
  ) {
    this.#retain = retain;
    this.trash = trash;
    this.#disk = disk;
    this.directory = directory;
    this.#clock = clock;
    this.#kept = kept;
  }

  /**
   * Opens the snapshot directory and removes files left by a crash. Rejects with KvorumError if a snapshot is
   * missing or corrupt and there is no other to fall back to, or if one was written by a newer release.
   */
  static async open(
    disk: Disk,
    directory: string,
    clock: Clock,
    logger: Logger,
    trash: Trash = noTrash,
    retain?: Retain,
  ): Promise<SnapshotStore> {
    await disk.makeDirectory(directory);
    const names = await snapshotNames(disk, directory);
    const kept: ManifestEntry[] = [];
    for (let file = names.shift(); file !== undefined; file = names.shift()) {
      try {
        kept.push({ file, meta: await metaOf(disk, join(directory, file)) });
      } catch (error) {
        const { message } = error as Error;
        // A snapshot of a newer release is never skipped: the user can start that release instead.
        if (kept.length + names.length === 0 || kindOf(error) === "newerRelease") throw error;
        logger.error(`${message}; there is another one`);
      }
    }
    const store = new SnapshotStore(disk, directory, clock, kept, trash, retain);
    await store.#removeOthers();
    return store;
  }

  /** The header of the newest snapshot; undefined if there is none. */
  newest(): SnapshotMeta | undefined {
    return this.#kept[0]?.meta;
  }

  /** The headers of all retained snapshots, newest first. */
  get all(): readonly SnapshotMeta[] {
    return this.#kept.map(({ meta }) => meta);
  }

  /** The headers of the snapshots in the directory that are not known to be damaged, including superseded ones. */
  get intact(): readonly SnapshotMeta[] {
    return [...this.all, ...this.#superseded.values()].filter((meta) => !this.isDamaged(meta));
  }

  /**
   * Last index of the oldest retained snapshot, up to which the log can be compacted. 0 if there is only one
   * snapshot, because startup may have to fall back to replaying the whole log.
   */
  get oldestIndex(): number {
    return this.#kept.length < retainedMax ? 0 : this.#kept.at(-1)!.meta.index;
  }

  /** Starts writing a snapshot. Rejects with DiskError, or with KvorumError if the disk has failed before. */
  async create(meta: SnapshotMeta): Promise<SnapshotWriter> {
    this.#checkNotFailed();
    // If the newest snapshot is marked as damaged, the whole directory may have been deleted, so recreate it.
    if (this.isDamaged(this.newest())) await this.#disk.makeDirectory(this.directory);
    const file = await this.#beginFile(partial);
    const frames = new SnapshotFileWriter(file, this.#clock);
    const finalizer = this.#finalizerOf(partial, (path, kept) => this.#keep(path, kept, frames.bytes));
    const writer = new SnapshotWriter(file, finalizer, frames);
    await writer.begin(meta);
    return writer;
  }

  /**
   * Starts receiving a snapshot from another member. A second call overwrites the first one's temporary file.
   * Rejects with the same errors as `create`.
   */
  async receive(): Promise<ReceivedSnapshot> {
    this.#checkNotFailed();
    // The file may grow faster than the trash shrinks.
    void this.trash.flush();
    const file = await this.#beginFile(received);
    const finalizer = this.#finalizerOf(received, (path, meta) => this.#keepReceived(path, meta));
    return new ReceivedSnapshot(file, finalizer, this.#disk);
  }

  /** Throws after a failed rename or sync, because a later sync may report success without being durable. */
  #checkNotFailed(): void {
    if (!this.#hasFailed) return;
    const advice = "repair the disk and restart the node";
    throw new KvorumError(
      "MISCONF",
      `${this.directory} could not be synced, so no snapshot is safe: ${advice}`,
    );
  }

  /** Creates the callbacks that commit (using `keep`) or discard the temporary file `name`. */
  #finalizerOf(name: string, keep: (path: string, meta: SnapshotMeta) => Promise<void>): SnapshotFinalizer {
    const path = join(this.directory, name);
    return {
      keep: async (meta) => {
        await this.#serialize(() => keep(path, meta));
        this.#pins.delete(name);
      },
      drop: async () => {
        this.#pins.delete(name);
        await removeIfExists(this.#disk, path);
      },
    };
  }

  /** Reads a whole snapshot and passes each chunk to `onChunk`. Rejects with KvorumError if it is corrupt. */
  async read(meta: SnapshotMeta, onChunk: ChunkVisitor, onProgress: (part: number) => void): Promise<void> {
    await readSnapshotFile(this.#disk, this.pathOf(meta), onChunk, (part, fileBytes) => {
      this.newestBytes = fileBytes;
      onProgress(part);
    });
  }

  /** Verifies a whole snapshot file. Rejects if it is corrupt, unreadable, or does not match `meta`. */
  async verify(meta: SnapshotMeta): Promise<void> {
    const unpin = this.pin(meta);
    const path = this.pathOf(meta);
    const { clusterId, index, term } = await verifySnapshot(this.#disk, path).finally(unpin);
    if (clusterId !== meta.clusterId || index !== meta.index || term !== meta.term)
      throw new KvorumError(
        "ERR",
        `${path} was replaced by a snapshot of cluster ${clusterId} up to entry ${index}`,
      );
  }

  markDamaged(meta: SnapshotMeta): void {
    this.#damaged.add(meta);
  }

  isDamaged(meta: SnapshotMeta | undefined): boolean {
    return meta !== undefined && this.#damaged.has(meta);
  }

  pathOf(meta: SnapshotMeta): string {
    return join(this.directory, fileOf(meta));
  }

  /** Removes all snapshots after the given log entry. Used when the caller has found them to be corrupt. */
  async fallBackTo({ index }: EntryId): Promise<void> {
    await this.#serialize(async () => {
      if (this.#kept.every(({ meta }) => meta.index <= index)) return;
      await this.#changeDirectory(() => this.#write(this.#kept.filter(({ meta }) => meta.index <= index)));
    });
  }

  /**
   * Removes all snapshots but the newest. Verifies it first, because startup will have no fallback. Resolves
   * with its last index, or 0 if there is no snapshot. Rejects with KvorumError if it is corrupt.
   */
  async keepNewest(): Promise<number> {
    const newest = this.#kept[0];
    if (newest === undefined) return 0;
    await verifySnapshot(this.#disk, this.pathOf(newest.meta)).catch((error: unknown) => {
      if (!(error instanceof DiskError && error.isPassing)) this.markDamaged(newest.meta);
      throw error;
    });
    await this.#serialize(async () => {
      if (this.#kept[0] === newest && this.#kept.length > 1)
        await this.#changeDirectory(() => this.#write([newest]));
    });
    return newest.meta.index;
  }

  /** Protects a snapshot's file from removal while it is being read. Returns a function that unpins it. */
  pin(meta: SnapshotMeta): () => Promise<void> {
    const file = fileOf(meta);
    this.#pins.set(file, (this.#pins.get(file) ?? 0) + 1);
    let isPinned = true;
    return async () => {
      if (!isPinned) return;
      isPinned = false;
      this.#pins.set(file, this.#pins.get(file)! - 1);
      if (this.#pins.get(file)! > 0) return;
      this.#pins.delete(file);
      // Remove just this file, unless it is still in the manifest or has been pinned again.
      await this.#serialize(async () => {
        if (this.#kept.some((kept) => kept.file === file) || this.#pins.has(file)) return;
        await this.#discard(file);
      });
    };
  }

  /** Opens a snapshot file for reading, and protects it from removal until the reader releases it. */
  async openPinned(meta: SnapshotMeta): Promise<HeldSnapshot> {
    const unpin = this.pin(meta);
    try {
      const file = await this.#disk.open(this.pathOf(meta), { mode: "read" });
      return new HeldSnapshot(meta, await file.size(), file, unpin);
    } catch (error) {
      await unpin();
      throw error;
    }
  }

  #serialize(change: () => Promise<void>): Promise<void> {
    const changeDone = this.#pendingChanges.then(change);
    this.#pendingChanges = changeDone.catch(() => {});
    return changeDone;
  }

  #keep(path: string, meta: SnapshotMeta, bytes: number): Promise<void> {
    // A newer snapshot was received meanwhile and the log restarts after it, so the entries that follow this
    // snapshot are no longer in the log.
    if (meta.index < (this.newest()?.index ?? 0)) {
      reached("own-snapshot-overtaken");
      const reason = `the snapshot up to entry ${meta.index} is outdated: a later one was received meanwhile`;
      return Promise.reject(new KvorumError("ERR", reason));
    }
    const file = fileOf(meta);
    this.newestBytes = bytes;
    const others = this.#kept.filter((kept) => kept.file !== file && !this.isDamaged(kept.meta));
    return this.#commitFile(path, file, [{ file, meta }, ...others].slice(0, retainedMax));
  }

  /**
   * Makes the received snapshot the only one. The log restarts after it, so it lacks the entries that would
   * have to be replayed after an older snapshot.
   */
  #keepReceived(path: string, meta: SnapshotMeta): Promise<void> {
    const file = fileOf(meta);
    return this.#commitFile(path, file, [{ file, meta }]);
  }

  async #commitFile(path: string, file: string, kept: readonly ManifestEntry[]): Promise<void> {
    await this.#changeDirectory(async () => {
      await publishFile(this.#disk, path, join(this.directory, file));
      await this.trash.renamed(join(this.directory, file));
      await this.#write(kept);
    });
  }

  /** Makes a change that must be durable. If it fails permanently, all later changes are rejected. */
  async #changeDirectory(change: () => Promise<void>): Promise<void> {
    this.#checkNotFailed();
    try {
      await change();
    } catch (error) {
      // Lack of space and transient errors can be retried. After any other error the directory's on-disk
      // contents are unknown.
      this.#hasFailed ||= !isOutOfSpace(error) && !(error instanceof DiskError && error.isPassing);
      throw error;
    }
  }

  async #write(kept: readonly ManifestEntry[]): Promise<void> {
    const snapshots = kept.map(({ file }) => file);
    await replaceSmallFile(this.#disk, this.directory, manifest, { format, snapshots });
    for (const { file, meta } of this.#kept) this.#superseded.set(file, meta);
    for (const { file } of kept) this.#superseded.delete(file);
    this.#kept = kept;
    await this.#removeOthers();
  }

  /**
   * Creates and pins the temporary file for a new snapshot. This is serialized with other changes, or an
   * earlier cleanup still in progress could remove it.
   */
  async #beginFile(name: string): Promise<DiskFile> {
    const path = join(this.directory, name);
    const files: DiskFile[] = [];
    this.#pins.set(name, 1);
    await this.#serialize(async () => {
      await removeIfExists(this.#disk, path);
      files.push(await this.#disk.open(path, { mode: "create" }));
    });
    return files[0]!;
  }

  async #removeOthers(): Promise<void> {
    for (const name of await this.#disk.list(this.directory)) {
      // Check each file just before removing it, because a new snapshot may have started in the meantime.
      const isWanted =
        name === manifest || this.#pins.has(name) || this.#kept.some(({ file }) => file === name);
      if (!isWanted) await this.#discard(name);
    }
  }

  /** Removes a file that the manifest does not list. If a crash undoes that, startup repeats it. */
  async #discard(name: string): Promise<void> {
    assert(!this.#kept.some(({ file }) => file === name), "a snapshot in the manifest is not removed");
    assert(!this.#pins.has(name), "a snapshot that is in use is not removed");
    const path = join(this.directory, name);
    // A snapshot after the newest one was never committed, or has failed to load.
    const isOlder = isRetainedName(name) && name < (this.#kept[0]?.file ?? "");
    const isDamaged = this.isDamaged(this.#superseded.get(name));
    this.#superseded.delete(name);
    if (isOlder && !isDamaged) await this.#retain?.(path);
    return this.trash.discard(path, () => removeIfExists(this.#disk, path));
  }
}

/**
 * Returns the file names listed in the manifest, newest first. Rejects with the same errors as
 * `readSmallFile`.
 */
export async function snapshotNames(disk: Disk, directory: string): Promise<string[]> {
  const value = await readSmallFile(disk, directory, manifest, format);
  return [...((value?.snapshots ?? []) as readonly string[])];
}

const partial = "new.partial";
const received = "received.partial";

/** File name of a snapshot. The names sort by log index. */
function fileOf({ index }: SnapshotMeta): string {
  return `${index.toString(16).padStart(16, "0")}.snapshot`;
}

async function metaOf(disk: Disk, path: string): Promise<SnapshotMeta> {
  try {
    return await readSnapshotMeta(disk, path);
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw new KvorumError(
      "ERR",
      `snapshot ${path} cannot be read (${(error as Error).message}); restore a backup`,
    );
  }
}
