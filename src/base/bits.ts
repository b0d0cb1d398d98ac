/**
 * Bitmap operations with Redis bit numbering: bit 0 is the most significant bit of the first byte. A `words`
 * parameter is an aligned 32-bit view of the same memory as `bytes`. Scanning words is several times faster
 * for long values.
 */

/**
 * Counts the set bits from bit `first` to bit `last`, inclusive, of the value that starts at byte `start`.
 */
export function countBits(
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  first: number,
  last: number,
): number {
  const from = start + (first >>> 3);
  const to = start + (last >>> 3);
  const before = bytes[from]! & ~(0xff >>> (first & 7));
  const after = bytes[to]! & (0x7f >>> (last & 7));
  return countInBytes(bytes, words, from, to + 1) - countInWord(before) - countInWord(after);
}

function countInBytes(bytes: Uint8Array, words: Int32Array, from: number, to: number): number {
  let at = from;
  let count = 0;
  for (; at < to && (at & 3) !== 0; at++) count += countInWord(bytes[at]!);
  const end = to >>> 2;
  if (at >>> 2 < end) {
    count += countInWords(words, at >>> 2, end);
    at = end << 2;
  }
  for (; at < to; at++) count += countInWord(bytes[at]!);
  return count;
}

/**
 * Counts the set bits in words[from, to). For three words at a time, it sums the counts per nibble, then per
 * byte, and then adds the four bytes.
 */
function countInWords(words: Int32Array, from: number, to: number): number {
  let at = from;
  let count = 0;
  for (const whole = to - 2; at < whole; at += 3) {
    const fours =
      (countPerNibble(words[at]!) + countPerNibble(words[at + 1]!) + countPerNibble(words[at + 2]!)) | 0;
    const eights = (fours & 0x0f0f0f0f) + ((fours >>> 4) & 0x0f0f0f0f);
    count += Math.imul(eights, 0x01010101) >>> 24;
  }
  for (; at < to; at++) count += countInWord(words[at]!);
  return count;
}

function countInWord(word: number): number {
  const fours = countPerNibble(word);
  return Math.imul((fours + (fours >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Returns a word in which each nibble holds the number of set bits in that nibble of `word`. */
function countPerNibble(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  return (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
}

/**
 * Finds the first bit equal to `bit` between bits `first` and `last` of the value at byte `start`. Returns -1
 * if there is none.
 */
export function findBit(
  bytes: Uint8Array,
  words: Int32Array,
  start: number,
  first: number,
  last: number,
  bit: number,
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

/**
 * Returns the offset of the first byte that differs from `skipped` (a byte repeated four times), or `to` if
 * there is none.
 */
function skip(bytes: Uint8Array, words: Int32Array, from: number, to: number, skipped: number): number {
  const byte = skipped & 0xff;
  let at = from;
  for (; at < to && (at & 3) !== 0; at++) if (bytes[at] !== byte) return at;
  let word = at >>> 2;
  for (const end = to >>> 2; word < end && words[word] === skipped; ) word++;
  for (at = Math.max(at, word << 2); at < to; at++) if (bytes[at] !== byte) return at;
  return to;
}

/**
 * Applies a bitwise operation in place to the first `length` bytes of `joined` and the bytes of `value`
 * starting at `start`. Two masks, each all ones or all zeros, select the operation: `differing` is the result
 * where the input bits differ, and `common` the result where both are 1.
 */
export function combineBits(
  joined: DataView,
  value: DataView,
  start: number,
  length: number,
  differing: number,
  common: number,
): void {
  let at = 0;
  if (length >= alignedBytesMin && joined.byteOffset % 4 === 0) {
    const words = new Int32Array(joined.buffer, joined.byteOffset, length >>> 2);
    while (at < words.byteLength) {
      const bytes = Math.min(alignedBytes.length, words.byteLength - at);
      alignedBytes.set(new Uint8Array(value.buffer, value.byteOffset + start + at, bytes));
      combineAligned(words.subarray(at >>> 2, (at + bytes) >>> 2), differing, common);
      at += bytes;
    }
  }
  for (const whole = length - 3; at < whole; at += 4) {
    const a = joined.getInt32(at, true);
    const b = value.getInt32(start + at, true);
    joined.setInt32(at, ((a ^ b) & differing) | (a & b & common), true);
  }
  for (; at < length; at++) {
    const a = joined.getUint8(at);
    const b = value.getUint8(start + at);
    joined.setUint8(at, ((a ^ b) & differing) | (a & b & common));
  }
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

/**
 * Combines `alignedWords` into `words`, with the same masks as `combineBits`. Reading aligned
 * words is faster than using a DataView.
 */
function combineAligned(words: Int32Array, differing: number, common: number): void {
  const other = alignedWords;
  for (let i = 0; i < words.length; i++) {
    const a = words[i]!;
    const b = other[i]!;
    words[i] = ((a ^ b) & differing) | (a & b & common);
  }
}

/** Below this length, creating the views for aligned words costs more than it saves. */
const alignedBytesMin = 1_024;
/** A copy of the next part of a long value, whose own bytes may start at any offset. */
const alignedWords: Int32Array = new Int32Array(4_096);
const alignedBytes: Uint8Array = new Uint8Array(alignedWords.buffer);
