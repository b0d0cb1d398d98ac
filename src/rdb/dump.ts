import { KvorumError } from "../base/errors.ts";
import { filterId } from "./bloom/filter.ts";
import { Crc64 } from "./crc64.ts";
import { codes } from "./file.ts";
import { RdbInput } from "./input.ts";
import { Output } from "./output.ts";
import { readValue } from "./read-value.ts";
import { isStreamType, type ValueSink, valueTypes } from "./value.ts";
import { type Dialect, dialectOf, type RdbVersion, redis7Version } from "./version.ts";
import { ValueWriter } from "./write-value.ts";

/**
 * The payload format that DUMP returns and RESTORE accepts:
 *
 *     u8 type | value | u16 RDB version | CRC-64 of all preceding bytes      little-endian
 */
const checksumBytes = 8;
export const dumpFooterBytes: number = 2 + checksumBytes;

/**
 * Decodes the RESTORE payload bytes[from, to) and passes its value to `sink`. Throws KvorumError, with the
 * same message prefix as Redis, if the payload is corrupt or too new; the sink may already have received part
 * of the value. A string longer than `textBytesMax` is rejected before it is decompressed.
 */
export function decodeDump(
  bytes: Buffer,
  from: number,
  to: number,
  sink: ValueSink,
  textBytesMax?: number,
  roundsLargeIntegers: boolean = false,
): void {
  if (!hasValidFooter(bytes, from, to)) throw wrongFooter();
  const input = new RdbInput(bytes, from, to - dumpFooterBytes, textBytesMax);
  input.setRounding(roundsLargeIntegers);
  input.dialect = dialectOfDump(bytes, to)!;
  input.spend = (steps) => sink.spend?.(steps);
  if (!input.hasBytes(1)) input.refuse("no value");
  if (input.dialect === "redis8" && bytes[from] === codes.keyMetadata) {
    sink.unknown("a value with metadata of a module");
    return;
  }
  const { done, value: count } = readValue(input, input.byte(), sink).next();
  if (done !== true) input.refuse("the value is cut off");
  if (count === 0) input.refuse("a collection without elements");
  if (input.hasBytes(1)) input.refuse("more bytes than the value has");
}

/** The error of Redis for a payload with an unsupported version or a wrong checksum. */
export function wrongFooter(): KvorumError {
  return new KvorumError("ERR", "DUMP payload version or checksum are wrong");
}

/** Whether the payload contains a stream and has a valid footer. */
export function isStreamDump(bytes: Buffer, from: number, to: number): boolean {
  const dialect = to - from < dumpFooterBytes ? undefined : dialectOfDump(bytes, to);
  return dialect !== undefined && isStreamType(bytes[from]!, dialect) && hasValidFooter(bytes, from, to);
}

/** Whether the payload begins like a Bloom filter in the format that kvorum reads. */
export function isFilterDump(bytes: Buffer, from: number, to: number): boolean {
  const id = bytes.subarray(from + 1, Math.min(to, from + 1 + filterId.length));
  return bytes[from] === valueTypes.module && id.equals(filterId);
}

/** Returns the dialect of the payload that ends at `to`, or undefined if kvorum cannot read its version. */
export function dialectOfDump(bytes: Buffer, to: number): Dialect | undefined {
  return dialectOf(versionOfDump(bytes, to));
}

/** Whether the payload has an RDB version above 12 (Redis 7.4), which kvorum 0.1.0 cannot read. */
export function isRecentDump(bytes: Buffer, from: number, to: number): boolean {
  return to - from >= dumpFooterBytes && versionOfDump(bytes, to) > redis7Version;
}

function versionOfDump(bytes: Buffer, to: number): number {
  return bytes[to - dumpFooterBytes]! | (bytes[to - dumpFooterBytes + 1]! << 8);
}

/** Whether the payload's footer has a supported RDB version and a correct checksum. */
export function hasValidFooter(bytes: Buffer, from: number, to: number): boolean {
  if (to - from < dumpFooterBytes) return false;
  if (dialectOfDump(bytes, to) === undefined) return false;
  const checksum = new Crc64();
  checksum.add(bytes, from, to - checksumBytes);
  return checksum.isAt(bytes, to - checksumBytes);
}

/**
 * Creates a DUMP payload from the value that the `write` callback emits. Example:
 *
 *     encodeDump(11, (value) => {
 *       value.begin("set", 2);
 *       …
 *       value.end();
 *     })
 */
export function encodeDump(version: RdbVersion, write: (value: ValueWriter) => void): Buffer {
  const out = new Output();
  write(new ValueWriter(out, version));
  return finishDump(out, version);
}

/** Appends the footer (RDB version and checksum) and returns the complete payload. */
export function finishDump(out: Output, version: RdbVersion): Buffer {
  out.reserve(dumpFooterBytes);
  out.byte(version);
  out.byte(0);
  const checksum = new Crc64();
  checksum.add(out.bytes, 0, out.end);
  checksum.write(out.bytes, out.end);
  return out.bytes.subarray(0, out.end + checksumBytes);
}

/** Like `finishDump`, for a value in chunks. Yields them, and then the footer. */
export function* withDumpFooter(chunks: Iterable<Buffer>, version: RdbVersion): Iterable<Buffer> {
  const checksum = new Crc64();
  for (const chunk of chunks) {
    checksum.add(chunk, 0, chunk.length);
    yield chunk;
  }
  const footer = Buffer.alloc(dumpFooterBytes);
  footer[0] = version;
  checksum.add(footer, 0, dumpFooterBytes - checksumBytes);
  checksum.write(footer, dumpFooterBytes - checksumBytes);
  yield footer;
}
