/** Number of hash slots in Redis Cluster. */
export const slotCount = 16_384;

const openBrace = 123;
const closeBrace = 125;
/** A flag above the 16 bits of a checksum. */
const hasBrace = 0x10000;

/**
 * Returns the Redis Cluster slot of the key bytes[start, end). If the key contains a hash tag (text between
 * the first `{` and the next `}`), only the tag is hashed, so that clients can place keys in the same slot.
 */
export function keySlot(bytes: Uint8Array, start = 0, end: number = bytes.length): number {
  const sum = checksum(bytes, start, end);
  return (sum < hasBrace ? sum : (tagChecksum(bytes, start, end) ?? sum)) & (slotCount - 1);
}

/** Returns the checksum of the hash tag in a key that contains `{`; undefined if it has no tag. */
function tagChecksum(bytes: Uint8Array, start: number, end: number): number | undefined {
  const first = indexOf(bytes, openBrace, start, end) + 1;
  const close = indexOf(bytes, closeBrace, first, end);
  return close > first ? checksum(bytes, first, close) : undefined;
}

/** Returns the offset of `byte` in [start, end), or -1. A loop is fastest here, since keys are short. */
function indexOf(bytes: Uint8Array, byte: number, start: number, end: number): number {
  for (let i = start; i < end; i++) if (bytes[i] === byte) return i;
  return -1;
}

/**
 * Returns the CRC-16/XMODEM of the bytes, plus `hasBrace` if one of them is `{`. A shard computes it for every
 * key, so it takes one pass and four bytes per step, whose table lookups do not wait for each other.
 */
function checksum(bytes: Uint8Array, start: number, end: number): number {
  const table = crcTable;
  let crc = 0;
  let flag = 0;
  let i = start;
  for (; i + 4 <= end; i += 4) {
    const a = bytes[i]!;
    const b = bytes[i + 1]!;
    const c = bytes[i + 2]!;
    const d = bytes[i + 3]!;
    if (a === openBrace || b === openBrace || c === openBrace || d === openBrace) flag = hasBrace;
    crc = table[768 | (a ^ (crc >> 8))]! ^ table[512 | (b ^ (crc & 255))]! ^ table[256 | c]! ^ table[d]!;
  }
  for (; i < end; i++) {
    if (bytes[i] === openBrace) flag = hasBrace;
    crc = ((crc & 255) << 8) ^ table[(crc >> 8) ^ bytes[i]!]!;
  }
  return crc | flag;
}

/** Entry `256 * n + byte` is the CRC of `byte` followed by `n` zero bytes. The polynomial is 0x1021. */
const crcTable: Uint16Array = Uint16Array.from({ length: 4 * 256 }, (_, at) => {
  let crc = (at & 255) << 8;
  for (let bits = 8 + 8 * (at >> 8); bits > 0; bits--) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
  return crc;
});
