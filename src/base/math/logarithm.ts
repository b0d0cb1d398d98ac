/**
 * Returns the natural logarithm of a number between 0 and 1, exclusive, rounded to the nearest double. `Math.log` may
 * be off by one bit, and may differ between versions of Node.js.
 */
export function logOfFraction(fraction: number): number {
  let mantissa = fraction;
  let halvings = 0n;
  for (; mantissa < 0.75; halvings++) mantissa *= 2;
  const scaled = BigInt(mantissa * 2 ** 53) << (precision - 53n);
  return Number(fixedLog(scaled) - halvings * logOf2) / Number(one);
}

/** The bits after the binary point. The smallest result is about 2^-53, and keeps 75 of them. */
const precision = 128n;
const one: bigint = 1n << precision;

/** The logarithm of a fixed-point number near 1, by the series 2 (z + z³/3 + z⁵/5 + …) with z = (x - 1) / (x + 1). */
function fixedLog(x: bigint): bigint {
  const z = ((x < one ? one - x : x - one) << precision) / (x + one);
  const square = (z * z) >> precision;
  let sum = 0n;
  for (let power = z, divisor = 1n; power > 0n; power = (power * square) >> precision, divisor += 2n)
    sum += power / divisor;
  return x < one ? -2n * sum : 2n * sum;
}

const logOf2: bigint = fixedLog(2n * one);
