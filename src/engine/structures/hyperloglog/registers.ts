import { murmurHash64 } from "../../../base/hash/murmur-hash.ts";

/**
 * A HyperLogLog is a string in Redis' format. An element's hash selects one of 16,384 registers, and its rank
 * is 1 + the number of trailing zeros in the remaining bits. Each register stores the highest rank seen. The
 * layout:
 *
 *     "HYLL" | encoding 1 byte | 0 0 0 | cached cardinality, 8 bytes | registers
 *
 *     dense    6 bits per register, starting at the least significant bit
 *     sparse   run-length encoded (sparse.ts)
 *
 * The highest bit of the cached cardinality marks it as stale.
 */
export const registerCount = 16_384;
export const headerBytes = 16;
export const denseBytes: number = headerBytes + (registerCount * 6) / 8;

const encodingAt = 4;
const estimateAt = 8;
const dense = 0;
const sparse = 1;

/** Whether bytes [start, end) have a valid HyperLogLog header. Sparse runs are not validated. */
export function isSketch(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start < headerBytes) return false;
  for (let i = 0; i < magic.length; i++) if (bytes[start + i] !== magic[i]) return false;
  const encoding = bytes[start + encodingAt];
  return encoding === sparse || (encoding === dense && end - start === denseBytes);
}

/** The magic bytes "HYLL". */
const magic: readonly number[] = [72, 89, 76, 76];

export function isDense(bytes: Uint8Array, start: number): boolean {
  return bytes[start + encodingAt] === dense;
}

/** Writes the header of a sparse HyperLogLog without elements. */
export function writeHeader(bytes: Uint8Array): void {
  bytes.fill(0, 0, headerBytes);
  bytes.set(magic);
  bytes[encodingAt] = sparse;
}

export function markDense(bytes: Uint8Array): void {
  bytes[encodingAt] = dense;
}

/** Invalidates the cached estimate. */
export function markChanged(bytes: Uint8Array, start: number): void {
  bytes[start + headerBytes - 1]! |= 0x80;
}

/** The offset of the cached estimate, a little-endian 64-bit number; -1 if it is stale. */
export function lastEstimateAt(bytes: Uint8Array, start: number): number {
  return bytes[start + headerBytes - 1]! >= 0x80 ? -1 : start + estimateAt;
}

const seed = 0xadc83b19;
const hash = new Int32Array(2);
const indexBits = 14;

/**
 * Hashes an element. Returns its register index and rank packed in one number; see `indexOf` and `rankOf`.
 */
export function registerAndRankOf(bytes: DataView, start: number, end: number): number {
  murmurHash64(bytes, start, end - start, seed, 0, hash);
  const [low, high] = [hash[0]!, hash[1]!];
  const first = low >>> indexBits;
  const zeros = first !== 0 ? trailingZeros(first) : 32 - indexBits + trailingZeros(high);
  return (low & (registerCount - 1)) | ((zeros + 1) << indexBits);
}

export function indexOf(packed: number): number {
  return packed & (registerCount - 1);
}

export function rankOf(packed: number): number {
  return packed >>> indexBits;
}

/** Counts the trailing zero bits of a 32-bit word; 32 if the word is 0. */
function trailingZeros(word: number): number {
  return word === 0 ? 32 : 31 - Math.clz32(word & -word);
}

/** Reads a register of a dense HyperLogLog. */
export function registerOf(bytes: Uint8Array, start: number, index: number): number {
  const bit = index * 6;
  const at = start + headerBytes + (bit >>> 3);
  return ((bytes[at]! | (bytes[at + 1]! << 8)) >>> (bit & 7)) & 63;
}

export function setRegister(bytes: Uint8Array, start: number, index: number, rank: number): void {
  const bit = index * 6;
  const shift = bit & 7;
  const at = start + headerBytes + (bit >>> 3);
  const pair = ((bytes[at]! | (bytes[at + 1]! << 8)) & ~(63 << shift)) | (rank << shift);
  bytes[at] = pair;
  // Write the next byte only if the register extends into it. Other data follows the last register.
  if (shift > 2) bytes[at + 1] = pair >>> 8;
}
