import { parseShortDecimal } from "../../base/math/parse-double.ts";
import type { Meter } from "../../base/meter.ts";
import { viewOf } from "../../base/words.ts";
import { MINUS, POINT } from "../../json/characters.ts";
import { endOf, isNumber, payloadOf } from "../../json/node.ts";
import { numberAt } from "../../json/numbers.ts";
import type { Vectors } from "./elements.ts";

/** The number of bytes that `readFraction` may read, however short the number is. */
const lookaheadBytes = 15;
/** The masks that keep the values of the digits in a word, at the index 8 plus the number of remaining digits. */
const digitMasks = Int32Array.from({ length: 40 }, (_, i) =>
  i <= 8 ? 0 : 0x0f0f0f0f >>> (8 * Math.max(0, 12 - i)),
);

/**
 * Writes the elements of the JSON array at `array` to `numbers` from the index `first`. Each is its double rounded to
 * their type, or NaN if it is not a number.
 */
export function readComponents(
  bytes: Buffer,
  array: number,
  numbers: Vectors,
  first: number,
  meter: Meter,
): void {
  const view = viewOf(bytes);
  const end = endOf(bytes, array);
  const isSingle = numbers instanceof Float32Array;
  for (let at = payloadOf(bytes, array), index = first; at < end; index++) {
    const next = endOf(bytes, at);
    if (!isNumber(bytes, at)) numbers[index] = Number.NaN;
    else if (!isSingle || at + lookaheadBytes >= end || !readFraction(view, at + 1, next, numbers, index))
      numbers[index] = parseShortDecimal(bytes, at + 1, next) ?? Number(numberAt(bytes, at, meter));
    at = next;
  }
}

/**
 * Converts a number with one digit before its point and no exponent, from only its first 12 decimal places. Returns false
 * for any other number, or if more places could change the result. Signs and lengths vary at random within a vector, so
 * no branch depends on them.
 */
function readFraction(
  view: DataView,
  from: number,
  to: number,
  numbers: Float32Array,
  index: number,
): boolean {
  const signBytes = Number(view.getUint8(from) === MINUS);
  const at = from + signBytes + 2;
  const places = to - at;
  if (places < 3 || view.getUint8(at - 1) !== POINT) return false;
  // An exponent is within the last five bytes, and only its letter has the bit 0x40.
  if (((view.getInt32(to - 4, true) | view.getUint8(to - 5)) & 0x40404040) !== 0) return false;
  const truncated =
    ((view.getUint8(at - 2) & 0x0f) * 10_000 + fourDigits(view, at, places)) * 1e8 +
    (fourDigits(view, at + 4, places - 4) * 10_000 + fourDigits(view, at + 8, places - 8));
  // The margins cover the rounding errors of the two products.
  const lowest = Math.fround((truncated - 0.01) * 1e-12);
  numbers[index] = (1 - 2 * signBytes) * lowest;
  return lowest === Math.fround((truncated + 1.01) * 1e-12);
}

/** Returns the value of four digits. Those after the first `count` are taken as 0. */
function fourDigits(view: DataView, at: number, count: number): number {
  const digits = view.getInt32(at, true) & digitMasks[count + 8]!;
  const pairs = (Math.imul(digits, 0x0a01) >>> 8) & 0x00ff00ff;
  return Math.imul(pairs, 0x640001) >>> 16;
}
