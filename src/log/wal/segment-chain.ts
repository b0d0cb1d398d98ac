import { join } from "node:path";
import { limits } from "../../base/limits.ts";
import type { Disk, DiskError, DiskFile } from "../../platform/disk/disk.ts";
import { noTrash, type Trash } from "../../platform/disk/trash.ts";
import type { Random } from "../../platform/random.ts";
import { isOutOfSpace, removeIfExists, syncFile, withFile, writeTo } from "../file-helpers.ts";
import { ensureLink, link, rewrite, Segment } from "./segment.ts";
import { encodeSegmentHeader, segmentHeaderBytes, segmentName } from "./segment-header.ts";

export interface SegmentChainOptions {
  readonly disk: Disk;
  readonly trash?: Trash;
  /** May move a compacted segment elsewhere before it is removed. Never rejects. */
  readonly retain?: (path: string) => Promise<void> | undefined;
  readonly random: Random;
  /** Directory that contains the segment files. */
  readonly directory: string;
  readonly clusterId: Buffer;
  /** Maximum segment size, unless a single record needs more. */
  readonly segmentBytesMax: number;
  /** Whether to open segments for synchronous writes, which are durable on completion. */
  readonly isSynchronous: boolean;
  /** Called when a directory sync fails. The on-disk state is then unknown, so all writing must stop. */
  readonly onSyncFailed: (error: DiskError) => void;
  /**
   * Called after a write of `bytes` bytes has run out of space `times` times. Resolves with true to retry, or
   * false to give up.
   */
  readonly waitForSpace: (bytes: number, times: number) => Promise<boolean>;
}

/** The segment files of a log. The last one is open for writing. Async methods reject with DiskError. */
export class SegmentChain {
  /** All segments, oldest first. */
  readonly segments: Segment[];
  readonly #options: SegmentChainOptions;
  #file: DiskFile | undefined;
  #isSynchronous: boolean;

  constructor(options: SegmentChainOptions, segments: readonly Segment[]) {
    this.#options = options;
    this.#isSynchronous = options.isSynchronous;
    this.segments = [...segments];
  }

  get isEmpty(): boolean {
    return this.segments.length === 0;
  }

  /** The active segment, to which records are appended. */
  get last(): Segment {
    return this.segments.at(-1)!;
  }

  get file(): DiskFile {
    return this.#file!;
  }

  /** Total size of all records in bytes. */
  get recordBytes(): number {
    return this.segments.reduce((bytes, segment) => bytes + segment.recordBytes, 0);
  }

  /**
   * Size of the next segment: twice that of the last one, clamped to the minimum and maximum segment size.
   */
  get nextBytes(): number {
    const { segmentBytesMax } = this.#options;
    const current = this.segments.at(-1)?.header.fileBytes ?? 0;
    return Math.min(segmentBytesMax, Math.max(limits.logSegmentBytesMin, current * 2));
  }

  /**
   * Opens the last segment. Rewrites and syncs its records from `sequence` on, since they may not be durable
   * yet.
   */
  async openLast(sequence: number): Promise<void> {
    const before = this.segments.at(-2);
    if (before !== undefined) await ensureLink(this.#options.disk, before, this.last);
    this.#file = await this.#open(this.last);
    await rewrite(this.#file, this.last, sequence);
  }

  /**
   * Turns the synced, zero-filled file at `path` into the next segment. If the last segment is empty, it is
   * replaced. The previous segment must already be synced.
   */
  async begin(path: string, fileBytes: number, firstSequence: number): Promise<void> {
    const { disk, directory } = this.#options;
    const last = this.segments.at(-1);
    const before = this.segments.findLast((segment) => segment.recordBytes > 0);
    const segment = this.#make(fileBytes, firstSequence, before);
    await this.#retryOnNoSpace(() =>
      withFile(disk, path, { mode: "write" }, async (file) => {
        await writeTo(file, [encodeSegmentHeader(segment.header)], 0);
        await syncFile(file);
      }),
    );
    await this.#retryOnNoSpace(() => disk.rename(path, segment.path));
    await disk.syncDirectory(directory);
    if (last !== undefined && last === before)
      await this.#retryOnNoSpace(() => link(this.file, last, segment));
    await this.close();
    this.#file = await this.#open(segment);
    if (last !== before) this.segments.pop();
    this.segments.push(segment);
  }

  /** Returns the number of disk bytes that `dropBefore` would free. */
  bytesBefore(sequence: number): number {
    const dropped = this.segments.slice(0, -1).filter(({ lastSequence }) => lastSequence < sequence);
    return dropped.reduce((bytes, { header }) => bytes + header.fileBytes, 0);
  }

  /**
   * Removes the segments that end before `sequence`, but never the last segment. Each removal is synced
   * before the next, so that a crash cannot leave a gap. `onDrop` receives the sequence number of the first
   * remaining record. The next call retries a failed removal, except after a failed directory sync, since a
   * later sync may not cover it.
   */
  async dropBefore(sequence: number, onDrop: (firstSequence: number) => void): Promise<void> {
    const { disk, trash = noTrash, retain } = this.#options;
    while (this.segments.length > 1 && this.segments[0]!.lastSequence < sequence) {
      const segment = this.segments.shift()!;
      onDrop(this.segments[0]!.firstSequence);
      if (!segment.isDamaged) await retain?.(segment.path);
      try {
        await trash.discard(segment.path, async () => {
          await removeIfExists(disk, segment.path);
          await this.#syncDirectory();
        });
      } catch (error) {
        // The file may still exist, and later segments must not be removed before it.
        this.segments.unshift(segment);
        throw error;
      }
    }
  }

  /** Runs `work`, and retries it from the start whenever it runs out of disk space. */
  async #retryOnNoSpace(work: () => Promise<void>): Promise<void> {
    for (let times = 1; ; times++) {
      try {
        return await work();
      } catch (error) {
        if (!isOutOfSpace(error) || !(await this.#options.waitForSpace(segmentHeaderBytes, times)))
          throw error;
      }
    }
  }

  async #syncDirectory(): Promise<void> {
    const { disk, directory, onSyncFailed } = this.#options;
    try {
      await disk.syncDirectory(directory);
    } catch (error) {
      onSyncFailed(error as DiskError);
      throw error;
    }
  }

  /** Closes the file of the last segment. */
  async close(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }

  /** Reopens the last segment with or without synchronous writes. No write or sync may be in flight. */
  async setSynchronous(isSynchronous: boolean): Promise<void> {
    const previous = this.file;
    this.#file = await this.#open(this.last, isSynchronous);
    this.#isSynchronous = isSynchronous;
    // All writes through the previous handle are durable, so a close error can be ignored.
    await previous.close().catch(() => {});
  }

  #make(fileBytes: number, firstSequence: number, before: Segment | undefined): Segment {
    const { directory, clusterId, random } = this.#options;
    const previousSalt = before?.header.salt ?? this.segments.at(-1)?.header.previousSalt ?? 0;
    const path = join(directory, segmentName(firstSequence));
    return new Segment(path, { firstSequence, fileBytes, clusterId, salt: random.uint32(), previousSalt });
  }

  #open({ path }: Segment, isSynchronous: boolean = this.#isSynchronous): Promise<DiskFile> {
    const { disk } = this.#options;
    return disk.open(path, { mode: "write", isSynchronous });
  }
}
