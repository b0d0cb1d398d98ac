import { join } from "node:path";
import { limits } from "../../base/limits.ts";
import type { Disk, DiskFile } from "../../platform/disk/disk.ts";
import { entryKinds } from "../entry.ts";
import { LogDamage, type LogFault } from "../fault.ts";
import { withFile } from "../file-helpers.ts";
import { CORRUPT, type RecordStatus, type RecordView, VALID } from "./record.ts";
import { MORE, RecordCursor } from "./record-cursor.ts";
import { Runs } from "./runs.ts";
import type { Segment } from "./segment.ts";
import { SegmentList } from "./segment-list.ts";
import { readTail } from "./tail.ts";
import { firstEntryIfCovered } from "./unread-segment.ts";
import { Window } from "./window.ts";

export interface ScanOptions {
  readonly disk: Disk;
  /** The data directory. */
  readonly directory: string;
  /** The folder with the segments. Defaults to the WAL folder of `directory`. */
  readonly folder?: string;
  /** The cluster to which the log must belong; if absent, that of the first segment. */
  readonly clusterId?: Buffer | undefined;
  /**
   * File name of a corrupt segment, such as "0000000000000001.log". If set, only the segments after it are
   * scanned.
   */
  readonly afterSegment?: string | undefined;
  /** The last entry of the loaded snapshot. If set, segments that the snapshot covers may be skipped. */
  readonly coveredIndex?: number;
  /** Called for every valid record in file order, including records that later entries have replaced. */
  readonly onRecord?: RecordVisitor | undefined;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

/**
 * Receives a record that starts at offset `at` in `bytes`. `record` and `bytes` are reused once the callback
 * returns or its promise resolves.
 */
export type RecordVisitor = (
  record: RecordView,
  bytes: Buffer,
  at: number,
  place: RecordLocation,
) => Promise<void> | undefined;

export interface RecordLocation {
  readonly file: string;
  readonly offset: number;
}

/** The result of scanning the WAL. The scan stops at the first corruption. */
export interface ScannedLog {
  readonly state: "whole" | "torn" | "corrupt";
  readonly segments: readonly Segment[];
  readonly runs: Runs;
  /** The highest sequence number that had been synced when the last record was written. */
  readonly durableSequence: number;
  /** The torn write after the last valid record, if any. */
  readonly torn: TornTail | undefined;
  readonly fault: LogFault | undefined;
  /** The cluster configuration entries, in log order. */
  readonly configurations: readonly StoredConfiguration[];
}

export interface StoredConfiguration {
  readonly index: number;
  readonly payload: Buffer;
}

export interface TornTail {
  readonly file: string;
  /** File offset of the torn record, and the offset just past the last non-zero byte. */
  readonly offset: number;
  readonly endOffset: number;
  /** Sequence number and index of the first record to be discarded. */
  readonly sequence: number;
  readonly index: number;
}

/**
 * Reads and validates the whole log in bounded memory, following the recovery rules in README.md. Does not
 * modify any file.
 */
export async function scanLog(options: ScanOptions): Promise<ScannedLog> {
  const scan = new Scan(options);
  try {
    await scan.run();
  } catch (error) {
    if (!(error instanceof LogDamage)) throw error;
    scan.fault = error.fault;
  }
  return scan;
}

/**
 * Returns an error text if a log that once had records has none left, otherwise undefined. Compaction always
 * keeps the last record, so this means data loss.
 */
export function lostRecords({ runs, segments }: ScannedLog): string | undefined {
  const first = segments[0];
  if (runs.nextIndex !== undefined || first === undefined) return undefined;
  return `entries are missing: ${first.path} begins with record ${first.firstSequence}, and no record is there`;
}

/** Path of the WAL directory within a data directory. */
export function walDirectory(directory: string): string {
  return join(directory, "wal");
}

class Scan implements ScannedLog {
  segments: readonly Segment[] = [];
  readonly runs: Runs = new Runs();
  durableSequence = 0;
  torn: TornTail | undefined;
  fault: LogFault | undefined;
  configurations: StoredConfiguration[] = [];

  readonly #options: ScanOptions;
  /** True if a segment is missing or corrupt, so the last readable segment is not the real end of the log. */
  #isIncomplete = false;
  /** Total size of all segments and of those scanned so far, in bytes, for progress reports. */
  #totalBytes = 0;
  #doneBytes = 0;

  constructor(options: ScanOptions) {
    this.#options = options;
  }

  get state(): "whole" | "torn" | "corrupt" {
    if (this.fault !== undefined) return "corrupt";
    return this.torn === undefined ? "whole" : "torn";
  }

  async run(): Promise<void> {
    const { disk, directory, folder = walDirectory(directory), clusterId, afterSegment = "" } = this.#options;
    const segmentList = await SegmentList.read(disk, folder, clusterId, afterSegment);
    const { segments, totalBytes, broken } = segmentList;
    this.segments = segments;
    this.#totalBytes = totalBytes;
    this.#isIncomplete = broken !== undefined;
    // A log that was never compacted starts with entry 1 or a base record (snapshot marker).
    if (afterSegment === "" && (segments[0]?.firstSequence ?? 1) === 1)
      this.runs.reset({ term: 0, index: 0 }, 0);
    for (const [i, segment] of segments.entries()) {
      // Skipping a segment relies on the first record of the next one. In the last segment that record may be
      // torn, so the last two segments are always read.
      const isSkipped = i + 2 < segments.length && (await this.#skipIfCovered(segment, segments[i + 1]!));
      if (!isSkipped) await this.#readSegment(segment, segments[i + 1]);
    }
    // The index of the first missing entry is known only after all records before it were read.
    if (broken !== undefined) throw new LogDamage({ ...broken, index: this.runs.nextIndex });
  }

  async #skipIfCovered(segment: Segment, next: Segment): Promise<boolean> {
    const { disk, coveredIndex = 0 } = this.#options;
    const first = coveredIndex > 0 ? await firstEntryIfCovered(disk, segment, next, coveredIndex) : undefined;
    if (first === undefined || this.runs.appendError(first) !== undefined) return false;
    segment.skip(first, next.firstSequence - 1);
    this.runs.add(first.term, first.index, segment.firstSequence);
    this.runs.lastIndex += segment.lastSequence - segment.firstSequence;
    this.configurations = this.configurations.filter(({ index }) => index < first.index);
    this.#doneBytes += segment.header.fileBytes;
    return true;
  }

  async #readSegment(segment: Segment, next: Segment | undefined): Promise<void> {
    const { disk, onProgress } = this.#options;
    await withFile(disk, segment.path, { mode: "read" }, (file) => this.#records(file, segment, next));
    this.#doneBytes += segment.header.fileBytes;
    onProgress?.(this.#doneBytes, this.#totalBytes);
  }

  async #records(file: DiskFile, segment: Segment, next: Segment | undefined): Promise<void> {
    const window = new Window(file, Math.min(limits.logReadBytes, segment.header.fileBytes));
    const recordCursor = new RecordCursor(window, segment.header, segment.end, segment.firstSequence);
    const stop = next?.firstSequence ?? Number.POSITIVE_INFINITY;
    while (recordCursor.sequence < stop) {
      const found = recordCursor.inspect();
      if (found === VALID) {
        const seen = this.#acceptRecord(recordCursor, segment);
        if (seen !== undefined) await seen;
        recordCursor.advance();
      } else if (found !== MORE) return this.#classifyEnd(found, recordCursor, segment, next);
      else if (await recordCursor.load()) this.#progress(recordCursor);
      else this.#throwCorruption(segment, recordCursor, "the file ends here, too early");
    }
  }

  #acceptRecord(walk: RecordCursor, segment: Segment): Promise<void> | undefined {
    const { view } = walk;
    if (view.kind === entryKinds.base) {
      this.runs.reset(view, view.sequence);
    } else {
      const problem = this.runs.appendError(view);
      if (problem !== undefined) this.#throwCorruption(segment, walk, problem);
      this.runs.add(view.term, view.index, view.sequence);
    }
    this.#trackConfiguration(walk);
    segment.add(view.bytes);
    this.durableSequence = view.durable;
    const location = { file: segment.path, offset: walk.position };
    return this.#options.onRecord?.(view, walk.window.bytes, walk.at, location);
  }

  /**
   * Collects configuration entries, and drops those that were overwritten or are superseded by a base record
   * (snapshot marker).
   */
  #trackConfiguration({ view, window, at }: RecordCursor): void {
    const known = this.configurations;
    if (view.kind === entryKinds.base) this.configurations = [];
    while (known.length > 0 && known.at(-1)!.index >= view.index) known.pop();
    if (view.kind !== entryKinds.configuration) return;
    known.push({ index: view.index, payload: Buffer.from(view.payload(window.bytes, at)) });
  }

  /** Classifies a position without a valid record as the end of the log, a torn write or corruption. */
  async #classifyEnd(
    found: RecordStatus,
    walk: RecordCursor,
    segment: Segment,
    next: Segment | undefined,
  ): Promise<void> {
    const { position, sequence, view } = walk;
    if (found === CORRUPT) this.#throwCorruption(segment, walk, view.reason, view.faultKind);
    if (next !== undefined)
      this.#throwCorruption(
        segment,
        walk,
        `it is not there, though ${next.path} begins with record ${next.firstSequence}`,
      );
    if (this.#isIncomplete) return;
    const { endOffset, witness } = await readTail(walk, segment.header, () => this.#progress(walk));
    if (witness !== undefined) {
      const proof = `record ${witness.sequence} at offset ${witness.offset} was written after it was on the disk`;
      this.#throwCorruption(segment, walk, `it is unfinished, though ${proof}`);
    }
    if (endOffset === position) return;
    const index = walk.index ?? this.runs.lastIndex + 1;
    this.torn = { file: segment.path, offset: position, endOffset, sequence, index };
  }

  #progress({ window }: RecordCursor): void {
    this.#options.onProgress?.(this.#doneBytes + window.position, this.#totalBytes);
  }

  #throwCorruption(
    { path }: Segment,
    { position, sequence, index }: RecordCursor,
    reason: string,
    kind?: LogFault["kind"],
  ): never {
    const fault = { file: path, offset: position, sequence, index: index ?? this.runs.nextIndex };
    throw new LogDamage({ ...fault, reason, isForeign: false, ...(kind && { kind }) });
  }
}
