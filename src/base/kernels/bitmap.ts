import { and, countBitsAt, type Int, load, or, splat, store, vectorBytes, xor } from "./simd.ts";

// The kernels of bits.ts. Each reads the first `length` bytes of the operand, and clears the 64 after them.

export const memoryPages = 1;
/** The maximum size of the result and of the operand. Together they fit into the L1 cache. */
export const windowBytes = 16_384;
/** The offset of the operand in the memory. The result is at offset 0. */
export const operandAt = 16_384;

/** Counts the set bits of the operand. */
export function count(length: Int): Int {
  pad(length);
  let sum = 0;
  let at = operandAt;
  do {
    sum += countBitsAt(at) + countBitsAt(at + vectorBytes);
    sum += countBitsAt(at + 2 * vectorBytes) + countBitsAt(at + 3 * vectorBytes);
    at += 4 * vectorBytes;
  } while (at < operandAt + length);
  return sum;
}

/**
 * Combines the operand, padded with zeros to a multiple of 16 bytes, into the result. Two masks, each 0 or -1, select
 * the operation: `differing` is the result where the input bits differ, and `common` the result where both are 1.
 */
export function combine(length: Int, differing: Int, common: Int): void {
  if (length === 0) return;
  pad(length);
  const differingMask = splat(differing);
  const commonMask = splat(common);
  const end = (length + 15) & ~15;
  let at = 0;
  do {
    const a = load(at);
    const b = load(operandAt + at);
    store(at, or(and(xor(a, b), differingMask), and(and(a, b), commonMask)));
    at += vectorBytes;
  } while (at < end);
}

/** Clears the bytes after the operand, so that the last iteration of a loop needs no special case. */
function pad(length: Int): void {
  const zeros = splat(0);
  for (let at = 0; at < 64; at += vectorBytes) store(operandAt + length + at, zeros);
}
