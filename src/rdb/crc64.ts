import { viewOf } from "../base/words.ts";

/**
 * The checksum of RDB files and DUMP payloads: CRC-64/Jones, reflected, with initial value 0. It is stored as
 * two 32-bit halves because JavaScript has no fast 64-bit integers.
 */
export class Crc64 {
  low = 0;
  high = 0;

  add(bytes: Uint8Array, from: number, to: number): void {
    const view = viewOf(bytes);
    let { low, high } = this;
    let at = from;
    for (const lastWordEnd = to - 7; at < lastWordEnd; at += 8) {
      low ^= view.getInt32(at, true);
      high ^= view.getInt32(at + 4, true);
      const a = 0x700 | (low & 255);
      const b = 0x600 | ((low >>> 8) & 255);
      const c = 0x500 | ((low >>> 16) & 255);
      const d = 0x400 | (low >>> 24);
      const e = 0x300 | (high & 255);
      const f = 0x200 | ((high >>> 8) & 255);
      const g = 0x100 | ((high >>> 16) & 255);
      const h = high >>> 24;
      low = lows[a]! ^ lows[b]! ^ lows[c]! ^ lows[d]! ^ lows[e]! ^ lows[f]! ^ lows[g]! ^ lows[h]!;
      high = highs[a]! ^ highs[b]! ^ highs[c]! ^ highs[d]! ^ highs[e]! ^ highs[f]! ^ highs[g]! ^ highs[h]!;
    }
    for (; at < to; at++) {
      const slot = (low ^ bytes[at]!) & 255;
      low = ((low >>> 8) | (high << 24)) ^ lows[slot]!;
      high = (high >>> 8) ^ highs[slot]!;
    }
    this.low = low;
    this.high = high;
  }

  /** Whether the eight bytes at offset `at` equal this checksum. */
  isAt(bytes: Uint8Array, at: number): boolean {
    const view = viewOf(bytes);
    return view.getInt32(at, true) === this.low && view.getInt32(at + 4, true) === this.high;
  }

  write(bytes: Uint8Array, at: number): void {
    const view = viewOf(bytes);
    view.setInt32(at, this.low, true);
    view.setInt32(at + 4, this.high, true);
  }
}

const polynomialLow = 0xac4bc9b5;
const polynomialHigh = 0x95ac9329;

/**
 * Slicing-by-8 tables, split into 32-bit halves: table k holds the CRC of each byte value followed by k zero
 * bytes.
 */
const lows: Int32Array = new Int32Array(8 * 256);
const highs: Int32Array = new Int32Array(8 * 256);

for (let byte = 0; byte < 256; byte++) {
  let low = byte;
  let high = 0;
  for (let bit = 0; bit < 8; bit++) {
    const isOdd = (low & 1) === 1;
    low = (low >>> 1) | (high << 31);
    high >>>= 1;
    if (isOdd) {
      low ^= polynomialLow;
      high ^= polynomialHigh;
    }
  }
  lows[byte] = low;
  highs[byte] = high;
}
for (let i = 256; i < lows.length; i++) {
  const low = lows[i - 256]!;
  const high = highs[i - 256]!;
  lows[i] = ((low >>> 8) | (high << 24)) ^ lows[low & 255]!;
  highs[i] = (high >>> 8) ^ highs[low & 255]!;
}
