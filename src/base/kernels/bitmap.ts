import { wasm } from "./bitmap-wasm.ts";
import type { KernelModule } from "./kernels.ts";

/** The maximum size of the result and of the operand. Together they fit into the L1 cache. */
export const windowBytes = 16_384;
/** The offset of the operand in the memory. The result is at offset 0. */
export const operandAt = 16_384;

/** The kernels of `bits.ts`. Each reads the first `length` bytes of the operand, and clears the 32 after them. */
export interface BitmapFunctions {
  /** Counts the set bits of the operand. */
  count(length: number): number;
  /**
   * Combines the operand, padded with zeros to a multiple of 16 bytes, into the result. Two masks, each 0 or -1, select
   * the operation: `differing` is the result where the input bits differ, and `common` the result where both are 1.
   */
  combine(length: number, differing: number, common: number): void;
}

export const bitmapModule: KernelModule<BitmapFunctions> = {
  wasm,
  pages: 1,
  plain(memory: Buffer): BitmapFunctions {
    const result = new Int32Array(memory.buffer);
    const operand = new Int32Array(memory.buffer, operandAt);

    /** Clears the bytes after the operand, and returns its length in words, rounded up to a multiple of 16 bytes. */
    function pad(length: number): number {
      memory.fill(0, operandAt + length, operandAt + length + 32);
      return ((length + 15) >>> 4) * 4;
    }

    return {
      count(length) {
        let count = 0;
        for (let i = 0, words = pad(length); i < words; i++) count += countInWord(operand[i]!);
        return count;
      },
      combine(length, differing, common) {
        for (let i = 0, words = pad(length); i < words; i++) {
          const a = result[i]!;
          const b = operand[i]!;
          result[i] = ((a ^ b) & differing) | (a & b & common);
        }
      },
    };
  },
};

/** Counts the set bits of a 32-bit word. It sums them per pair of bits, per nibble, per byte, and then over the bytes. */
export function countInWord(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}
