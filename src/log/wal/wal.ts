import { assert } from "../../base/assert.ts";
import type { Histogram } from "../../base/histogram.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Disk, DiskError } from "../../platform/disk/disk.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Random } from "../../platform/random.ts";
import type { Entry, EntryId } from "../../raft/types.ts";
import { isCode } from "../calls.ts";
import type { StoredHardState } from "../directory/hard-state.ts";
import { entryKinds } from "../entry.ts";
import { EntryCache } from "./entry-cache.ts";
import { readEntries } from "./read-entries.ts";
import { recoverLog } from "./recover.ts";
import type { Runs } from "./runs.ts";
import { type ScannedLog, type StoredConfiguration, walDirectory } from "./scan.ts";
import { Writer } from "./writer.ts";

export interface WalOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** The data directory; the log is in wal/. */
  readonly directory: string;
  /** 16 bytes: a segment of another cluster is refused. */
  readonly clusterId: Buffer;
  /**
   * always: an entry is stable when it is synced. interval: when it is written, so that it survives the end of the process; a
   * sync follows within a second.
   */
  readonly fsync: "always" | "interval";
  /** The last entry of the newest snapshot, which the log must follow; (0, 0): there is no snapshot. */
  readonly base: EntryId;
  /**
   * Term and vote; "none": they were never saved. If there are any, there must be a log, without entries of a later term.
   * Absent: not known, so not checked.
   */
  readonly hardState?: StoredHardState | "none";
  /** Greatest length of a segment; one with a larger record may be longer. */
  readonly segmentBytes?: number;
  /** Room that the log reserves for the time when the disk is full; absent: none. */
  readonly ballastBytes?: number;
  /**
   * Called after every write, in a later turn than `append`: entries up to this index are stable. The index may be the same as
   * before, if the written entries were replaced meanwhile.
   */
  readonly onStable: (index: number) => void;
  /** Called once, when a write or a sync has failed: nothing is written any more. */
  readonly onFailed: (error: DiskError) => void;
  /**
   * Called with false when there is no room for the next segment or for a write; as much as `roomBytes` says can still be
   * written. Called with true when there is room again, after `retrySpare`.
   */
  readonly onSpace?: (isEnough: boolean) => void;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

/**
 * The write-ahead log: entries with consecutive indexes, in segments on the disk. See the README for the format, and for what a
 * start cuts or refuses.
 *
 *     firstIndex … … stableIndex … … lastIndex
 *     └── on disk ─────────┘└── waiting ──┘
 *          └───────────── in memory ──────┘
 */
export class Wal {
  /** The entries of kind configuration that were in the log when it was opened, in order. */
  readonly configurations: readonly StoredConfiguration[];
  readonly #options: WalOptions;
  readonly #runs: Runs;
  readonly #writer: Writer;
  readonly #cache: EntryCache;
  /** Bytes of all payloads that were appended since the log was opened. */
  appendedBytes = 0;
  /** The highest index at which a failed read began; 0 if none has failed. */
  unreadableIndex = 0;
  #stableIndex: number;
  #isClosed = false;
  /** A segment was found damaged at some time. Until then, `damagedIndex` need not search the segments. */
  #hasDamage = false;
  #compacting: Promise<void> = Promise.resolve();

  /**
   * Recovers the log of a data directory, or begins one. Rejects with KvorumError if it is corrupt, does not follow the base,
   * or belongs to another cluster; then nothing was changed.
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
        onWritten: () => this.#written(),
        onFailed: options.onFailed,
        onSpace: options.onSpace ?? (() => {}),
      },
      segments,
      durableSequence,
    );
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

  /** Entries up to this one are stable: see `fsync`. */
  get stableIndex(): number {
    return this.#stableIndex;
  }

  /** Entries up to this one are synced: a crash of the machine loses none of them, even with fsync interval. */
  get durableIndex(): number {
    return this.#runs.indexAt(this.#writer.durableSequence);
  }

  /**
   * Sequence of the last record that was appended. Records are counted from the log's beginning, including those of replaced
   * entries.
   */
  get appendedSequence(): number {
    return this.#writer.lastSequence;
  }

  /** How long the disk has taken for each write. */
  get writeTimes(): Histogram {
    return this.#writer.times;
  }

  /** Sequence of the last record that is written: see `fsync`. */
  get writtenSequence(): number {
    return this.#writer.writtenSequence;
  }

  /** Bytes of all records, including replaced ones and those that wait to be written. */
  get bytes(): number {
    return this.#writer.bytes;
  }

  /** Too much waits for the disk: append no more until `onStable`. */
  get isFull(): boolean {
    return this.#writer.waitingBytes > limits.logUnstableBytesMax;
  }

  /** The last entry of the newest segment that could not be read; 0 if there is none, or it has been dropped. */
  get damagedIndex(): number {
    const segment = this.#hasDamage ? this.#writer.damagedSegment : undefined;
    return segment === undefined ? 0 : this.#runs.indexAt(segment.lastSequence);
  }

  /** The term of an entry of the log, or of the one before the first if that is known. */
  termOf(index: number): number | undefined {
    return this.#runs.termOf(index);
  }

  /**
   * Adds an entry to the next write, and keeps its payload. It replaces the entry with its index and all behind that. Does
   * nothing after a failure.
   */
  append(entry: Entry): void {
    if (!this.#isWritable) return;
    assert(entry.kind !== entryKinds.base, "a base is written by reset");
    assert(entry.payload.length <= limits.logPayloadBytesMax, "a payload that fits into a record");
    assert(entry.index >= this.firstIndex, "an entry that no snapshot covers");
    const objection = this.#runs.objection(entry);
    assert(objection === undefined, `the log goes on without a gap: ${objection}`);
    this.#runs.add(entry.term, entry.index, this.#writer.lastSequence + 1);
    this.#stableIndex = Math.min(this.#stableIndex, entry.index - 1);
    this.appendedBytes += entry.payload.length;
    this.#cache.push(entry);
    this.#cache.shrink(this.#stableIndex);
    this.#writer.push(entry);
  }

  /**
   * Reads entries from this index on: at least one, and at most `bytesMax` on disk; none if the log has no such entry, or no
   * longer. Rejects with KvorumError if an entry is damaged, with DiskError if the disk fails.
   */
  async read(from: number, bytesMax: number): Promise<Entry[]> {
    while (from >= this.firstIndex && from <= this.lastIndex) {
      if (from >= this.#cache.firstIndex) return this.#cache.read(from, bytesMax);
      const entries = await this.#readFromDisk(from, bytesMax);
      if (entries.length > 0) return entries;
    }
    return [];
  }

  /** Returns the entries that `read` would, if they are in memory; else undefined. */
  cached(from: number, bytesMax: number): readonly Entry[] | undefined {
    if (from < this.#cache.firstIndex || from > this.lastIndex) return undefined;
    return this.#cache.read(from, bytesMax);
  }

  /**
   * Takes entries up to this one out of memory if they are on the disk: this node has applied them, and there is no other member to
   * send them to. Memory that is free again so soon costs the garbage collector little.
   */
  forget(index: number): void {
    this.#cache.shrink(Math.min(index, this.#stableIndex), 0);
  }

  /**
   * Drops entries up to this one, which a durable snapshot contains. Only whole segments go, so some entries may stay. Does not
   * wait for records that wait for room on a full disk.
   */
  compact(upTo: number): Promise<void> {
    const compacting = this.#compacting.then(() => this.#compact(upTo));
    this.#compacting = compacting.catch(() => {});
    return compacting;
  }

  /** Bytes on the disk that `compact` would free. */
  bytesFreedBy(upTo: number): number {
    return this.#writer.bytesBefore(this.#neededFrom(upTo));
  }

  /** Empties the log, which begins anew behind the last entry of a durable snapshot. */
  reset(to: EntryId): void {
    if (!this.#isWritable) return;
    this.#runs.reset(to, this.#writer.lastSequence + 1);
    this.#stableIndex = to.index;
    this.#cache.clear(to.index + 1);
    this.#writer.push({ ...to, kind: entryKinds.base, payload: noPayload });
  }

  /** Frees so many bytes of the ballast for a snapshot, which will free more. The log takes no new room until `endLoan`. */
  lendRoom(bytes: number): Promise<void> {
    return this.#writer.lendRoom(bytes);
  }

  endLoan(): void {
    this.#writer.endLoan();
  }

  /** Frees so many bytes of the reserved room for term and vote. Resolves with false if no reserve is left. */
  giveWay(bytes: number): Promise<boolean> {
    return this.#writer.giveWay(bytes);
  }

  /** Tries again to get room for the next segment, after onSpace(false). */
  retrySpare(): void {
    this.#writer.retrySpare();
  }

  /**
   * Bytes that can still be written on a full disk: the rest of the segment, and the next one if it is ready. On a volume that
   * copies on write it may be less: this is 0 as soon as a write waits for room.
   */
  get roomBytes(): number {
    return this.#writer.roomBytes;
  }

  /** Resolves when all appended entries are on the disk, or never will be. */
  sync(): Promise<void> {
    return this.#writer.flush();
  }

  /** Writes and syncs all appended entries, then takes no more. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#writer.close(), this.#compacting]);
  }

  get #isWritable(): boolean {
    return !this.#isClosed && this.#writer.error === undefined;
  }

  /** Lets the log begin anew behind the snapshot if it ends before that or contradicts it. */
  #startAtBase(): void {
    const { base, logger } = this.#options;
    const term = this.termOf(base.index);
    const isForgotten = this.#runs.nextIndex !== undefined && base.index === this.firstIndex - 1;
    if (term === undefined && isForgotten) {
      this.#runs.learnBefore(base);
    } else if (term !== base.term) {
      reached("snapshot-ahead-of-log");
      logger.info(`log: begins anew behind entry ${base.index}, the last of the snapshot`);
      this.reset(base);
    }
    this.#stableIndex = this.lastIndex;
    this.#cache.clear(this.lastIndex + 1);
  }

  #written(): void {
    const stable = this.#runs.indexAt(this.#writer.writtenSequence);
    if (stable > this.#stableIndex) {
      this.#stableIndex = stable;
      this.#cache.shrink(stable);
    }
    this.#options.onStable(this.#stableIndex);
  }

  async #readFromDisk(from: number, bytesMax: number): Promise<Entry[]> {
    const sequence = this.#runs.sequenceOf(from);
    const segment = this.#writer.segmentOf(sequence);
    const last = Math.min(this.#runs.endOfRun(from), this.#cache.firstIndex - 1);
    const end = Math.min(sequence + last - from, segment.lastSequence);
    try {
      const entries = await readEntries(this.#options.disk, segment, sequence, end, bytesMax);
      // Entries that were replaced or dropped during the read are left out.
      return entries.filter(({ index }, i) => this.#isLive(index, sequence + i));
    } catch (error) {
      // The segment was dropped meanwhile.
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
    const isThere = index >= this.firstIndex && index <= this.lastIndex;
    return isThere && this.#runs.sequenceOf(index) === sequence;
  }

  async #compact(upTo: number): Promise<void> {
    await this.#writer.syncWritten();
    if (!this.#isWritable) return;
    await this.#writer.dropBefore(this.#neededFrom(upTo), (first) => this.#runs.dropBefore(first));
  }

  /**
   * The first record that a start needs when a snapshot contains all entries up to this one. While the next entry is not on the
   * disk, the record before it is needed: without it, records that the next entry has replaced would count again.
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
