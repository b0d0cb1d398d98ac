/**
 * Formats a double as Redis 7.2 does, with the shortest digits that round-trip. Integers up to 2^62 have no
 * exponent; other numbers get one if plain notation would be long.
 */
export function formatDouble(value: number): string {
  if (Number.isSafeInteger(value)) return Object.is(value, -0) ? "-0" : String(value);
  const size = Math.abs(value);
  if (!(size <= wholeMax)) return formatLarge(value);
  if (Number.isInteger(value)) return BigInt(value).toString();
  const text = String(value);
  const decimalPlaces = text.length - 1 - text.indexOf(".");
  return decimalPlaces < 7 || (size >= 1e-3 && size < 1e4) ? text : value.toExponential();
}

function formatLarge(value: number): string {
  if (Number.isNaN(value)) return "nan";
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  const scientific = value.toExponential();
  const [mantissa = "", power] = scientific.split("e");
  const digits = mantissa.replace(/[-.]/g, "");
  const exponent = Number(power);
  if (exponent >= digits.length + 7) return scientific;
  return `${value < 0 ? "-" : ""}${digits.padEnd(exponent + 1, "0")}`;
}

const wholeMax: number = 2 ** 62;

/**
 * Formats a double like `fpconv_dtoa` in Redis: the same as `formatDouble`, but without its special case for
 * integers.
 */
export function formatShortest(value: number): string {
  return Number.isInteger(value) ? formatLarge(value) : formatDouble(value);
}

/**
 * Formats a double with up to `precision` significant digits, like `%.17g` in C. Redis uses this format for a few
 * replies.
 */
export function formatDigits(value: number, precision: number = 17): string {
  const isWhole = Number.isSafeInteger(value) && Math.abs(value) < 10 ** precision;
  if (isWhole || !Number.isFinite(value)) return formatDouble(value);
  const [mantissa = "", power] = roundedToEven(value, precision).split("e");
  const exponent = Number(power);
  const digits = mantissa.replace(/[-.]/g, "").replace(/0+$/, "");
  const sign = value < 0 ? "-" : "";
  if (exponent < -4 || exponent >= precision) {
    const fraction = digits.length > 1 ? `.${digits.slice(1)}` : "";
    const size = String(Math.abs(exponent)).padStart(2, "0");
    return `${sign}${digits[0]}${fraction}e${exponent < 0 ? "-" : "+"}${size}`;
  }
  if (exponent < 0) return `${sign}0.${"0".repeat(-1 - exponent)}${digits}`;
  const whole = digits.slice(0, exponent + 1).padEnd(exponent + 1, "0");
  return digits.length > exponent + 1 ? `${sign}${whole}.${digits.slice(exponent + 1)}` : `${sign}${whole}`;
}

/** Rounds to `precision` significant digits with ties to even, as C does. JavaScript rounds ties up. */
function roundedToEven(value: number, precision: number): string {
  const rounded = value.toExponential(precision - 1);
  if (!/5e/.test(value.toExponential(precision))) return rounded;
  const exact = value.toExponential(70);
  const middle = /^(-?\d\.)(\d*[02468])50*(e.*)$/.exec(exact);
  return middle?.[2]?.length === precision - 1 ? middle.slice(1).join("") : rounded;
}
