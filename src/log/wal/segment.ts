import { limits } from "../../base/limits.ts";
import type { Disk, DiskFile } from "../../platform/disk/disk.ts";
import type { EntryId } from "../../raft/types.ts";
import { syncFile, withFile, writeTo } from "../file-helpers.ts";
import { sectorBytes } from "./blank.ts";
import {
  decodeSuccessor,
  encodeSuccessor,
  type SegmentHeader,
  segmentHeaderBytes,
  successorOffset,
} from "./segment-header.ts";

/**
 * In-memory state of a segment file: its end offset and a sparse index of record offsets.
 *
 *     |header|record|record|record|record|record|zeros ………|
 *             ^mark                ^mark         ^end        ^fileBytes
 *
 * The index has one entry (a mark) per 64 KiB, which limits its size.
 */
export class Segment {
  readonly path: string;
  readonly header: SegmentHeader;
  /** Offset just past the last record, where the next one is written. */
  end: number = segmentHeaderBytes;
  /** Sequence number of the last record; `firstSequence - 1` if the segment is empty. */
  lastSequence: number;
  /** True after a read from this segment has failed. No more records are appended to it. */
  isDamaged = false;
  /**
   * If startup skipped this segment and its records have not been read since: the term and index of its first
   * entry. The sparse index is then empty, and `end` is only an upper bound.
   */
  unreadFrom: EntryId | undefined;

  #markSequences: number[] = [];
  #markOffsets: number[] = [];
  #nextMark = 0;

  constructor(path: string, header: SegmentHeader) {
    this.path = path;
    this.header = header;
    this.lastSequence = header.firstSequence - 1;
  }

  get firstSequence(): number {
    return this.header.firstSequence;
  }

  /** Total size of the segment's records in bytes. */
  get recordBytes(): number {
    return this.end - segmentHeaderBytes;
  }

  /** Registers an appended record of `bytes` bytes. */
  add(bytes: number): void {
    this.lastSequence++;
    if (this.end >= this.#nextMark) {
      this.#markSequences.push(this.lastSequence);
      this.#markOffsets.push(this.end);
      this.#nextMark = this.end + limits.logMarkBytes;
    }
    this.end += bytes;
  }

  /** Registers the records from the entry `first` up to `lastSequence` without reading them. */
  skip(first: EntryId, lastSequence: number): void {
    this.unreadFrom = first;
    this.lastSequence = lastSequence;
    this.end = this.header.fileBytes;
  }

  /** Completes a skipped segment with the sparse index of `copy`, which was built by reading its records. */
  adoptIndex(copy: Segment): void {
    this.unreadFrom = undefined;
    this.end = copy.end;
    this.#markSequences = copy.#markSequences;
    this.#markOffsets = copy.#markOffsets;
  }

  /** Returns the last sparse index entry at or before the record with this sequence number. */
  markBefore(sequence: number): Mark {
    let low = 0;
    let high = this.#markSequences.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#markSequences[middle]! <= sequence) low = middle;
      else high = middle - 1;
    }
    return { sequence: this.#markSequences[low]!, offset: this.#markOffsets[low]! };
  }
}

/** An entry of a segment's sparse index: a record's sequence number and file offset. */
export interface Mark {
  readonly sequence: number;
  readonly offset: number;
}

/** Writes a link to `next` into `segment`, so that recovery can detect when the next file is missing. */
export async function link(file: DiskFile, segment: Segment, next: Segment): Promise<void> {
  await writeTo(file, [encodeSuccessor(next.firstSequence, segment.header.salt)], successorOffset);
  await syncFile(file);
}

/** Writes the link from `segment` to `next` if a crash prevented `link` from completing. */
export async function ensureLink(disk: Disk, segment: Segment, next: Segment): Promise<void> {
  await withFile(disk, segment.path, { mode: "write" }, async (file) => {
    const sector = Buffer.alloc(sectorBytes);
    await file.read(sector, 0, sectorBytes, successorOffset);
    if (decodeSuccessor(sector, 0, segment.header.salt) !== next.firstSequence)
      await link(file, segment, next);
  });
}

/**
 * Rewrites the records from `sequence` onward, unchanged, and syncs them. If fsync failed in a previous
 * process, they may exist only in the page cache, in pages marked clean.
 */
export async function rewrite(file: DiskFile, segment: Segment, sequence: number): Promise<void> {
  const isNone = segment.recordBytes === 0 || sequence > segment.lastSequence;
  let position = isNone ? segment.end : segment.markBefore(sequence).offset;
  const bytes = Buffer.allocUnsafeSlow(Math.min(limits.logReadBytes, segment.end - position));
  while (position < segment.end) {
    const length = await file.read(bytes, 0, Math.min(bytes.length, segment.end - position), position);
    await writeTo(file, [bytes.subarray(0, length)], position);
    position += length;
  }
  await syncFile(file);
}
