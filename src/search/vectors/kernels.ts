import {
  addFloats,
  type Float,
  type Floats,
  fround,
  type Int,
  loadFloat,
  loadFloats,
  multiplyFloats,
  storeFloats,
  subtractFloats,
  vectorBytes,
  zeroFloats,
} from "../../base/kernels/simd.ts";

// The kernels of distance.ts. Each compares `size` bytes of the query with those at `stored`.

export const memoryPages = 5;
/** The offset of the stored vectors in the memory. The query is at offset 0. Each has room for 32,768 numbers. */
export const storedAt = 131_072;
/** The offset of four partial sums. */
const sumsAt = 2 * storedAt;
/** The kernels read whole blocks of this size, so the caller pads both vectors with zeros. */
export const blockBytes = 64;

/** Returns the sum of the products. */
export function products(stored: Int, size: Int): Float {
  return sumTerms(stored, size, false);
}

/** Returns the sum of the squared differences. */
export function squares(stored: Int, size: Int): Float {
  return sumTerms(stored, size, true);
}

/**
 * Keeps a sum for each of the 16 positions in a block, so that an addition need not wait for the previous one. Then it
 * repeatedly adds the upper half of the sums to the lower half. Replicated results depend on this order.
 */
function sumTerms(stored: Int, size: Int, isSquares: boolean): Float {
  for (let lane = 0; lane < 16; lane += vectorBytes) {
    let a = zeroFloats();
    let b = a;
    let c = a;
    let d = a;
    for (let at = lane, other = stored + lane; at < size; at += blockBytes, other += blockBytes) {
      a = addFloats(a, term(loadFloats(at), loadFloats(other), isSquares));
      b = addFloats(b, term(loadFloats(at + 16), loadFloats(other + 16), isSquares));
      c = addFloats(c, term(loadFloats(at + 32), loadFloats(other + 32), isSquares));
      d = addFloats(d, term(loadFloats(at + 48), loadFloats(other + 48), isSquares));
    }
    storeFloats(sumsAt + lane, addFloats(addFloats(a, c), addFloats(b, d)));
  }
  const even = fround(loadFloat(sumsAt) + loadFloat(sumsAt + 8));
  const odd = fround(loadFloat(sumsAt + 4) + loadFloat(sumsAt + 12));
  return fround(even + odd);
}

function term(a: Floats, b: Floats, isSquares: boolean): Floats {
  if (!isSquares) return multiplyFloats(a, b);
  const difference = subtractFloats(a, b);
  return multiplyFloats(difference, difference);
}
