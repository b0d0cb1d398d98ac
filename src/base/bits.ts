import * as source from "./kernels/bitmap.ts";
import { operandAt, windowBytes } from "./kernels/bitmap.ts";
import { wasm } from "./kernels/bitmap-wasm.ts";
import { lazyKernels } from "./kernels/kernels.ts";
import { copyBytes, countInWord } from "./words.ts";

// Bitmap operations with Redis bit numbering: bit 0 is the most significant bit of the first byte.

const kernels = lazyKernels(source, wasm);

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
 * if there is none. `words` is an aligned 32-bit view of the same memory as `bytes`.
 */
export function findBit(
  bytes: Buffer,
  start: number,
  first: number,
  last: number,
  bit: number,
  words: Int32Array,
): number {
  // Invert all bits to turn the search for a 0 into a search for a 1.
  const inversion = bit === 1 ? 0 : -1;
  const end = start + (last >>> 3) + 1;
  let at = start + (first >>> 3);
  let found = (bytes[at]! ^ inversion) & (0xff >>> (first & 7));
  if (found === 0) {
    at = skip(bytes, words, at + 1, end, inversion);
    if (at === end) return -1;
    found = (bytes[at]! ^ inversion) & 0xff;
  }
  const position = (at - start) * 8 + Math.clz32(found) - 24;
  return position <= last ? position : -1;
}

/** Like `skipWords`, but faster for a long run of equal bytes. */
function skip(bytes: Buffer, words: Int32Array, from: number, to: number, skipped: number): number {
  let at = skipWords(bytes, words, from, Math.min(to, from + comparedBytes), skipped);
  if (at < from + comparedBytes) return at;
  // If a block equals the block that starts one byte earlier, all its bytes equal the skipped byte before it.
  for (let end = at + comparedBytes; end <= to; at = end, end += comparedBytes)
    if (bytes.compare(bytes, at - 1, end - 1, at, end) !== 0) break;
  return skipWords(bytes, words, at, to, skipped);
}

/** The size of the blocks that `skip` compares natively. For fewer bytes, the call would cost about as much as it saves. */
const comparedBytes = 4_096;

/**
 * Returns the offset of the first byte that differs from `skipped` (a byte repeated four times), or `to` if
 * there is none.
 */
function skipWords(bytes: Uint8Array, words: Int32Array, from: number, to: number, skipped: number): number {
  const byte = skipped & 0xff;
  let at = from;
  for (; at < to && (at & 3) !== 0; at++) if (bytes[at] !== byte) return at;
  let word = at >>> 2;
  for (const end = to >>> 2; word < end && words[word] === skipped;) word++;
  for (at = Math.max(at, word << 2); at < to; at++) if (bytes[at] !== byte) return at;
  return to;
}

/** Returns the shared buffer in which `combineBits` builds a result of up to `windowBytes`, starting at offset 0. */
export function combinedBits(): Buffer {
  return kernels().memory;
}

/**
 * Combines the `length` bytes of `value` from `start` into the first `size` bytes of `combinedBits()`. The value is
 * padded with zeros. `differing` and `common` select the operation, as in the kernel `combine`.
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
