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
