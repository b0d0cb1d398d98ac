import type { Item } from "./item.ts";

/**
 * Stores a score in an item as two signed 32-bit halves that sort like the numbers: first by the upper half,
 * then by the unsigned lower half. Packs can then compare scores without converting them to doubles.
 */
export function setScore(item: Item, score: number): void {
  doubles[0] = score;
  const high = words[1]!;
  item.high = high < 0 ? high ^ 0x7fffffff : high;
  item.low = high < 0 ? ~words[0]! : words[0]!;
}

/** The score that two halves encode. */
export function scoreOf(high: number, low: number): number {
  words[1] = high < 0 ? high ^ 0x7fffffff : high;
  words[0] = high < 0 ? ~low : low;
  return doubles[0]!;
}

/** Compares two scores. The result is negative if the first is smaller. */
export function compareScores(high: number, low: number, otherHigh: number, otherLow: number): number {
  // Negative zero is encoded with both halves −1. It keeps its sign but compares equal to zero.
  if (high === -1 && low === -1) return compareScores(0, 0, otherHigh, otherLow);
  if (otherHigh === -1 && otherLow === -1) return compareScores(high, low, 0, 0);
  if (high !== otherHigh) return high < otherHigh ? -1 : 1;
  if (low === otherLow) return 0;
  return low >>> 0 < otherLow >>> 0 ? -1 : 1;
}

const doubles = new Float64Array(1);
/** The two halves of the double, low half first. This assumes a little-endian platform. */
const words = new Int32Array(doubles.buffer);
