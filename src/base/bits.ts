import { bitmapModule, countInWord, operandAt, windowBytes } from "./kernels/bitmap.ts";
import { lazyKernels } from "./kernels/kernels.ts";
import { copyBytes } from "./words.ts";

// Bitmap operations with Redis bit numbering: bit 0 is the most significant bit of the first byte.

const kernels = lazyKernels(bitmapModule);

/**
 * Counts the set bits from bit `first` to bit `last`, inclusive, of the value that starts at byte `start`.
 */
export function countBits(bytes: Buffer, start: number, first: number, last: number): number {
  const { memory, count } = kernels();
  const from = start + (first >>> 3);
  const to = start + (last >>> 3) + 1;
  let total = 0;
  for (let at = from; at < to; at += windowBytes) {
    const end = Math.min(at + windowBytes, to);
    copyBytes(bytes, at, end, memory, operandAt);
    total += count(end - at);
  }
  const before = bytes[from]! & ~(0xff >>> (first & 7));
  const after = bytes[to - 1]! & (0x7f >>> (last & 7));
  return total - countInWord(before) - countInWord(after);
}

/**
 * Finds the first bit equal to `bit` between bits `first` and `last` of the value at byte `start`. Returns -1
 * if there is none.
 */
export function findBit(bytes: Buffer, start: number, first: number, last: number, bit: number): number {
  // Invert all bits to turn the search for a 0 into a search for a 1.
  const inversion = bit === 1 ? 0 : 0xff;
  const end = start + (last >>> 3) + 1;
  let at = start + (first >>> 3);
  let found = (bytes[at]! ^ inversion) & (0xff >>> (first & 7));
  if (found === 0) {
    at = skip(bytes, at + 1, end, inversion);
    if (at === end) return -1;
    found = bytes[at]! ^ inversion;
  }
  const position = (at - start) * 8 + Math.clz32(found) - 24;
  return position <= last ? position : -1;
}

/** Returns the offset of the first byte in [from, to) that is not `byte`, or `to` if there is none. */
function skip(bytes: Buffer, from: number, to: number, byte: number): number {
  let at = from;
  for (const end = Math.min(to, from + scannedBytes); at < end; at++) if (bytes[at] !== byte) return at;
  // The byte before `at` is `byte`. A block therefore has no other if it equals the block that starts one byte earlier.
  for (let size = comparedBytes; Math.min(size, to - at) >= scannedBytes; ) {
    const end = Math.min(at + size, to);
    if (bytes.compare(bytes, at - 1, end - 1, at, end) === 0) at = end;
    else size = (end - at) >>> 1;
  }
  while (at < to && bytes[at] === byte) at++;
  return at;
}

/** A loop over this many bytes takes about as long as calling the native comparison. */
const scannedBytes = 64;
/** The size of the blocks that `skip` compares until one differs. */
const comparedBytes = 16_384;

/** Returns the shared buffer in which `combineBits` builds a result of up to `windowBytes`, starting at offset 0. */
export function combinedBits(): Buffer {
  return kernels().memory;
}

/**
 * Combines the `length` bytes of `value` from `start` into the first `size` bytes of `combinedBits()`. The value is
 * padded with zeros. `differing` and `common` select the operation, as in `BitmapFunctions.combine`.
 */
export function combineBits(
  size: number,
  value: Uint8Array,
  start: number,
  length: number,
  differing: number,
  common: number,
): void {
  const { memory, combine } = kernels();
  copyBytes(value, start, start + length, memory, operandAt);
  combine(length, differing, common);
  if (differing === 0 && length < size) memory.fill(0, length, size);
}

/**
 * Adds the `length` bytes of `value` from `start` to a count of 1 bits per position. `once` has the bits that
 * were set in exactly one value so far, and `repeated` those that were set in several.
 */
export function countOccurrences(
  once: DataView,
  repeated: DataView,
  value: DataView,
  start: number,
  length: number,
): void {
  let at = 0;
  for (const whole = length - 3; at < whole; at += 4) {
    const before = once.getInt32(at, true);
    const bits = value.getInt32(start + at, true);
    const several = repeated.getInt32(at, true) | (before & bits);
    repeated.setInt32(at, several, true);
    once.setInt32(at, (before | bits) & ~several, true);
  }
  for (; at < length; at++) {
    const before = once.getUint8(at);
    const bits = value.getUint8(start + at);
    const several = repeated.getUint8(at) | (before & bits);
    repeated.setUint8(at, several);
    once.setUint8(at, (before | bits) & ~several);
  }
}
