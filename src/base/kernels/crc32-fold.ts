import { type Int, load, store, vectorBytes, xor } from "./simd.ts";

// The kernel of platform/crc32.ts, which explains the method and the layout of the memory.

export const memoryPages = 1;

/**
 * XORs the bytes at the offsets 0, 89 × 16, 117 × 16 and 155 × 16 into those at `at`, in ascending order. `length` is a
 * positive multiple of 16.
 */
export function fold(at: Int, length: Int): void {
  let i = 0;
  do {
    const earlier = xor(xor(load(i), load(i + 89 * 16)), xor(load(i + 117 * 16), load(i + 155 * 16)));
    store(at + i, xor(earlier, load(at + i)));
    i += vectorBytes;
  } while (i < length);
}
