import type { Prng } from "./prng.ts";

/** A latency distribution: never below `minMs`, usually close to it, and occasionally many times `meanMs`. */
export interface Delay {
  readonly minMs: number;
  readonly meanMs: number;
}

/** Draws a delay that is exponentially distributed above the minimum. */
export function drawMs(random: Prng, { minMs, meanMs }: Delay): number {
  const share = (random.uint32() + 1) / 2 ** 32;
  return minMs - (meanMs - minMs) * Math.log(share);
}

/**
 * Returns the items in a random, but not uniformly distributed order: a binary insertion sort whose comparisons are
 * drawn. Unlike `Array.prototype.sort`, it makes the same draws on every Node.js release, which recorded seeds rely on.
 */
export function shuffled<T>(random: Prng, items: readonly T[]): T[] {
  if (items.length < 2) return [...items];
  const isLess = (): boolean => random.below(3) === 0;
  const isDescending = isLess();
  let runLength = 2;
  while (runLength < items.length && isLess() === isDescending) runLength++;
  const result = items.slice(0, runLength);
  if (isDescending) result.reverse();
  for (const item of items.slice(runLength)) {
    let [low, high] = [0, result.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (isLess()) high = middle;
      else low = middle + 1;
    }
    result.splice(low, 0, item);
  }
  return result;
}
