import type { KernelModule } from "../../base/kernels/kernels.ts";
import { wasm } from "./kernels-wasm.ts";

/** The offset of the stored vectors in the memory. The query is at offset 0. Each has room for 32,768 numbers. */
export const storedAt = 131_072;
/** The kernels read whole blocks of this size, so the caller pads both vectors with zeros. */
export const blockBytes = 64;

/** The kernels of `distance.ts`. Each compares `size` bytes of the query with those at `stored`, a multiple of 4. */
export interface VectorFunctions {
  /** Returns the sum of the products. */
  products(stored: number, size: number): number;
  /** Returns the sum of the squared differences. */
  squares(stored: number, size: number): number;
}

const lanes = blockBytes / 4;

export const vectorModule: KernelModule<VectorFunctions> = {
  wasm,
  pages: 4,
  plain(memory: Buffer): VectorFunctions {
    const { fround } = Math;
    const numbers = new Float32Array(memory.buffer);
    const sums = new Float32Array(lanes);

    /** Keeps one float32 sum for each position in a block, and then adds the upper half of them to the lower one. */
    function sum(stored: number, size: number, isSquares: boolean): number {
      const count = Math.ceil(size / blockBytes) * lanes;
      sums.fill(0);
      for (let i = 0; i < count; i++) {
        const a = numbers[i]!;
        const b = numbers[(stored >> 2) + i]!;
        const difference = fround(a - b);
        sums[i % lanes]! += fround(isSquares ? difference * difference : a * b);
      }
      for (let half = lanes / 2; half >= 1; half /= 2)
        for (let lane = 0; lane < half; lane++) sums[lane]! += sums[lane + half]!;
      return sums[0]!;
    }

    return { products: (at, size) => sum(at, size, false), squares: (at, size) => sum(at, size, true) };
  },
};
