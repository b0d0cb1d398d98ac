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

/** Returns a randomly shuffled copy. Unlike a sort with random comparisons, it is uniform and the same on every Node.js release. */
export function shuffled<T>(random: Prng, items: readonly T[]): T[] {
  const result = [...items];
  for (let i = result.length - 1; i > 0; i--) {
    const other = random.below(i + 1);
    [result[i], result[other]] = [result[other]!, result[i]!];
  }
  return result;
}
