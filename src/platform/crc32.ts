import { crc32 as zlibCrc32 } from "node:zlib";
import * as source from "../base/kernels/crc32-fold.ts";
import { wasm } from "../base/kernels/crc32-fold-wasm.ts";
import { lazyKernels } from "../base/kernels/kernels.ts";

const kernels = lazyKernels(source, wasm);
const tailBytes = 300 * 16;
const windowBytes = 32_768;
/** Folding a shorter range saves less than it costs. On other CPUs than x64, zlib may use a CRC instruction. */
const foldedBytesMin: number = process.arch === "x64" ? 16_384 : Number.POSITIVE_INFINITY;

/** Computes the CRC-32 (as in zlib and Ethernet) of bytes[from, to), starting from `seed`. */
export function crc32(bytes: Uint8Array, from: number, to: number, seed = 0): number {
  // zlib ignores the seed if the range has no memory.
  if (from === to) return seed;
  const range = bytes.subarray(from, to);
  return range.length >= foldedBytesMin && kernels().isCompiled
    ? foldedCrc32(range, seed)
    : zlibCrc32(range, seed);
}

/**
 * Folds a long range into its last `tailBytes` bytes without changing its checksum, which zlib then computes.
 *
 * The CRC polynomial divides x^300 + x^155 + x^117 + x^89 + 1, and therefore also its 128th power, whose terms are
 * whole vectors of 16 bytes apart. Adding a multiple of it leaves the checksum unchanged. A vector can thus be
 * replaced with zeros if it is XORed into the vectors that follow it at distances of 145, 183, 211 and 300. This
 * method is known as Chorba. The kernel's memory has this layout:
 *
 *     [ the last 300 folded vectors │ window ]        while the range is folded
 *     [ the last 300 folded vectors │ zeros │ tail ]  at its end
 */
function foldedCrc32(bytes: Uint8Array, seed: number): number {
  const { fold, memory } = kernels();
  // The initial state of a CRC is XORed into the first four bytes, which follow these by 300 vectors.
  memory.fill(0, 0, tailBytes).writeInt32LE(~seed, 0);
  const end = bytes.length - tailBytes - (bytes.length % 16);
  for (let at = 0; at < end; at += windowBytes) {
    const length = Math.min(windowBytes, end - at);
    memory.set(bytes.subarray(at, at + length), tailBytes);
    fold(tailBytes, length);
    memory.copyWithin(0, length, length + tailBytes);
  }
  const tailAt = 2 * tailBytes;
  memory.fill(0, tailBytes, tailAt).set(bytes.subarray(end), tailAt);
  fold(tailAt, tailBytes);
  // zlib inverts the seed, so this one selects a state of zero.
  return zlibCrc32(memory.subarray(tailAt, tailAt + bytes.length - end), 0xffff_ffff);
}
