import { limits } from "../../base/limits.ts";
import { readU32, readU48, writeU32, writeU48 } from "../../base/numbers.ts";
import { crc32 } from "../../platform/crc32.ts";
import type { Entry, EntryKind } from "../../raft/types.ts";
import { entryKinds } from "../entry.ts";
import type { LogFault } from "../fault.ts";
import { hasBlankSector, isBlank, masked } from "./blank.ts";

/** Records start at multiples of this many bytes, so a header never spans two sectors. */
export const recordAlignment = 64;
export const recordHeaderBytes = 64;
/**
 * Marker stored as the last byte of each header and each record. It has five bits set, so a single bit flip
 * cannot turn it into zero or zero into it.
 */
const recordMark = 0xa7;

/** Returns the on-disk size of a record with this payload length, including header and padding. */
export function recordBytes(payloadLength: number): number {
  return (recordHeaderBytes + payloadLength + recordAlignment) & -recordAlignment;
}

/** Returns the trailer that follows a payload: the marker byte, then zero padding up to the next record. */
export function tailOf(payloadLength: number): Buffer {
  return tails[recordBytes(payloadLength) - recordHeaderBytes - payloadLength]!;
}

const tails: readonly Buffer[] = Array.from({ length: recordAlignment + 1 }, (_, length) =>
  Buffer.alloc(length).fill(recordMark, 0, Math.min(1, length)),
);

/** A payload as stored on disk, and the XOR mask that was applied to it. */
export interface StoredPayload {
  readonly bytes: Buffer;
  readonly mask: number;
}

/**
 * Writes a record header; README.md describes the layout. `sequence` is the record's sequence number,
 * `durable` the highest synced one, and `salt` the segment's checksum seed.
 */
export function writeHeader(
  into: Buffer,
  at: number,
  entry: Entry,
  stored: StoredPayload,
  sequence: number,
  durable: number,
  salt: number,
): void {
  const length = stored.bytes.length;
  writeU32(into, at + 4, crc32(stored.bytes, 0, length));
  writeU32(into, at + 8, length);
  writeU48(into, at + 12, sequence);
  writeU48(into, at + 18, durable);
  writeU48(into, at + 24, entry.term);
  writeU48(into, at + 30, entry.index);
  writeU32(into, at + 36, stored.mask);
  into[at + 40] = entry.kind;
  // For so few bytes a loop is faster than `fill`.
  for (let i = 41; i < 63; i++) into[at + i] = 0;
  into[at + 63] = recordMark;
  writeU32(into, at, crc32(into, at + 4, at + recordHeaderBytes, salt));
}

/** Whether a record header with a valid checksum starts at offset `at`. */
export function isHeader(bytes: Uint8Array, at: number, salt: number): boolean {
  return (
    bytes[at + recordHeaderBytes - 1] === recordMark &&
    crc32(bytes, at + 4, at + recordHeaderBytes, salt) === readU32(bytes, at)
  );
}

/** Record status: complete and valid. */
export const VALID = 0;
/** Record status: a torn write, left incomplete by a crash (README.md has the exact criteria). */
export const TORN = 1;
/** Record status: corrupt. */
export const CORRUPT = 2;
export type RecordStatus = typeof VALID | typeof TORN | typeof CORRUPT;

/** The decoded header of a WAL record. One instance is reused for many records to avoid allocation. */
export class RecordView {
  length = 0;
  sequence = 0;
  durable = 0;
  term = 0;
  index = 0;
  mask = 0;
  kind: EntryKind = entryKinds.noop;
  /** Describes the corruption after a check has returned CORRUPT. */
  reason = "";
  /** Classifies `reason`. */
  faultKind: LogFault["kind"];
  #payloadCrc = 0;

  /** On-disk size of the record in bytes. */
  get bytes(): number {
    return recordBytes(this.length);
  }

  /** Validates the header at offset `at` and, if it is intact, loads its fields into this view. */
  readHeader(bytes: Uint8Array, at: number, salt: number): RecordStatus {
    if (bytes[at + recordHeaderBytes - 1] === 0) return TORN;
    if (!isHeader(bytes, at, salt)) {
      this.corrupt("its header has a wrong checksum");
      return isBlank(bytes, at, at + recordHeaderBytes) ? TORN : CORRUPT;
    }
    this.loadHeader(bytes, at);
    if (this.length > limits.logPayloadBytesMax)
      return this.corrupt(`its length of ${this.length} is too large`);
    if (!isKind(this.kind))
      return this.corrupt(`kind ${this.kind} is unknown: a newer kvorum wrote it`, "newerRelease");
    return VALID;
  }

  /** Loads the fields of a header that `isHeader` has accepted. */
  loadHeader(bytes: Uint8Array, at: number): void {
    this.#payloadCrc = readU32(bytes, at + 4);
    this.length = readU32(bytes, at + 8);
    this.sequence = readU48(bytes, at + 12);
    this.durable = readU48(bytes, at + 18);
    this.term = readU48(bytes, at + 24);
    this.index = readU48(bytes, at + 30);
    this.mask = readU32(bytes, at + 36);
    this.kind = bytes[at + 40] as EntryKind;
  }

  /**
   * Validates the payload that follows a valid header. `crc` is the computed payload checksum, and `position`
   * is the record's file offset.
   */
  checkPayload(bytes: Uint8Array, at: number, crc: number, position: number): RecordStatus {
    const from = at + recordHeaderBytes;
    const last = bytes[from + this.length];
    if (last === 0) return TORN;
    if (crc === this.#payloadCrc) {
      return last === recordMark ? VALID : this.corrupt("its last byte is wrong");
    }
    if (hasBlankSector(bytes, from, this.length, position + recordHeaderBytes)) return TORN;
    return this.corrupt("its payload has a wrong checksum");
  }

  /** Returns the entry's payload: a view of `bytes`, or an unmasked copy if it was stored XOR-masked. */
  payload(bytes: Buffer, at: number): Buffer {
    const from = at + recordHeaderBytes;
    const stored = bytes.subarray(from, from + this.length);
    return this.mask === 0 ? stored : masked(stored, this.mask);
  }

  /** Records why the record cannot be read. */
  corrupt(reason: string, kind?: LogFault["kind"]): RecordStatus {
    this.reason = reason;
    this.faultKind = kind;
    return CORRUPT;
  }
}

const kinds: ReadonlySet<number> = new Set(Object.values(entryKinds));

function isKind(kind: number): boolean {
  return kinds.has(kind);
}
