import { literalsMax, repeatedMax } from "./lzf.ts";
import type { Output } from "./output.ts";

// Writes LZF data (lzf.ts) incrementally, with a size that is known in advance.

/** The number of bytes that `writeLiterals` writes for `size` bytes. */
export function literalBytes(size: number): number {
  return size + Math.ceil(size / literalsMax);
}

export function writeLiterals(out: Output, bytes: Buffer, from: number, to: number): void {
  for (let at = from; at < to; at += literalsMax) {
    const size = Math.min(literalsMax, to - at);
    out.byte(size - 1);
    out.raw(bytes, at, at + size);
  }
}

/** The number of bytes that `writeZeros` writes for `size` bytes. */
export function zeroRunBytes(size: number): number {
  const repeats = repeatsIn(size);
  return literalBytes(size - repeats * repeatedMax) + repeats * repeatBytes;
}

/** Writes `size` zero bytes, as at least one literal and then back-references to the preceding byte. */
export function writeZeros(out: Output, size: number): void {
  const repeats = repeatsIn(size);
  writeLiterals(out, zeros, 0, size - repeats * repeatedMax);
  for (let i = 0; i < repeats; i++) out.integer(longestRepeat, repeatBytes);
}

function repeatsIn(size: number): number {
  return Math.floor((size - 1) / repeatedMax);
}

/** A back-reference of `repeatedMax` bytes at distance 1, as a little-endian number. */
const longestRepeat = 0x00ffe0;
const repeatBytes = 3;
const zeros: Buffer = Buffer.alloc(repeatedMax);
