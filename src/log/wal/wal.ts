import { assert } from "../../base/assert.ts";
import type { Histogram } from "../../base/histogram.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk, DiskError } from "../../platform/disk/disk.ts";
import type { Trash } from "../../platform/disk/trash.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Random } from "../../platform/random.ts";
import type { Entry, EntryId } from "../../raft/types.ts";
import type { StoredHardState } from "../directory/hard-state.ts";
import { entryKinds } from "../entry.ts";
import { isCode } from "../file-helpers.ts";
import type { DiskDelays } from "./disk-speed.ts";
import { EntryCache } from "./entry-cache.ts";
import { readEntries } from "./read-entries.ts";
import { recoverLog } from "./recover.ts";
import type { Runs } from "./runs.ts";
import { type ScannedLog, type StoredConfiguration, walDirectory } from "./scan.ts";
import { indexSegment } from "./unread-segment.ts";
import { Writer } from "./writer.ts";

export interface WalOptions {
  readonly disk: Disk;
  readonly trash?: Trash;
  /** See `Retention.retain`. Called for each intact segment that compaction removes. */
  readonly retain?: (path: string, resetIndex: number) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The data directory; the log is in wal/. */
  readonly directory: string;
  /** The 16-byte cluster ID. Segments of another cluster are rejected. */
  readonly clusterId: Buffer;
  /**
   * When an entry counts as stable. "always": once it is synced. "interval": once it is written, which
   * survives a process crash; fsync follows within a second.
   */
  readonly fsync: "always" | "interval";
  /**
   * The last entry of the newest snapshot, which the log must continue from. Term and index are 0 if there is
   * no snapshot.
   */
  readonly base: EntryId;
  /**
   * The saved term and vote, or "none" if they were never saved. If they exist, a log must exist too and must
   * have no entry of a later term. Omit this to skip the check.
   */
  readonly hardState?: StoredHardState | "none";
  /** Maximum segment size, unless a single record needs more. */
  readonly segmentBytes?: number;
  /** Maximum bytes of written entries that are cached in memory. Default: `limits.logCacheBytesMax`. */
  readonly cacheBytesMax?: number;
  /** Disk space to reserve for when the volume is full. Defaults to none. */
  readonly ballastBytes?: number;
  /**
   * Called after every write, never synchronously from `append`: entries up to `index` are stable. The index
   * may be unchanged if the written entries were replaced in the meantime.
   */
  readonly onStable: (index: number) => void;
  /** Called once if a write or fsync fails. Nothing is written after that. */
  readonly onFailed: (error: DiskError) => void;
  /**
   * Called with false when there is no disk space for the next segment or for a write; up to
   * `Wal.availableBytes` can still be written. Called with true when `retrySpare` finds space again.
   */
  readonly onSpace?: (isEnough: boolean) => void;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

/** Where the log begins. */
export interface LogStart {
  readonly firstIndex: number;
  /** The file of the first segment, and the salt of the segment before it. */
  readonly path: string;
  readonly previousSalt: number;
  /** The index of the last base record that this process has read or written; 0 if there was none. */
  readonly resetIndex: number;
}

/**
 * The write-ahead log: entries with consecutive indexes, stored in segment files. README.md describes the
 * format and the recovery rules. Where the entries are held:
 *
 *     firstIndex … … stableIndex … … lastIndex
 *     └── on disk ─────────┘└── queued ───┘
 *          └───────────── in memory ──────┘
 */
export class Wal {
  /** The cluster configuration entries found when the log was opened, in order. */
  readonly configurations: readonly StoredConfiguration[];
  readonly #options: WalOptions;
  readonly #runs: Runs;
  readonly #writer: Writer;
  readonly #cache: EntryCache;
  /** Total payload bytes appended since the log was opened. */
  appendedBytes = 0;
  /** Highest log index at which a failed disk read started; 0 if no read has failed. */
  unreadableIndex = 0;
  #stableIndex: number;
  #isClosed = false;
  /** Whether any segment was ever found damaged. While false, `damagedIndex` skips searching the segments. */
  #hasDamage = false;
  #compacting: Promise<void> = Promise.resolve();

  /**
   * Recovers the log of a data directory, or creates a new one. Rejects with KvorumError, without modifying
   * anything, if the log is corrupt, does not continue from `options.base`, or belongs to another cluster.
   */
  static async open(options: WalOptions): Promise<Wal> {
    const log = await recoverLog(options);
    const wal = new Wal(options, log);
    await wal.#writer.open();
    wal.#startAtBase();
    return wal;
  }

  private constructor(options: WalOptions, { runs, segments, durableSequence, configurations }: ScannedLog) {
    this.configurations = configurations.filter(({ index }) => index > options.base.index);
    this.#options = options;
    this.#runs = runs;
    this.#stableIndex = runs.lastIndex;
    this.#cache = new EntryCache(runs.lastIndex + 1);
    this.#writer = new Writer(
      {
        ...options,
        directory: walDirectory(options.directory),
        segmentBytesMax: options.segmentBytes ?? limits.logSegmentBytesMax,
        ballastBytes: options.ballastBytes ?? 0,
        retain: (path) => options.retain?.(path, runs.resetIndex),
        onWritten: () => this.#written(),
        onFailed: options.onFailed,
        onSpace: options.onSpace ?? (() => {}),
      },
      segments,
      durableSequence,
    );
  }

  get start(): LogStart {
    const { path, header } = this.#writer.firstSegment;
    const { firstIndex, resetIndex } = this.#runs;
    return { firstIndex, path, previousSalt: header.previousSalt, resetIndex };
  }

  get firstIndex(): number {
    return this.#runs.firstIndex;
  }

  /** Index of the last entry; firstIndex - 1 while the log is empty. */
  get lastIndex(): number {
    return this.#runs.lastIndex;
  }

  get lastTerm(): number {
    return this.#runs.lastTerm;
  }

  /** Highest index that is stable, as defined by the `fsync` option. */
  get stableIndex(): number {
    return this.#stableIndex;
  }

  /** Highest index that is synced and survives a machine crash, even with `fsync: "interval"`. */
  get durableIndex(): number {
    return this.#runs.indexAt(this.#writer.durableSequence);
  }

  /**
   * Sequence number of the last appended record. Unlike the log index, it also counts overwritten entries.
   */
  get appendedSequence(): number {
    return this.#writer.lastSequence;
  }

  /** Histogram of disk write latency. */
  get writeTimes(): Histogram {
    return this.#writer.times;
  }

  /** The delays of the log's writes and of `probeDisk`. */
  get diskDelays(): DiskDelays {
    return this.#writer.speed.delays;
  }

  /** See `DiskSpeed`. */
  get hasFastDisk(): boolean {
    return this.#writer.speed.isFast;
  }

  /** Sequence number of the last written record. Whether it is also synced depends on the `fsync` option. */
  get writtenSequence(): number {
    return this.#writer.writtenSequence;
  }

  /** On-disk size of all records in bytes, including overwritten and queued ones. */
  get bytes(): number {
    return this.#writer.bytes;
  }

  /** The part of `bytes` that waits to be written. */
  get unwrittenBytes(): number {
    return this.#writer.waitingBytes;
  }

  /** The memory of the cached entries. */
  get cachedBytes(): number {
    return this.#cache.bytes;
  }

  /**
   * Backpressure signal: too many bytes are waiting to be written. Do not append until the next `onStable`
   * call.
   */
  get isFull(): boolean {
    return this.#writer.waitingBytes > limits.logUnstableBytesMax;
  }

  /**
   * Last log index in the newest segment that had a read error; 0 if there is none or it has been compacted.
   */
  get damagedIndex(): number {
    const segment = this.#hasDamage ? this.#writer.damagedSegment : undefined;
    return segment === undefined ? 0 : this.#runs.indexAt(segment.lastSequence);
  }

  /** Returns the term of the entry at `index`, or undefined if unknown. `index` may be `firstIndex - 1`. */
  termOf(index: number): number | undefined {
    return this.#runs.termOf(index);
  }

  /**
   * Queues an entry for the next write and retains its payload. It replaces any entry with the same or a
   * higher index. Does nothing after a disk failure or `close`.
   */
  append(entry: Entry): void {
    this.appendAll([entry]);
  }

  /** Like `append` for each entry, but they share a write even if the disk is idle. */
  appendAll(entries: readonly Entry[]): void {
    if (!this.#isWritable()) return;
    for (const entry of entries) this.#enqueue(entry);
    this.#writer.start();
  }

  #enqueue(entry: Entry): void {
    assert(entry.kind !== entryKinds.base, "a base record must be written with reset()");
    assert(entry.payload.length <= limits.logPayloadBytesMax, "the payload must fit into a record");
    assert(entry.index >= this.firstIndex, "the entry must not be one that a snapshot covers");
    const problem = this.#runs.appendError(entry);
    if (problem !== undefined) assert(false, `the log must continue without a gap: ${problem}`);
    this.#runs.add(entry.term, entry.index, this.#writer.lastSequence + 1);
    this.#stableIndex = Math.min(this.#stableIndex, entry.index - 1);
    this.appendedBytes += entry.payload.length;
    this.#cache.push(entry);
    this.#cache.shrink(this.#stableIndex, this.#options.cacheBytesMax);
    this.#writer.push(entry);
  }

  /**
   * Reads entries from index `from`, up to a total on-disk size of `bytesMax` but at least one. Returns none
   * if that index is not in the log. Rejects with KvorumError if an entry is corrupt, or DiskError if the
   * disk fails.
   */
  async read(from: number, bytesMax: number): Promise<Entry[]> {
    while (from >= this.firstIndex && from <= this.lastIndex) {
      if (from >= this.#cache.firstIndex) return this.#cache.read(from, bytesMax);
      const entries = await this.#readFromDisk(from, bytesMax);
      if (entries.length > 0) return entries;
    }
    return [];
  }

  /** Synchronous version of `read`. Returns undefined unless the entry at `from` is cached. */
  cached(from: number, bytesMax: number): readonly Entry[] | undefined {
    if (from < this.#cache.firstIndex || from > this.lastIndex) return undefined;
    return this.#cache.read(from, bytesMax);
  }

  /**
   * Evicts stable entries up to `index` from the cache. Used when this node has applied them and has no peers
   * to send them to. Releasing them early makes garbage collection cheaper.
   */
  evict(index: number): void {
    this.#cache.shrink(Math.min(index, this.#stableIndex), 0);
  }

  /**
   * Removes entries up to `upTo`, which a durable snapshot must cover. Only whole segments are removed, so
   * some entries may remain. Does not wait for records that are blocked on a full disk.
   */
  compact(upTo: number): Promise<void> {
    const compacting = this.#compacting.then(() => this.#compact(upTo));
    this.#compacting = compacting.catch(() => {});
    return compacting;
  }

  /** Returns the number of disk bytes that `compact` would free. */
  bytesFreedBy(upTo: number): number {
    return this.#writer.bytesBefore(this.#neededFrom(upTo));
  }

  /** Empties the log and restarts it after `to`, the last entry of a durable snapshot. */
  reset(to: EntryId): void {
    if (!this.#isWritable()) return;
    this.#runs.reset(to, this.#writer.lastSequence + 1);
    this.#stableIndex = to.index;
    this.#cache.clear(to.index + 1);
    this.#writer.push({ ...to, kind: entryKinds.base, payload: noPayload });
    this.#writer.start();
  }

  /**
   * Releases `bytes` bytes of reserved disk space for a snapshot, which will free more through compaction.
   * The log allocates no new space until `endLoan`.
   */
  lendSpace(bytes: number): Promise<void> {
    return this.#writer.lendSpace(bytes);
  }

  endLoan(): void {
    this.#writer.endLoan();
  }

  /**
   * Releases `bytes` bytes of reserved disk space for saving term and vote. Resolves with false if no reserve
   * is left.
   */
  releaseReserve(bytes: number): Promise<boolean> {
    return this.#writer.releaseReserve(bytes);
  }

  /** Writes and syncs a page next to the log, without changing the log. Resolves with false if that fails. */
  probeDisk(): Promise<boolean> {
    return this.#writer.probeDisk();
  }

  /** Retries allocating the next segment after `onSpace(false)`. */
  retrySpare(): void {
    this.#writer.retrySpare();
  }

  /**
   * Bytes that can still be written on a full disk: the rest of the current segment, plus the next one if it
   * is preallocated. A copy-on-write volume may accept less, so this is 0 while a write is waiting for space.
   */
  get availableBytes(): number {
    return this.#writer.availableBytes;
  }

  /** Resolves when all appended entries are durable, or can no longer be written. */
  sync(): Promise<void> {
    return this.#writer.flush();
  }

  /** Changes the `fsync` policy. Rejects with DiskError if the change fails; the old policy then remains. */
  setFsync(fsync: WalOptions["fsync"]): Promise<void> {
    return this.#writer.setFsync(fsync);
  }

  /** Writes and syncs all appended entries. Later appends are ignored. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#writer.close(), this.#compacting]);
  }

  #isWritable(): boolean {
    return !this.#isClosed && this.#writer.error === undefined;
  }

  /** Resets the log to start after the snapshot if it ends before the snapshot or conflicts with it. */
  #startAtBase(): void {
    const { base, logger } = this.#options;
    const term = this.termOf(base.index);
    const isJustBeforeLog = this.#runs.nextIndex !== undefined && base.index === this.firstIndex - 1;
    if (term === undefined && isJustBeforeLog) {
      this.#runs.setPrevious(base);
    } else if (term !== base.term) {
      reached("snapshot-ahead-of-log");
      logger.info(`log: restarting after entry ${base.index}, the last of the snapshot`);
      this.reset(base);
    }
    this.#stableIndex = this.lastIndex;
    this.#cache.clear(this.lastIndex + 1);
  }

  #written(): void {
    const stable = this.#runs.indexAt(this.#writer.writtenSequence);
    if (stable > this.#stableIndex) {
      this.#stableIndex = stable;
      this.#cache.shrink(stable, this.#options.cacheBytesMax);
    }
    this.#options.onStable(this.#stableIndex);
  }

  async #readFromDisk(from: number, bytesMax: number): Promise<Entry[]> {
    const sequence = this.#runs.sequenceOf(from);
    const segment = this.#writer.segmentOf(sequence);
    const last = Math.min(this.#runs.endOfRun(from), this.#cache.firstIndex - 1);
    const end = Math.min(sequence + last - from, segment.lastSequence);
    try {
      if (segment.unreadFrom !== undefined) {
        const unexpected = await indexSegment(this.#options.disk, segment, segment.unreadFrom);
        if (unexpected > 0) this.#runs.dropBefore(unexpected + 1);
        // The caller reads again if the entry is still in the log.
        return [];
      }
      const entries = await readEntries(this.#options.disk, segment, sequence, end, bytesMax);
      // Omit entries that were overwritten or compacted during the read.
      return entries.filter(({ index }, i) => this.#isLive(index, sequence + i));
    } catch (error) {
      // Compaction removed the segment during the read.
      if (isCode(error, "ENOENT") && from < this.firstIndex) return [];
      if (!segment.isDamaged)
        this.#options.logger.error(
          `cannot read entry ${from}: ${(error as Error).message}. Check this node's disk`,
        );
      segment.isDamaged = true;
      this.#hasDamage = true;
      this.unreadableIndex = Math.max(this.unreadableIndex, from);
      throw error;
    }
  }

  #isLive(index: number, sequence: number): boolean {
    const isInLog = index >= this.firstIndex && index <= this.lastIndex;
    return isInLog && this.#runs.sequenceOf(index) === sequence;
  }

  async #compact(upTo: number): Promise<void> {
    await this.#writer.syncWritten();
    if (!this.#isWritable()) return;
    const needed = this.#neededFrom(upTo);
    assert(needed <= this.#writer.durableSequence, "the first record that compaction keeps is durable");
    await this.#writer.dropBefore(needed, (first) => this.#runs.dropBefore(first));
  }

  /**
   * Returns the sequence number of the first record that recovery needs once a snapshot covers all entries up
   * to `upTo`. Until the record of entry `upTo + 1` is durable, its predecessor is needed too. Otherwise
   * recovery would restore old entries that entry `upTo + 1` has overwritten.
   */
  #neededFrom(upTo: number): number {
    const next = Math.min(Math.max(upTo + 1, this.firstIndex), this.lastIndex + 1);
    const isOnDisk = (sequence: number): boolean => sequence <= this.#writer.durableSequence;
    if (next <= this.lastIndex && isOnDisk(this.#runs.sequenceOf(next))) return this.#runs.sequenceOf(next);
    const before = this.#runs.sequenceBefore(next);
    return isOnDisk(before) ? before : 0;
  }
}

const noPayload = Buffer.alloc(0);
