import { budget } from "../budget.ts";

/**
 * Computes x to the power of y deterministically. JavaScript's own operator may differ in the last bit
 * between Node.js releases, but all cluster members must get the same result.
 */
export function power(x: number, y: number): number {
  // ECMAScript defines the powers of zero and infinity exactly, with the same results as C.
  if ((x === 0 || !Number.isFinite(x)) && budget.rules.hasExactPowers) return x ** y;
  if (y === 0.5) return Math.sqrt(x);
  if (y === 0 || x === 1) return 1;
  if (Math.abs(y) > wholeMax || !Number.isFinite(y)) return farPower(x, y);
  const whole = Math.trunc(y);
  const rest = y - whole;
  if (rest === 0) return wholePower(x, whole);
  if (x < 0) return x === Number.NEGATIVE_INFINITY ? power(Number.POSITIVE_INFINITY, y) : Number.NaN;
  return x === 0 ? power(0, whole) : wholePower(x, whole) * Math.exp(rest * Math.log(x));
}

/**
 * Largest absolute exponent computed by repeated squaring. Larger ones use exp and log; their results are 0,
 * 1 or infinite unless the base is close to 1.
 */
const wholeMax = 4096;

function farPower(x: number, y: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  const size = Math.exp(y * Math.log(Math.abs(x)));
  const isOdd = Number.isInteger(y) && Math.abs(y % 2) === 1;
  if (x < 0 && Number.isFinite(y) && !Number.isInteger(y) && Number.isFinite(x)) return Number.NaN;
  if (Math.abs(x) === 1 && !Number.isFinite(y)) return 1;
  return x < 0 && isOdd ? -size : size;
}

/**
 * Exponentiation by squaring. The rounding error of each product is carried along, so that the result is
 * rounded only once.
 */
function wholePower(x: number, exponent: number): number {
  let result = 1;
  let resultRest = 0;
  let square = x;
  let squareRest = 0;
  for (let n = Math.abs(exponent); n > 0; n = Math.floor(n / 2)) {
    budget.steps -= 10;
    if (n % 2 === 1) {
      const product = result * square;
      resultRest = restOf(result, square, product) + (result * squareRest + resultRest * square);
      result = product;
    }
    const next = square * square;
    squareRest = restOf(square, square, next) + 2 * square * squareRest;
    square = next;
  }
  const exact = result + (Number.isFinite(resultRest) ? resultRest : 0);
  if (exponent >= 0) return exact;
  if (Number.isFinite(exact) || !budget.rules.hasExactPowers) return 1 / exact;
  // The positive power overflows, but its reciprocal may be a subnormal number, such as 2^-1074.
  const half = Math.floor(-exponent / 2);
  return 1 / wholePower(x, half) / wholePower(x, -exponent - half);
}

/**
 * Returns the rounding error of `product` = a × b (Dekker's algorithm). NaN if a factor is too large to be
 * split.
 */
function restOf(a: number, b: number, product: number): number {
  const aHigh = highHalf(a);
  const bHigh = highHalf(b);
  const aLow = a - aHigh;
  const bLow = b - bHigh;
  return aLow * bLow - (product - aHigh * bHigh - aLow * bHigh - aHigh * bLow);
}

function highHalf(value: number): number {
  const scaled = value * 134_217_729;
  return scaled - (scaled - value);
}
