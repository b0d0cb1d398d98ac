import { countInWord } from "../../../base/kernels/bitmap.ts";
import type { KernelModule } from "../../../base/kernels/kernels.ts";
import { wasm } from "./kernels-wasm.ts";
import { registerCount } from "./registers.ts";

/** The offset of the packed registers in the memory. The ranks are before them, one byte each, and are at most 63. */
export const packedAt: number = registerCount;

/** The kernels of `union.ts`. */
export interface RegisterFunctions {
  /** Raises each rank to the value of its packed register, if that is higher. */
  merge(): void;
  /** Sets the packed registers to the ranks, and clears the four bytes after them. */
  pack(): void;
  /**
   * Returns the number of ranks that are 0, and the sum of 2 ** -rank over the others. The sum is exact, and thus
   * independent of the order of the additions. It is Infinity if a rank is too high for that.
   */
  summarize(): [zeros: number, sum: number];
}

/** Up to this rank, every partial sum is a multiple of 2 ** -40 and at most 2 ** 13, so it fits into a double. */
const exactRankMax = 40;

export const registerModule: KernelModule<RegisterFunctions> = {
  wasm,
  pages: 1,
  plain(memory: Buffer): RegisterFunctions {
    const words = new Int32Array(memory.buffer, 0, registerCount / 4);
    const terms = new Float64Array(64).fill(Infinity);
    terms[0] = 0;
    for (let rank = 1, term = 0.5; rank <= exactRankMax; rank++, term /= 2) terms[rank] = term;

    /** Raises a rank without a branch, which would be unpredictable. */
    function raise(index: number, rank: number): void {
      const difference = memory[index]! - rank;
      memory[index] = rank + (difference & ~(difference >> 31));
    }

    return {
      merge() {
        // Three bytes hold four registers.
        for (let i = 0, at = packedAt; i < registerCount; i += 4, at += 3) {
          const packed = memory[at]! | (memory[at + 1]! << 8) | (memory[at + 2]! << 16);
          raise(i, packed & 63);
          raise(i + 1, (packed >>> 6) & 63);
          raise(i + 2, (packed >>> 12) & 63);
          raise(i + 3, packed >>> 18);
        }
      },
      pack() {
        let at = packedAt;
        for (let i = 0; i < registerCount; i += 4, at += 3) {
          const packed = memory[i]! | (memory[i + 1]! << 6) | (memory[i + 2]! << 12) | (memory[i + 3]! << 18);
          memory[at] = packed;
          memory[at + 1] = packed >>> 8;
          memory[at + 2] = packed >>> 16;
        }
        memory.fill(0, at, at + 4);
      },
      summarize() {
        let zeros = registerCount;
        let sum = 0;
        for (let i = 0; i < words.length; i++) {
          const four = words[i]!;
          // Adding 63 sets bit 6 of each byte that is not 0. A branch would be unpredictable.
          zeros -= countInWord((four + 0x3f3f3f3f) & 0x40404040);
          sum +=
            terms[four & 63]! + terms[(four >>> 8) & 63]! + terms[(four >>> 16) & 63]! + terms[four >>> 24]!;
        }
        return [zeros, sum];
      },
    };
  },
};
