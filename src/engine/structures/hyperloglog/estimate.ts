import { type Int64, toInt64 } from "../../../base/int64.ts";
import { headerBytes, isDense, registerCount } from "./registers.ts";
import { eachRun } from "./sparse.ts";

/** Maximum rank of an element, reached when all 50 hash bits after the register index are 0. */
const rankMax = 51;

/**
 * Estimates the cardinality from the histogram of register values in `ranks`. The method is from Otmar Ertl,
 * "New cardinality estimation algorithms for HyperLogLog sketches" (arXiv:1702.01284). It uses only
 * operations that IEEE 754 defines exactly, in Redis' order, so that all members and Redis get the same
 * result.
 */
function estimate(): Int64 {
  let sum = registerCount * tau((registerCount - ranks[rankMax]!) / registerCount);
  for (let rank = rankMax - 1; rank > 0; rank--) sum = (sum + ranks[rank]!) * 0.5;
  sum += registerCount * sigma(ranks[0]! / registerCount);
  const elements = Math.round((halfByLogarithm * registerCount * registerCount) / sum);
  // If all registers hold impossibly high ranks, the estimate overflows. Redis then replies with the smallest
  // 64-bit integer.
  return elements < 2 ** 63 ? toInt64(BigInt(elements)) : -(2n ** 63n);
}

/** The estimator's constant alpha, 0.5 / ln 2. */
const halfByLogarithm = 0.7213475204444817;

/** Ertl's correction for zero registers: σ(x) = x + x² + 2x⁴ + 4x⁸ + … */
function sigma(share: number): number {
  if (share === 1) return Infinity;
  let [x, factor, sum, last] = [share, 1, share, Number.NaN];
  while (sum !== last) {
    x *= x;
    last = sum;
    sum += x * factor;
    factor += factor;
  }
  return sum;
}

/** Ertl's correction for saturated registers: τ(x) = (1 − x − (1 − √x)²/2 − (1 − ⁴√x)²/4 − …) / 3. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0;
  let [x, factor, sum, last] = [share, 1, 1 - share, Number.NaN];
  while (sum !== last) {
    x = Math.sqrt(x);
    last = sum;
    factor *= 0.5;
    sum -= (1 - x) * (1 - x) * factor;
  }
  return sum / 3;
}

/**
 * A histogram of register values, split into four rows of 64 counters. Adjacent registers often have the same
 * value, so separate rows keep the CPU from stalling on one counter. `joinRows` sums them into the first row.
 */
const ranks = new Int32Array(256);

function joinRows(): void {
  for (let rank = 0; rank < 64; rank++) {
    ranks[rank]! += ranks[rank + 64]! + ranks[rank + 128]! + ranks[rank + 192]!;
  }
}

/** Estimates the cardinality of the HyperLogLog in bytes [start, end). Returns undefined if it is corrupt. */
export function estimateOf(bytes: Uint8Array, start: number, end: number): Int64 | undefined {
  ranks.fill(0);
  if (!isDense(bytes, start)) {
    const isWhole = eachRun(bytes, start, end, (_first, length, rank) => {
      ranks[rank]! += length;
    });
    return isWhole ? estimate() : undefined;
  }
  // Three bytes hold four registers.
  for (let at = start + headerBytes; at < end; at += 3) {
    const four = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
    ranks[four & 63]!++;
    ranks[64 + ((four >>> 6) & 63)]!++;
    ranks[128 + ((four >>> 12) & 63)]!++;
    ranks[192 + (four >>> 18)]!++;
  }
  joinRows();
  return estimate();
}

/** Estimates the cardinality from the ranks of all registers, one byte each. */
export function estimateOfRanks(all: Uint8Array): Int64 {
  ranks.fill(0);
  for (let i = 0; i < all.length; i += 4) {
    ranks[all[i]!]!++;
    ranks[64 + all[i + 1]!]!++;
    ranks[128 + all[i + 2]!]!++;
    ranks[192 + all[i + 3]!]!++;
  }
  joinRows();
  return estimate();
}

/**
 * Merges a HyperLogLog into `highest` (one byte per register), keeping the maximum of each register. Returns
 * false if the HyperLogLog is corrupt.
 */
export function raiseAll(highest: Uint8Array, bytes: Uint8Array, start: number, end: number): boolean {
  if (!isDense(bytes, start)) {
    return eachRun(bytes, start, end, (first, length, rank) => {
      if (rank === 0) return;
      for (let i = first; i < first + length; i++) if (rank > highest[i]!) highest[i] = rank;
    });
  }
  for (let at = start + headerBytes, i = 0; at < end; at += 3, i += 4) {
    const four = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
    if ((four & 63) > highest[i]!) highest[i] = four & 63;
    if (((four >>> 6) & 63) > highest[i + 1]!) highest[i + 1] = (four >>> 6) & 63;
    if (((four >>> 12) & 63) > highest[i + 2]!) highest[i + 2] = (four >>> 12) & 63;
    if (four >>> 18 > highest[i + 3]!) highest[i + 3] = four >>> 18;
  }
  return true;
}
