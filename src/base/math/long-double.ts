/**
 * An x86 80-bit floating-point number (`long double` in C), which Redis uses for INCRBYFLOAT:
 *
 *     value = mantissa × 2^exponent     |mantissa| < 2^64, -16445 <= exponent <= 16320
 *
 * Each operation is computed exactly with BigInt and then rounded once, to nearest with ties to even, as x86
 * and the C library do. Sources: Intel's manual, volume 1, chapter 4; strtold and printf in the C standard.
 */
export interface LongDouble {
  readonly mantissa: bigint;
  /** Infinity if the value is infinite, in which case the mantissa only carries the sign. */
  readonly exponent: number;
}

const mantissaBits = 64;
const exponentMin = -16_445;
const exponentMax = 16_320;
/** Redis rejects input of this length or more, because it parses from a 5 KiB buffer. */
export const longDoubleBytesMax: number = 5 * 1024;
/**
 * Range of decimal exponents. Anything above `tensMax` overflows, and anything below `tensMin` underflows.
 */
const tensMax = 5_000;
const tensMin = -5_100;

const decimal = /^([+-]?)(?:(\d+)(?:\.(\d*))?|\.(\d+))(?:e([+-]?\d+))?$/i;
const hexadecimal = /^([+-]?)0x(?:([\da-f]+)(?:\.([\da-f]*))?|\.([\da-f]+))(?:p([+-]?\d+))?$/i;
const infinite = /^([+-]?)inf(?:inity)?$/i;

/**
 * Parses bytes[start, end) as Redis does (strtold). Returns undefined if Redis would reject it: not a number,
 * NaN, overflow or underflow.
 */
export function parseLongDouble(bytes: Buffer, start: number, end: number): LongDouble | undefined {
  if (end - start >= longDoubleBytesMax) return undefined;
  const text = bytes.toString("latin1", start, end);
  return parseDecimal(text) ?? parseHexadecimal(text) ?? parseInfinite(text);
}

/** Whether bytes[start, end) has the syntax and length of a finite number, which may be out of range. */
export function isNumeral(bytes: Buffer, start: number, end: number): boolean {
  if (end - start >= longDoubleBytesMax) return false;
  const text = bytes.toString("latin1", start, end);
  return decimal.test(text) || hexadecimal.test(text);
}

/** Adds two numbers. Undefined if the sum is infinite or NaN. */
export function addLongDouble(a: LongDouble, b: LongDouble): LongDouble | undefined {
  if (!Number.isFinite(a.exponent) || !Number.isFinite(b.exponent)) return undefined;
  if (a.mantissa === 0n) return b;
  if (b.mantissa === 0n) return a;
  const exponent = Math.min(a.exponent, b.exponent);
  const sum = (a.mantissa << BigInt(a.exponent - exponent)) + (b.mantissa << BigInt(b.exponent - exponent));
  return round(sum, exponent, false);
}

export function negateLongDouble({ mantissa, exponent }: LongDouble): LongDouble {
  return { mantissa: -mantissa, exponent };
}

/** Whether `a` is less than `b`. Either may be infinite. */
export function isLessLongDouble(a: LongDouble, b: LongDouble): boolean {
  // An infinite value is compared as a power of two above all finite ones.
  const [ofA, ofB] = [a, b].map(({ exponent }) => Math.min(exponent, exponentMax + mantissaBits));
  const exponent = Math.min(ofA!, ofB!);
  return a.mantissa << BigInt(ofA! - exponent) < b.mantissa << BigInt(ofB! - exponent);
}

/** Formats a finite number like `%.17Lf` in C, without trailing zeros. */
export function formatLongDouble(value: LongDouble): string {
  if (value.mantissa === 0n) return "0";
  const digits = decimals(value, 17).toString().padStart(18, "0");
  const fraction = digits.slice(-17).replace(/0+$/, "");
  const whole = digits.slice(0, -17);
  const text = fraction === "" ? whole : `${whole}.${fraction}`;
  return value.mantissa < 0n && text !== "0" ? `-${text}` : text;
}

export const zeroLongDouble: LongDouble = { mantissa: 0n, exponent: exponentMin };
export const greatestLongDouble: LongDouble = { mantissa: 2n ** 64n - 1n, exponent: exponentMax };

function parseDecimal(text: string): LongDouble | undefined {
  const match = decimal.exec(text);
  if (match === null) return undefined;
  const [, sign, whole = "", fraction = match[4] ?? "", , power = "0"] = match;
  const digits = BigInt(whole + fraction);
  if (digits === 0n) return zeroLongDouble;
  const tens = clamp(Number(power)) - fraction.length;
  const magnitude = tens + digits.toString().length;
  if (magnitude > tensMax || magnitude < tensMin) return undefined;
  return withSign(sign, timesPowerOfTen(digits, tens));
}

function parseHexadecimal(text: string): LongDouble | undefined {
  const match = hexadecimal.exec(text);
  if (match === null) return undefined;
  const [, sign, whole = "", fraction = match[4] ?? "", , power = "0"] = match;
  const digits = BigInt(`0x${whole}${fraction}`);
  if (digits === 0n) return zeroLongDouble;
  const exponent = clamp(Number(power)) - 4 * fraction.length;
  // The value underflows to zero. Return early, because rounding it would shift by up to a million bits.
  if (exponent + bitLength(digits) < exponentMin - 1) return undefined;
  return withSign(sign, nonZero(round(digits, exponent, false)));
}

function parseInfinite(text: string): LongDouble | undefined {
  const match = infinite.exec(text);
  if (match === null) return undefined;
  return { mantissa: match[1] === "-" ? -1n : 1n, exponent: Number.POSITIVE_INFINITY };
}

/** Limits an exponent to a range that is far wider than needed, but safe to compute with. */
function clamp(exponent: number): number {
  return Math.max(-1e6, Math.min(1e6, exponent));
}

function withSign(sign: string | undefined, value: LongDouble | undefined): LongDouble | undefined {
  return value !== undefined && sign === "-" ? { ...value, mantissa: -value.mantissa } : value;
}

function nonZero(value: LongDouble | undefined): LongDouble | undefined {
  return value?.mantissa === 0n ? undefined : value;
}

function timesPowerOfTen(digits: bigint, tens: number): LongDouble | undefined {
  if (tens >= 0) return round(digits * powerOfTen(tens), 0, false);
  const divisor = powerOfTen(-tens);
  // Shift left until the quotient has more bits than the mantissa. The remainder then only breaks ties.
  const shift = Math.max(0, bitLength(divisor) - bitLength(digits) + mantissaBits + 2);
  const shifted = digits << BigInt(shift);
  return nonZero(round(shifted / divisor, -shift, shifted % divisor !== 0n));
}

/**
 * Rounds to a 64-bit mantissa. Returns undefined on overflow. `isInexact` is the sticky bit: the exact
 * magnitude exceeds `mantissa` by less than one unit in the last place. If it is set, `mantissa` must have
 * more than 64 bits.
 */
function round(mantissa: bigint, exponent: number, isInexact: boolean): LongDouble | undefined {
  const negative = mantissa < 0n;
  const size = negative ? -mantissa : mantissa;
  const drop = Math.max(bitLength(size) - mantissaBits, exponentMin - exponent);
  if (drop <= 0) return unlessOverflow(mantissa, exponent);
  const kept = size >> BigInt(drop);
  const rest = size - (kept << BigInt(drop));
  const half = 1n << BigInt(drop - 1);
  const up = rest > half || (rest === half && (isInexact || (kept & 1n) === 1n));
  const rounded = up ? kept + 1n : kept;
  return unlessOverflow(negative ? -rounded : rounded, exponent + drop);
}

function unlessOverflow(mantissa: bigint, exponent: number): LongDouble | undefined {
  const bits = bitLength(mantissa < 0n ? -mantissa : mantissa);
  return bits + exponent > mantissaBits + exponentMax ? undefined : { mantissa, exponent };
}

/** Returns the absolute value in units of 10^-places, rounded to nearest with ties to even. */
function decimals({ mantissa, exponent }: LongDouble, places: number): bigint {
  const scaled = (mantissa < 0n ? -mantissa : mantissa) * powerOfTen(places);
  if (exponent >= 0) return scaled << BigInt(exponent);
  const whole = scaled >> BigInt(-exponent);
  const rest = scaled - (whole << BigInt(-exponent));
  const half = 1n << BigInt(-exponent - 1);
  return rest > half || (rest === half && (whole & 1n) === 1n) ? whole + 1n : whole;
}

const smallPowersOfTen: readonly bigint[] = Array.from({ length: 32 }, (_, i) => 10n ** BigInt(i));

function powerOfTen(exponent: number): bigint {
  return smallPowersOfTen[exponent] ?? 10n ** BigInt(exponent);
}

const nearest: DataView = new DataView(new ArrayBuffer(8));

/** Returns the number of bits of a value that is not negative. */
function bitLength(value: bigint): number {
  if (value === 0n) return 0;
  // The exponent of the nearest double is the answer, unless that is infinite or was rounded up to a power of two.
  nearest.setFloat64(0, Number(value));
  const high = nearest.getUint32(0);
  if ((high & 0xfffff) !== 0 || high >>> 20 < 1023 + 53) return (high >>> 20) - 1022;
  const digits = value.toString(16);
  return digits.length * 4 - (Math.clz32(Number.parseInt(digits[0]!, 16)) - 28);
}
