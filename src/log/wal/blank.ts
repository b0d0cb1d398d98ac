import { readU32 } from "../../base/numbers.ts";

/**
 * Detects sectors that a crash left unwritten (blank), and masks payloads that would be mistaken for such
 * sectors.
 *
 *     sector    |      512      |      512      |      512      |      512      |
 *     record       [header|payload ……………………………………………………………………|a7|00 00]
 *     inner                     |     inner     |     inner     |
 *
 * The first and last sector of a record each contain a non-zero marker byte, which shows whether they were
 * written. Inner sectors hold only payload: an unwritten one is all zeros, or has one non-zero byte after a
 * bit flip. Payloads are therefore stored so that every inner sector has at least three non-zero bytes, of
 * which two survive a bit flip.
 */
export const sectorBytes = 512;

/** Minimum number of non-zero bytes in a written sector, and maximum number in an unwritten one. */
const writtenBytesMin = 3;
const blankBytesMax = 1;

/** Whether the range contains at most one non-zero byte. */
export function isBlank(bytes: Uint8Array, from: number, to: number): boolean {
  return !hasMoreThan(blankBytesMax, bytes, from, to, 0);
}

/**
 * Whether any sector that holds only payload bytes looks unwritten. `position` is the file offset of the
 * payload.
 */
export function hasBlankSector(bytes: Uint8Array, from: number, length: number, position: number): boolean {
  const end = innerEnd(length, position);
  for (let at = innerStart(position); at < end; at += sectorBytes)
    if (isBlank(bytes, from + at, from + at + sectorBytes)) return true;
  return false;
}

/**
 * Chooses the 32-bit mask to XOR a payload with on disk, so that no sector inside it looks unwritten (all
 * zeros). It is almost always 0 (no masking). A sector only becomes zeros if it consists of repetitions of
 * the mask, so each sector rules out at most one mask, and n + 1 candidates suffice for n sectors.
 */
export function maskFor(payload: Uint8Array, position: number): number {
  const end = innerEnd(payload.length, position);
  const start = innerStart(position);
  return makesBlankSector(payload, start, end, 0) ? otherMask(payload, start, end) : 0;
}

function otherMask(payload: Uint8Array, start: number, end: number): number {
  // Fast path: the first non-zero candidate almost always works.
  if (!makesBlankSector(payload, start, end, maskStep)) return maskStep;
  const excludedMasks = new Set<number>();
  for (let at = start; at < end; at += sectorBytes) {
    const word = majorityWord(payload, at);
    if (repeats(payload, at, word)) excludedMasks.add(word);
  }
  let word = maskStep;
  while (word === 0 || excludedMasks.has(word)) word = (word + maskStep) >>> 0;
  return word;
}

/** Whether any sector would look blank after being XORed with `word`. */
function makesBlankSector(payload: Uint8Array, start: number, end: number, word: number): boolean {
  for (let at = start; at < end; at += sectorBytes) if (repeats(payload, at, word)) return true;
  return false;
}

/** Returns a copy of the payload XORed with the mask. Applying it again restores the original. */
export function masked(payload: Uint8Array, mask: number): Buffer {
  // Bypass the Buffer pool of Node.js, because Int32Array needs 4-byte alignment.
  const copy = Buffer.allocUnsafeSlow(payload.length);
  copy.set(payload);
  const words = new Int32Array(copy.buffer, 0, payload.length >>> 2);
  for (let i = 0; i < words.length; i++) words[i] = words[i]! ^ mask;
  for (let i = words.length * 4; i < copy.length; i++) copy[i] = copy[i]! ^ (mask >>> ((i & 3) << 3));
  return copy;
}

/**
 * Increment between mask candidates. It is odd, so the sequence visits every 32-bit value before repeating.
 */
const maskStep = 0x9e3779b1;

/** Whether the sector at `at` repeats `word`, so that it would look unwritten if XORed with it. */
function repeats(bytes: Uint8Array, at: number, word: number): boolean {
  return !hasMoreThan(writtenBytesMin - 1, bytes, at, at + sectorBytes, word);
}

/**
 * Returns the 32-bit word that a sector repeats, if any. If at most two bytes deviate from it, at least three
 * of the first five words equal it.
 */
function majorityWord(bytes: Uint8Array, at: number): number {
  const words = [0, 4, 8, 12, 16].map((i) => readU32(bytes, at + i));
  return words.find((word) => words.filter((other) => other === word).length >= 3) ?? 0;
}

/** Whether more than `count` bytes of the range differ from the repeating 32-bit pattern `word`. */
function hasMoreThan(count: number, bytes: Uint8Array, from: number, to: number, word: number): boolean {
  let differing = 0;
  for (let at = from; at < to; at++)
    if (bytes[at] !== ((word >>> (((at - from) & 3) << 3)) & 255) && ++differing > count) return true;
  return false;
}

/** Offset of the first inner sector within the payload. The record header is in the preceding sector. */
function innerStart(position: number): number {
  return (sectorBytes - (position % sectorBytes)) % sectorBytes;
}

/**
 * Payload offset just past the last inner sector. The sector that starts there contains the record's last
 * byte.
 */
function innerEnd(length: number, position: number): number {
  return Math.floor((position + length) / sectorBytes) * sectorBytes - position;
}
