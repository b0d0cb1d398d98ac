/**
 * A signed 64-bit integer. Safe integers are stored as numbers, which are faster, and all others as bigints.
 * Each value has only one representation, so `===` compares values.
 */
export type Int64 = number | bigint;

const MINUS = 45;
const ZERO = 48;
const int64Min = -(2n ** 63n);
export const int64Max: bigint = 2n ** 63n - 1n;
/** A number with at most this many digits is exact in a double. */
const exactDigits = 15;
/** Number of digits of 2^63. */
const digitsMax = 19;
const lowDigits = 9;

/**
 * Parses bytes[start, end) as an integer with the strict rules of Redis: no leading zeros, plus sign, spaces
 * or "-0". Returns undefined for anything else.
 */
export function parseInt64(bytes: Uint8Array, start: number, end: number): Int64 | undefined {
  const negative = bytes[start] === MINUS && end > start;
  const first = negative ? start + 1 : start;
  const digits = end - first;
  if (digits <= 0 || digits > digitsMax) return undefined;
  if (bytes[first] === ZERO) return digits === 1 && !negative ? 0 : undefined;
  if (digits <= exactDigits) {
    const value = digitsOf(bytes, first, end);
    if (value < 0) return undefined;
    return negative ? -value : value;
  }
  return parseLong(bytes, first, end, negative);
}

/** Parses decimal digits. Returns -1 if any byte is not a digit. */
function digitsOf(bytes: Uint8Array, start: number, end: number): number {
  let value = 0;
  for (let i = start; i < end; i++) {
    const digit = bytes[i]! - ZERO;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}

function parseLong(bytes: Uint8Array, first: number, end: number, negative: boolean): Int64 | undefined {
  const high = digitsOf(bytes, first, end - lowDigits);
  const low = digitsOf(bytes, end - lowDigits, end);
  if (high < 0 || low < 0) return undefined;
  const size = BigInt(high) * 10n ** BigInt(lowDigits) + BigInt(low);
  return narrow(negative ? -size : size);
}

/** Returns the sum, or undefined on 64-bit overflow. */
export function addInt64(a: Int64, b: Int64): Int64 | undefined {
  if (typeof a === "number" && typeof b === "number") {
    const sum = a + b;
    if (Number.isSafeInteger(sum)) return sum;
  }
  return narrow(BigInt(a) + BigInt(b));
}

/** Returns the negated value, or undefined for -2^63, which would overflow. */
export function negateInt64(value: Int64): Int64 | undefined {
  return typeof value === "number" ? 0 - value : narrow(-value);
}

/** Combines the upper 32 bits (possibly negative) and the unsigned lower 32 bits into one integer. */
export function joinInt64(high: number, low: number): Int64 {
  const double = high * 2 ** 32 + low;
  return Number.isSafeInteger(double) ? double : (BigInt(high) << 32n) + BigInt(low);
}

/** Converts a bigint, which must fit in 64 bits, to its canonical Int64 representation. */
export function toInt64(value: bigint): Int64 {
  const double = Number(value);
  return Number.isSafeInteger(double) ? double : value;
}

function narrow(value: bigint): Int64 | undefined {
  return value < int64Min || value > int64Max ? undefined : toInt64(value);
}
