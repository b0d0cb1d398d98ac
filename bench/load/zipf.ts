/**
 * Returns a deterministic generator of numbers below `count`, where n has a probability proportional to 1 /
 * (n + 1) ** exponent.
 */
export function zipf(count: number, exponent: number): () => number {
  const sums = new Float64Array(count);
  let sum = 0;
  for (let i = 0; i < count; i++) {
    sum += (i + 1) ** -exponent;
    sums[i] = sum;
  }
  let state = 1;
  return () => {
    // Lehmer's generator.
    state = (state * 48_271) % modulus;
    const drawn = (state / modulus) * sum;
    let [low, high] = [0, count - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle]! < drawn) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

const modulus = 2 ** 31 - 1;
