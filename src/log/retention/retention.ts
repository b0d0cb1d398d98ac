import { basename, join } from "node:path";
import { limits } from "../../base/limits.ts";
import { type Disk, DiskError } from "../../platform/disk/disk.ts";
import type { Trash } from "../../platform/disk/trash.ts";
import type { Logger } from "../../platform/logger.ts";
import { readSmallFile, replaceSmallFile } from "../directory/small-file.ts";
import { listIfExists, removeIfExists } from "../file-helpers.ts";
import type { SnapshotMeta } from "../snapshots/snapshot-file.ts";
import type { LogStart } from "../wal/wal.ts";
import { reserveFor, retainedBytesMax } from "./budget.ts";
import { type Neighbor, Neighbors } from "./neighbors.ts";
import { type Base, bytesOf, planRetention, type RetainedFile } from "./plan.ts";
import { baseOf, describeFile, firstCommandMs, isRetainedName, retainedFolder } from "./retained-files.ts";

export interface RetentionSettings {
  /** How far back recovery should reach; 0 disables retention. */
  readonly windowMs: number;
  /** The size limit of the retained files; 0 derives it from the disk. */
  readonly bytesMax: number;
  /** The data directory of the machine, whose shards share their volume; absent for a node without a supervisor. */
  readonly machineDirectory?: string;
}

export interface RetentionParts {
  readonly disk: Disk;
  readonly trash: Trash;
  readonly logger: Logger;
  /** The data directory. */
  readonly directory: string;
}

/** The state of the member at one moment. */
export interface LiveState {
  readonly log: LogStart;
  readonly snapshots: readonly SnapshotMeta[];
  readonly nowMs: number;
  /** The size of the data in memory. */
  readonly dataBytes: number;
}

type DeletionReason = "the disk is full" | "their snapshots may contain corrupt data";

/** Preserves `LogStart.resetIndex` after the segment with the base record has left the log. */
const resetFile = "reset.json";
const format = 1;

/**
 * Keeps the segments and snapshots that compaction would delete, for point-in-time recovery. The member does not
 * depend on them, so no operation on them rejects. Operations run one at a time, in the order of their calls.
 */
export class Retention {
  /** The size of the retained files after the last `prune`. */
  bytes = 0;
  /** The free disk space at the last `prune` that found retained files. */
  freeBytes: number = Number.POSITIVE_INFINITY;
  /** The oldest state from which every later one can be rebuilt; undefined if that is not known. */
  oldest: Base | undefined;
  /** Whether there may be retained files, or `oldest` is outdated because they were deleted. */
  needsPruning = true;
  /** While this is set, no more files are retained. */
  isLowOnSpace = false;
  /** Whether files within the time window were lost to the size limit, a full disk or a disk error since startup. */
  #wasTruncated = false;
  readonly #settings: RetentionSettings;
  readonly #parts: RetentionParts;
  readonly #folder: string;
  /** The headers that have been read, by file name. */
  #files = new Map<string, RetainedFile>();
  #mayHaveFiles = true;
  readonly #neighbors: Neighbors;
  #neighborsMayHaveFiles: boolean;
  /** Since when the volume has had less than the minimum of free space; undefined if it has enough. */
  #shortSinceMs: number | undefined;
  /** The `freeSpace` in progress. Calls that run out of space together share it. */
  #freeing: Promise<void> | undefined;
  /** Set while files cannot be pruned. No more are retained then, because nothing would limit their size. */
  #hasFailed = false;
  #savedResetIndex: number | undefined;
  #firstCommandMs: number | undefined;
  #lastError = "";
  #queue: Promise<void> = Promise.resolve();

  constructor(settings: RetentionSettings, parts: RetentionParts) {
    this.#settings = settings;
    this.#parts = parts;
    this.#folder = join(parts.directory, retainedFolder);
    this.#neighbors = new Neighbors(parts.disk, parts.directory, settings.machineDirectory);
    this.#neighborsMayHaveFiles = settings.machineDirectory !== undefined;
  }

  /** Whether recovery reaches back less far than configured, for another reason than the age of the directory. */
  isShort(nowMs: number): boolean {
    return this.#wasTruncated && (this.oldest?.wallMs ?? nowMs) > nowMs - this.#settings.windowMs;
  }

  /**
   * Tries to move a segment or snapshot to the retained files. The caller then removes `path` if it still exists.
   * Call this no later than the file disappears from `LiveState`.
   */
  retain(path: string, resetIndex: number = 0): Promise<void> {
    if (this.#settings.windowMs === 0) return Promise.resolve();
    if (this.isLowOnSpace || this.#hasFailed) {
      this.#wasTruncated = true;
      return Promise.resolve();
    }
    const { disk, trash } = this.#parts;
    const to = join(this.#folder, basename(path));
    return this.#enqueue(async () => {
      await disk.makeDirectory(this.#folder);
      if (resetIndex > (await this.#readResetIndex())) {
        await replaceSmallFile(disk, this.#folder, resetFile, { format, index: resetIndex });
        this.#savedResetIndex = resetIndex;
      }
      this.#mayHaveFiles = true;
      this.needsPruning = true;
      this.#files.delete(basename(path));
      await trash.move(path, to, () => disk.rename(path, to));
      await disk.syncDirectory(this.#folder).catch(async (error: unknown) => {
        // A crash could undo the move, and leave a gap in the log. The caller's removal is durable instead.
        await disk.rename(to, path);
        throw error;
      });
    });
  }

  /** Deletes the files that are too old, unusable or over the limit, and updates `bytes` and `oldest`. */
  prune(live: LiveState): Promise<void> {
    return this.#enqueue(async () => {
      try {
        await this.#prune(live);
        this.#hasFailed = false;
      } catch (error) {
        this.#hasFailed = !(error instanceof DiskError && error.isPassing);
        this.needsPruning = true;
        this.oldest = undefined;
        throw error;
      }
    });
  }

  /** Returns the free space of the volume, plus the retained files of all shards on it. */
  async availableBytes(): Promise<number> {
    const { disk, directory } = this.#parts;
    const neighbors = await this.#measureNeighbors();
    return neighbors.reduce(
      (sum, { retainedBytes }) => sum + retainedBytes,
      this.bytes + (await disk.freeBytes(directory)),
    );
  }

  /**
   * Deletes the largest retained log on a full volume, even that of another shard, because the write cannot wait
   * for its owner. Returns undefined if there is none.
   */
  freeSpace(): Promise<void> | undefined {
    if (!this.#mayHaveFiles && !this.#neighborsMayHaveFiles) return undefined;
    this.#freeing ??= this.#enqueue(async () => {
      const [largest] = (await this.#measureNeighbors()).sort((a, b) => b.retainedBytes - a.retainedBytes);
      // `bytes` is not known before the first pruning.
      const ownBytes = largest && this.#mayHaveFiles ? await this.#neighbors.bytesIn(this.#folder) : 0;
      if (largest === undefined || largest.retainedBytes <= ownBytes) return this.#clear("the disk is full");
      await this.#deleteFiles(largest.folder, "the disk is full").catch((error: unknown) => {
        this.#neighborsMayHaveFiles = false;
        this.#report(error);
        return this.#clear("the disk is full");
      });
    }).finally(() => {
      this.#freeing = undefined;
    });
    return this.#freeing;
  }

  /** Deletes all retained files of this member, after its data was found to be corrupt. */
  clear(): Promise<void> {
    return this.#enqueue(() => this.#clear("their snapshots may contain corrupt data"));
  }

  /** Resolves when all operations have ended. */
  settled(): Promise<void> {
    return this.#queue;
  }

  async #prune(live: LiveState): Promise<void> {
    const { log, snapshots, nowMs } = live;
    const { disk, trash } = this.#parts;
    const names = await this.#list(this.#folder);
    // Another shard deletes these files when it finds the disk full.
    this.#wasTruncated ||= names.filter((name) => this.#files.has(name)).length < this.#files.size;
    // The previous process may have died before it synced a move.
    if (this.#files.size === 0 && names.length > 0) await disk.syncDirectory(this.#folder);
    const files: RetainedFile[] = [];
    for (const name of names) {
      const file = this.#files.get(name) ?? (await describeFile(disk, this.#folder, name));
      if (file !== undefined) files.push(file);
    }
    const resetIndex = Math.max(log.resetIndex, await this.#readResetIndex());
    const { kept, oldest, isTruncated } = planRetention(
      { files, log, snapshots: snapshots.map(baseOf), resetIndex },
      {
        nowMs,
        windowMs: this.#settings.windowMs,
        bytesMax: await this.#bytesMax(files, live),
        isShort: this.isShort(nowMs),
      },
    );
    this.#files = new Map(kept.map((file) => [file.name, file]));
    if (oldest?.index === 0) {
      const first = kept.find(({ kind }) => kind === "segment");
      const path = first === undefined ? log.path : join(this.#folder, first.name);
      this.#firstCommandMs ??= await firstCommandMs(disk, path).catch(() => undefined);
      this.oldest =
        this.#firstCommandMs === undefined ? undefined : { index: 0, wallMs: this.#firstCommandMs };
    } else this.oldest = oldest;
    this.#wasTruncated = (isTruncated && this.#settings.windowMs > 0) || this.isShort(nowMs);
    for (const name of names.filter((found) => !this.#files.has(found))) {
      const path = join(this.#folder, name);
      await trash.discard(path, async () => {
        await removeIfExists(disk, path);
        await disk.syncDirectory(this.#folder);
      });
    }
    this.bytes = bytesOf(kept);
    this.#mayHaveFiles = kept.length > 0;
    this.needsPruning = kept.length > 0;
  }

  async #bytesMax(files: readonly RetainedFile[], { nowMs, dataBytes }: LiveState): Promise<number> {
    const { disk, trash, directory } = this.#parts;
    const shortSinceMs = this.#shortSinceMs ?? nowMs;
    this.#shortSinceMs = undefined;
    if (files.length === 0 || this.#settings.windowMs === 0) return 0;
    const neighbors = await this.#measureNeighbors();
    const reserveBytes = reserveFor(Math.max(dataBytes, ...neighbors.map((one) => one.snapshotBytes)));
    let freeBytes = await disk.freeBytes(directory);
    if (freeBytes < reserveBytes) {
      await trash.flush();
      freeBytes = await disk.freeBytes(directory);
    }
    this.freeBytes = freeBytes;
    // Neighbors only estimate the reserve of this member, but running ones always restore the minimum.
    if (freeBytes < limits.retentionFreeBytesMin) this.#shortSinceMs = shortSinceMs;
    const areStopped = nowMs - (this.#shortSinceMs ?? nowMs) >= limits.retentionReleaseMs;
    const neighborBytes = areStopped ? [] : neighbors.map((one) => one.retainedBytes);
    return retainedBytesMax(files, this.#settings.bytesMax, { freeBytes, reserveBytes, neighborBytes });
  }

  async #measureNeighbors(): Promise<Neighbor[]> {
    const neighbors = await this.#neighbors.measure();
    this.#neighborsMayHaveFiles = neighbors.some(({ retainedBytes }) => retainedBytes > 0);
    return neighbors;
  }

  async #clear(reason: DeletionReason): Promise<void> {
    try {
      if ((await this.#list(this.#folder)).length === 0) return;
      this.oldest = undefined;
      this.#wasTruncated ||= reason === "the disk is full";
      this.#files.clear();
      await this.#deleteFiles(this.#folder, reason);
    } finally {
      this.bytes = 0;
      this.#mayHaveFiles = false;
    }
  }

  /** Deletes the retained files in a folder, and frees their space immediately. */
  async #deleteFiles(folder: string, reason: DeletionReason): Promise<void> {
    const { disk, trash, logger } = this.#parts;
    for (const name of await this.#list(folder)) await removeIfExists(disk, join(folder, name));
    await Promise.all([disk.syncDirectory(folder), trash.flush()]);
    logger.info(`log retention: deleted the retained files in ${folder}, because ${reason}`);
  }

  async #list(folder: string): Promise<string[]> {
    return (await listIfExists(this.#parts.disk, folder)).filter(isRetainedName).sort();
  }

  async #readResetIndex(): Promise<number> {
    if (this.#savedResetIndex !== undefined) return this.#savedResetIndex;
    if (!(await listIfExists(this.#parts.disk, this.#folder)).includes(resetFile)) {
      this.#savedResetIndex = 0;
      return 0;
    }
    // The index only affects the reported range, since recovery finds the base record itself.
    const saved = await readSmallFile(this.#parts.disk, this.#folder, resetFile, format).catch(
      (error: unknown) => this.#report(error),
    );
    this.#savedResetIndex = Number(saved?.index ?? 0);
    return this.#savedResetIndex;
  }

  #enqueue(operation: () => Promise<void>): Promise<void> {
    this.#queue = this.#queue.then(operation).catch((error: unknown) => this.#report(error));
    return this.#queue;
  }

  #report(error: unknown): undefined {
    const { message } = error as Error;
    if (message !== this.#lastError)
      this.#parts.logger.error(
        `log retention: ${message}; earlier states may not be recoverable, so check ${this.#folder}`,
      );
    this.#lastError = message;
  }
}
