import { headerBytes, registerCount } from "./registers.ts";

/**
 * A sparse HyperLogLog is a sequence of runs of equal registers, with Redis' opcodes:
 *
 *     00nnnnnn             ZERO: n + 1 registers are 0
 *     01nnnnnn nnnnnnnn    XZERO: the same, for long runs
 *     1vvvvvnn             VAL: n + 1 registers are v + 1
 *
 * The runs must cover exactly 16,384 registers.
 */
export const longRun = 0x40;
export const valueRun = 0x80;
export const runZerosMax = 64;
export const runValuesMax = 4;
/** The highest rank that a run can hold. */
export const runRankMax = 32;

/** Number of registers in the run at `at`. As in Redis, a second byte that `end` cuts off counts as 0. */
export function runLength(bytes: Uint8Array, at: number, end: number): number {
  const byte = bytes[at]!;
  const short = shortRunLengths[byte]!;
  return short > 0 ? short : (((byte & 0x3f) << 8) | (at + 1 < end ? bytes[at + 1]! : 0)) + 1;
}

/**
 * Lookup table from a run's first byte to its register count, or 0 for a two-byte run. It is a table because
 * one search reads about a thousand runs.
 */
export const shortRunLengths: Uint8Array = Uint8Array.from({ length: 256 }, (_, byte) => {
  if (byte >= valueRun) return (byte & 3) + 1;
  return byte < longRun ? byte + 1 : 0;
});

/** The rank that all registers of the run at `at` have. */
export function runRank(bytes: Uint8Array, at: number): number {
  const byte = bytes[at]!;
  return byte >= valueRun ? ((byte >>> 2) & 0x1f) + 1 : 0;
}

/** The encoded size of the run at `at`: 1 or 2 bytes. */
export function runBytes(bytes: Uint8Array, at: number): number {
  return (bytes[at]! & 0xc0) === longRun ? 2 : 1;
}

/**
 * Calls `visit` for each run of the sparse HyperLogLog in bytes [start, end). Returns false if it is corrupt,
 * that is, if the runs do not cover exactly `registerCount` registers.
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
