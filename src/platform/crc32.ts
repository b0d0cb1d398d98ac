import { crc32 as zlibCrc32 } from "node:zlib";
import { type Kernels, lazyKernels } from "../base/kernels/kernels.ts";
import { wasm } from "./crc32-wasm.ts";

/**
 * Computes the CRC-32 (as in zlib and Ethernet) of bytes[from, to), starting from `seed`. Short ranges are
 * computed in JavaScript, because a zlib call costs as much as processing about 400 bytes.
 */
export function crc32(bytes: Uint8Array, from: number, to: number, seed = 0): number {
  if (to - from > shortBytesMax) return longCrc32(bytes.subarray(from, to), seed);
  let crc = ~seed;
  let at = from;
  for (const whole = to - 7; at < whole; at += 8) {
    const low = crc ^ (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24));
    crc =
      tables[0x700 | (low & 255)]! ^
      tables[0x600 | ((low >>> 8) & 255)]! ^
      tables[0x500 | ((low >>> 16) & 255)]! ^
      tables[0x400 | (low >>> 24)]! ^
      tables[0x300 | bytes[at + 4]!]! ^
      tables[0x200 | bytes[at + 5]!]! ^
      tables[0x100 | bytes[at + 6]!]! ^
      tables[bytes[at + 7]!]!;
  }
  for (; at < to; at++) crc = tables[(crc ^ bytes[at]!) & 255]! ^ (crc >>> 8);
  return ~crc >>> 0;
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
function longCrc32(bytes: Uint8Array, seed: number): number {
  if (bytes.length < foldedBytesMin) return zlibCrc32(bytes, seed);
  const { fold, memory } = kernels();
  if (fold === undefined) return zlibCrc32(bytes, seed);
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

interface Folding {
  /** See crc32.wat. There is no TypeScript version, because zlib is faster. */
  readonly fold?: (at: number, length: number) => void;
}

const kernels: () => Kernels<Folding> = lazyKernels<Folding>({ wasm, pages: 1, plain: () => ({}) });
const tailBytes = 300 * 16;
const windowBytes = 32_768;
/** Folding a shorter range saves less than it costs. On other CPUs than x64, zlib may use a CRC instruction. */
const foldedBytesMin: number = process.arch === "x64" ? 16_384 : Number.POSITIVE_INFINITY;

const shortBytesMax = 400;
const tables = makeTables();

/** Builds the slicing-by-8 tables: table k holds the CRC of each byte value followed by k zero bytes. */
function makeTables(): Int32Array {
  const made = new Int32Array(8 * 256);
  for (let byte = 0; byte < 256; byte++) {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
    made[byte] = crc;
  }
  for (let i = 256; i < made.length; i++) {
    const before = made[i - 256]!;
    made[i] = made[before & 255]! ^ (before >>> 8);
  }
  return made;
}
