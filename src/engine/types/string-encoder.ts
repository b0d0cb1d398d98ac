import { limits } from "../../base/limits.ts";
import { literalBytes, writeLiterals, writeZeros, zeroRunBytes } from "../../rdb/lzf-runs.ts";
import type { Output } from "../../rdb/output.ts";
import type { StringReader } from "../structures/strings/string-reader.ts";

/** Writes bytes[from, to) as a string in RDB format, and yields after each part. */
export function* writeString(out: Output, bytes: Buffer, from: number, to: number): Iterable<void> {
  if (to - from <= limits.rdbPackedBytesMax) return out.text(bytes, from, to);
  out.length(to - from);
  for (let at = from; at < to; at += limits.rdbChunkBytes) {
    out.raw(bytes, at, Math.min(at + limits.rdbChunkBytes, to));
    yield;
  }
}

/** Returns the size of a chunked string in RDB format, without its lengths. Only gaps are compressed. */
export function encodedBytesOf(string: StringReader): number {
  let bytes = 0;
  for (let at = 0; at < string.length; at = string.end)
    bytes += (seekPart(string, at) ? literalBytes : zeroRunBytes)(string.end - at);
  return Math.min(bytes, string.length);
}

/** Writes a chunked string in RDB format, and yields after each part. */
export function* writeChunked(out: Output, string: StringReader): Iterable<void> {
  const { length, segment } = string;
  const encodedBytes = encodedBytesOf(string);
  const isCompressed = encodedBytes < length;
  if (isCompressed) {
    out.byte(lzfMarker);
    out.length(encodedBytes);
  }
  out.length(length);
  for (let at = 0; at < length;) {
    const isStored = seekPart(string, at);
    const size = string.end - at;
    if (isStored && isCompressed) writeLiterals(out, segment.bytes, segment.from, segment.to);
    else if (isStored) out.raw(segment.bytes, segment.from, segment.to);
    else if (isCompressed) writeZeros(out, size);
    else out.raw(Buffer.alloc(size), 0, size);
    at += size;
    yield;
  }
}

function seekPart(string: StringReader, at: number): boolean {
  return string.seek(at, Math.min(at + partBytesMax, string.length));
}

const partBytesMax = 262_144; // 256 KiB
const lzfMarker = 0xc3;
