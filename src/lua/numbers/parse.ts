import { budget, checkSteps } from "../budget.ts";

/** The number syntax that strtod in C accepts, with optional surrounding whitespace. */
const numeral =
  /^[ \t-\r]*([-+]?)(?:(\d+(?:\.\d*)?(?:e[-+]?\d+)?|\.\d+(?:e[-+]?\d+)?)|0x([\da-f]*)(?:\.([\da-f]*))?(?:p([-+]?\d+))?|(inf(?:inity)?)|nan)[ \t-\r]*$/i;
const digitsRead = 15;
/** A short decimal number, such as a price or a score, needs no further analysis. */
const plainDecimal = /^-?\d+(?:\.\d+)?$/;
const plainLengthMax = 24;

/** Parses a decimal or hexadecimal number as Lua does. Returns undefined if the text is not a number. */
export function parseNumber(text: string): number | undefined {
  // Fast path for short integers, which are by far the most common.
  let value = 0;
  for (let i = 0; i < text.length; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9 || i === digitsRead) return parseNumeral(text);
    value = value * 10 + digit;
  }
  return text === "" ? undefined : value;
}

function parseNumeral(text: string): number | undefined {
  if (text.length <= plainLengthMax && budget.rules.hasCalibratedCosts && plainDecimal.test(text)) {
    budget.steps -= 120;
    return Number(text);
  }
  budget.steps -= 400 + 10 * text.length;
  checkSteps();
  // A C string ends at the first NUL byte.
  const match = numeral.exec(text.split("\0", 1)[0]!);
  if (match === null) return undefined;
  const [, sign, decimal, whole, fraction = "", power = "0", infinity] = match;
  let value = Number.NaN;
  if (decimal !== undefined) value = Number(decimal);
  else if (infinity !== undefined) value = Number.POSITIVE_INFINITY;
  else if (whole !== undefined) {
    if (whole + fraction === "") return undefined;
    value = Number(`0x${whole}${fraction}`) * 2 ** (Number(power) - 4 * fraction.length);
  }
  return sign === "-" ? -value : value;
}
