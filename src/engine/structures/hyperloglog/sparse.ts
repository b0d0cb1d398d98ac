import { headerBytes, registerCount } from "./registers.ts";

/**
 * The runs of a sparse HyperLogLog, one after the other:
 *
 *     00nnnnnn             n + 1 registers are 0
 *     01nnnnnn nnnnnnnn    the same, for long runs
 *     1vvvvvnn             n + 1 registers are v + 1
 *
 * Together they must have exactly 16,384 registers.
 */
export const longRun = 0x40;
export const valueRun = 0x80;
export const runZerosMax = 64;
export const runValuesMax = 4;
/** The highest rank that a run can hold. */
export const runRankMax = 32;

/** Registers of the run at `at`. The second byte of a long run that is cut off by `end` counts as 0, as in Redis. */
export function runLength(bytes: Uint8Array, at: number, end: number): number {
  const byte = bytes[at]!;
  const short = shortRunLengths[byte]!;
  return short > 0 ? short : (((byte & 0x3f) << 8) | (at + 1 < end ? bytes[at + 1]! : 0)) + 1;
}

/** Registers of a run by its only byte; 0 for the first byte of a long run. A search reads a thousand of them. */
export const shortRunLengths: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (byte >= valueRun) return (byte & 3) + 1;
  return byte < longRun ? byte + 1 : 0;
});

/** The rank that all registers of the run at `at` have. */
export function runRank(bytes: Uint8Array, at: number): number {
  const byte = bytes[at]!;
  return byte >= valueRun ? ((byte >>> 2) & 0x1f) + 1 : 0;
}

/** Bytes of the run at `at`. */
export function runBytes(bytes: Uint8Array, at: number): number {
  return (bytes[at]! & 0xc0) === longRun ? 2 : 1;
}

/**
 * Calls `visit` with each run of a sparse HyperLogLog in bytes [start, end). Returns false where the runs have more or fewer
 * registers than they must have; then the value is corrupted.
 */
export function eachRun(
  bytes: Uint8Array,
  start: number,
  end: number,
  visit: (first: number, length: number, rank: number) => void,
): boolean {
  let first = 0;
  for (let at = start + headerBytes; at < end; at += runBytes(bytes, at)) {
    const length = runLength(bytes, at, end);
    if (first + length > registerCount) return false;
    visit(first, length, runRank(bytes, at));
    first += length;
  }
  return first === registerCount;
}
