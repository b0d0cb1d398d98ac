import { type Int64, joinInt64 } from "./int64.ts";

/**
 * Reads and writes integers of 1 to 64 bits at arbitrary bit offsets, as BITFIELD does. Bit 0 is the most
 * significant bit of the first byte, and integers are stored most significant bit first.
 */

/**
 * Reads a `width`-bit integer at bit `offset`, counted from byte `start`. Bytes at or after `end` read as 0.
 */
export function readField(
  bytes: Uint8Array,
  start: number,
  end: number,
  offset: number,
  width: number,
  isSigned: boolean,
): Int64 {
  const upper = Math.max(0, width - 32);
  const low = readBits(bytes, start, end, offset + upper, width - upper);
  if (upper === 0) return isSigned ? withSign(low, width) : low;
  const high = readBits(bytes, start, end, offset, upper);
  return joinInt64(isSigned ? withSign(high, upper) : high, low);
}

/** Writes the lowest `width` bits of `value` at bit `offset`, counted from byte `start`. */
export function writeField(
  bytes: Uint8Array,
  start: number,
  offset: number,
  width: number,
  value: Int64,
): void {
  const upper = Math.max(0, width - 32);
  const isShort = typeof value === "number";
  const low = isShort ? value >>> 0 : Number(BigInt.asUintN(32, value));
  writeBits(bytes, start, offset + upper, width - upper, low);
  if (upper === 0) return;
  const high = isShort ? Math.floor(value / 2 ** 32) : Number(value >> 32n);
  writeBits(bytes, start, offset, upper, high >>> 0);
}

function withSign(value: number, width: number): number {
  return value >= 2 ** (width - 1) ? value - 2 ** width : value;
}

/** Reads up to 32 bits. They span at most five bytes, which a double holds exactly. */
function readBits(bytes: Uint8Array, start: number, end: number, offset: number, width: number): number {
  const endBit = offset + width;
  const to = start + Math.ceil(endBit / 8);
  let value = 0;
  for (let at = start + Math.floor(offset / 8); at < to; at++) {
    value = value * 256 + (at < end ? bytes[at]! : 0);
  }
  return Math.floor(value / 2 ** (-endBit & 7)) % 2 ** width;
}

/** Writes up to 32 bits, from the last byte to the first. */
function writeBits(bytes: Uint8Array, start: number, offset: number, width: number, value: number): void {
  const endBit = offset + width;
  const shift = 2 ** (-endBit & 7);
  let mask = (2 ** width - 1) * shift;
  let bits = (value % 2 ** width) * shift;
  for (let at = start + Math.ceil(endBit / 8) - 1; mask > 0; at--) {
    const touched = mask % 256;
    bytes[at] = (bytes[at]! & ~touched) | ((bits % 256) & touched);
    mask = Math.floor(mask / 256);
    bits = Math.floor(bits / 256);
  }
}
