import { readU32, readU48, writeU32, writeU48 } from "../../base/numbers.ts";
import { crc32 } from "../../platform/crc32.ts";
import type { LogFault } from "../fault.ts";
import { sectorBytes } from "./blank.ts";

/** Offset of the first record. It follows the header sector and the sector that links to the next segment. */
export const segmentHeaderBytes: number = 2 * sectorBytes;
/** Offset of the second sector, which stores the first sequence number of the next segment. */
export const successorOffset: number = sectorBytes;

const formatVersion = 1;
const magic = Buffer.from("kvorumwl", "latin1");
const successorMagic = Buffer.from("kvorumnx", "latin1");
const crcOffset = sectorBytes - 4;
const successorBytes = 18;

export interface SegmentHeader {
  readonly firstSequence: number;
  /** Size of the preallocated segment file in bytes. It never changes. */
  readonly fileBytes: number;
  readonly clusterId: Buffer;
  /** Random seed for the checksums of the record headers in this segment. */
  readonly salt: number;
  /**
   * The previous segment's checksum seed (`salt`), or 0 for the first segment. Links the segments into a
   * chain.
   */
  readonly previousSalt: number;
}

/** File name of the segment that starts at `firstSequence`, such as "0000000000000001.log". */
export function segmentName(firstSequence: number): string {
  return `${firstSequence.toString(16).padStart(16, "0")}.log`;
}

/** Parses the first sequence number from a segment file name; undefined for any other file name. */
export function sequenceInName(name: string): number | undefined {
  const digits = /^0{4}([0-9a-f]{12})\.log$/.exec(name)?.[1];
  return digits === undefined ? undefined : Number.parseInt(digits, 16);
}

export function encodeSegmentHeader(header: SegmentHeader, version: number = formatVersion): Buffer {
  const sector = Buffer.alloc(sectorBytes);
  sector.set(magic, 0);
  writeU32(sector, 8, version);
  writeU48(sector, 12, header.firstSequence);
  writeU48(sector, 18, header.fileBytes);
  sector.set(header.clusterId, 24);
  writeU32(sector, 40, header.salt);
  writeU32(sector, 44, header.previousSalt);
  writeU32(sector, crcOffset, crc32(sector, 0, crcOffset));
  return sector;
}

/**
 * Returns the reason why a segment header cannot be read, or undefined if it is valid. Magic, version and
 * checksum have the same offsets in every format version.
 */
export function segmentHeaderFault(
  sector: Buffer,
): Pick<LogFault, "reason" | "isForeign" | "kind"> | undefined {
  if (crc32(sector, 0, crcOffset) !== readU32(sector, crcOffset))
    return { reason: "the segment's header has a wrong checksum", isForeign: false };
  if (!sector.subarray(0, magic.length).equals(magic))
    return { reason: "it is not a WAL segment", isForeign: true };
  const version = readU32(sector, 8);
  if (version === formatVersion) return undefined;
  const versions = `format ${version}, and this one knows ${formatVersion}`;
  return {
    reason: `a newer kvorum wrote it (${versions}): start that one`,
    isForeign: true,
    kind: "newerRelease",
  };
}

/** Decodes a header that `segmentHeaderFault` has accepted. */
export function decodeSegmentHeader(sector: Buffer): SegmentHeader {
  return {
    firstSequence: readU48(sector, 12),
    fileBytes: readU48(sector, 18),
    clusterId: Buffer.from(sector.subarray(24, 40)),
    salt: readU32(sector, 40),
    previousSalt: readU32(sector, 44),
  };
}

/** Encodes a segment's link to its successor, whose first sequence number is `firstSequence`. */
export function encodeSuccessor(firstSequence: number, salt: number): Buffer {
  const bytes = Buffer.alloc(successorBytes);
  bytes.set(successorMagic, 0);
  writeU48(bytes, 8, firstSequence);
  writeU32(bytes, 14, crc32(bytes, 0, 14, salt));
  return bytes;
}

/** Returns the first sequence number of the next segment, or 0 if no successor is recorded. */
export function decodeSuccessor(sector: Uint8Array, at: number, salt: number): number {
  if (crc32(sector, at, at + 14, salt) !== readU32(sector, at + 14)) return 0;
  return readU48(sector, at + 8);
}
