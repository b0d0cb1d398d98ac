import { formatDouble } from "../../base/math/double.ts";
import { allocateString, budget, checkSteps, spend } from "../budget.ts";

/** Formats a number as Lua does, like `%.14g` in C. */
export function textOfNumber(value: number): string {
  budget.steps -= 60;
  allocateString(8);
  const text = String(value);
  const size = Math.abs(value);
  // With 14 digits or fewer, JavaScript and C produce the same text.
  const isSame = Number.isInteger(value) ? size < 1e14 : text.length < 16 && size >= 1e-4 && size < 1e14;
  if (isSame) return Object.is(value, -0) ? "-0" : text;
  // JavaScript rounds like C except for a tie, which is impossible if the shortest text has more than 15 digits.
  if (size < 1e-4 || !(size < 1e13) || digitsOf(text) <= 15 || !budget.rules.hasCalibratedCosts)
    return formatGeneral(value, 14);
  budget.steps -= 400;
  return String(Number(value.toPrecision(14)));
}

/** Returns the number of significant digits of a decimal fraction. */
function digitsOf(text: string): number {
  return text.replace(/^[-0.]+|\./g, "").length;
}

/** Formats a number for use as a command argument, as Redis does. Redis 7.0 used `%.17g`. */
export function exactTextOfNumber(value: number): string {
  if (budget.rules.hasRedis8Texts) {
    if (Number.isSafeInteger(value)) return String(value);
    spend(500);
    return formatDouble(value);
  }
  return Number.isSafeInteger(value) && !Object.is(value, -0) ? String(value) : formatGeneral(value, 17);
}

/**
 * Formats like `%g` in C: as `%e` or `%f` depending on the exponent, without trailing zeros unless
 * `keepsZeros` is set.
 */
export function formatGeneral(value: number, precision: number, keepsZeros = false): string {
  if (!Number.isFinite(value)) return notFinite(value);
  const digits = Math.max(precision, 1);
  const scientific = formatScientific(value, digits - 1);
  const exponent = Number(scientific.slice(scientific.indexOf("e") + 1));
  const isPlain = exponent >= -4 && exponent < digits;
  const text = isPlain ? formatFixed(value, digits - 1 - exponent) : scientific;
  return keepsZeros || !text.includes(".") ? text : text.replace(/\.?0+(?=$|e)/, "");
}

/** Formats like `%e` in C. */
export function formatScientific(value: number, digits: number): string {
  if (!Number.isFinite(value)) return notFinite(value);
  const [mantissa, exponent = ""] = halfToEven(Math.abs(value), digits, (size, n) =>
    size.toExponential(n),
  ).split("e");
  return `${minusOf(value)}${mantissa}e${exponent[0]}${exponent.slice(1).padStart(2, "0")}`;
}

/** Formats like `%f` in C. */
export function formatFixed(value: number, digits: number): string {
  if (!Number.isFinite(value)) return notFinite(value);
  const size = Math.abs(value);
  // Pad with zeros, which is exact: only %g needs this many digits, and only for numbers of at least 1e-4,
  // which have at most 66 fractional digits.
  if (digits > digitsMax) return formatFixed(value, digitsMax) + "0".repeat(digits - digitsMax);
  if (size < 1e21) return minusOf(value) + halfToEven(size, digits, (plain, n) => plain.toFixed(n));
  // Charge extra, because the integer part can have up to 309 digits.
  budget.steps -= 3_000;
  return `${minusOf(value)}${BigInt(size)}${digits > 0 ? `.${"0".repeat(digits)}` : ""}`;
}

/** Maximum number of fractional digits that JavaScript can format. */
const digitsMax = 100;

/** Formats with `write`, but rounds ties to even as C does. JavaScript rounds them up. */
function halfToEven(size: number, digits: number, write: (size: number, digits: number) => string): string {
  // Very large and very small numbers cost more, because formatting them needs bignum arithmetic.
  budget.steps -= (size > 1e21 || (size > 0 && size < 1e-21) ? 4 : 1) * (400 + 60 * digits);
  checkSteps();
  const rounded = write(size, digits);
  if (digits >= digitsMax || !/5(?:e|$)/.test(write(size, digits + 1))) return rounded;
  const longer = write(size, Math.min(digits + 30, digitsMax));
  const end = longer.search(/\.|$/) + (digits === 0 ? 0 : digits + 1);
  const rest = longer.slice(end).replace(".", "");
  const isBetween = /^50*(?:e|$)/.test(rest) && Number(longer[end - 1]) % 2 === 0;
  return isBetween ? longer.slice(0, end) + rest.replace(/^\d+/, "") : rounded;
}

function notFinite(value: number): string {
  // A NaN computed by the CPU, as in 0/0, has its sign bit set, and printf shows it.
  return Number.isNaN(value) ? "-nan" : value < 0 ? "-inf" : "inf";
}

function minusOf(value: number): string {
  return value < 0 || Object.is(value, -0) ? "-" : "";
}
