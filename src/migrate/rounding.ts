/** The reason under which an import reports a document with a rounded number. */
export const roundedNumber =
  "a JSON number is rounded, because it exceeds 64-bit integers and doubles: store it as a string";

/** Every double has a decimal form of this many digits, and valkey-json prints its results that way. */
const doubleDigits = 17;

/** Whether JSON text has a number whose value kvorum changes. valkey-json stores any number as it was written. */
export function hasRoundedNumber(json: Buffer): boolean {
  const text = json.toString("latin1");
  // A number without an exponent and with at most 15 characters is always exact.
  if (!/[\d.]{16}|\d[eE]/.test(text)) return false;
  let isInString = false;
  for (const [token] of text.matchAll(/\\.|"|-?\d[\d.eE+-]*/g)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && isRounded(token)) return true;
  }
  return false;
}

function isRounded(text: string): boolean {
  if (/^-?\d{1,20}$/.test(text) && BigInt(text) >= -(2n ** 63n) && BigInt(text) < 2n ** 64n) return false;
  const double = Number(text);
  const digits = significantDigits(text);
  if (digits === significantDigits(double.toExponential())) return false;
  return digits !== significantDigits(double.toExponential(doubleDigits - 1));
}

function significantDigits(text: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(text.replace(/\.|[eE].*/g, ""))?.[0] ?? "";
}
