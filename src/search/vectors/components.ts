import { viewOf } from "../../base/words.ts";
import { MINUS, POINT, ZERO } from "../../json/characters.ts";
import type { Meter } from "../../json/meter.ts";
import { endOf, isNumber, payloadOf } from "../../json/node.ts";
import { numberAt } from "../../json/numbers.ts";

/** The text of a stored number is shorter than 32 bytes. */
const powersOfTen = Float64Array.from({ length: 32 }, (_, power) => Number(`1e${power}`));
/** An upper bound on the relative error of `estimate`, which rounds at most twice per digit. */
const estimateError = 1e-14;

/**
 * Writes the elements of the JSON array at `array` to `numbers` from the index `first`. Each is its double rounded to
 * float32, or NaN if it is not a number.
 */
export function readComponents(
  bytes: Buffer,
  array: number,
  numbers: Float32Array,
  first: number,
  meter: Meter,
): void {
  const view = viewOf(bytes);
  const end = endOf(bytes, array);
  for (let at = payloadOf(bytes, array), index = first; at < end; index++) {
    const next = endOf(bytes, at);
    if (isNumber(bytes, at)) {
      const value = estimate(view, at + 1, next);
      // The exact double is needed only if the error of the estimate could change the rounding.
      const isCertain = Math.fround(value * (1 - estimateError)) === Math.fround(value * (1 + estimateError));
      numbers[index] = isCertain ? value : Number(numberAt(bytes, at, meter));
    } else numbers[index] = Number.NaN;
    at = next;
  }
}

/** Returns the approximate value of a JSON number, or NaN if it has an exponent. */
function estimate(view: DataView, from: number, to: number): number {
  // The signs in a vector are random, so a branch on them would be mispredicted.
  const signBytes = Number(view.getUint8(from) === MINUS);
  let value = 0;
  let point = to - 1;
  for (let at = from + signBytes; at < to; at++) {
    const byte = view.getUint8(at);
    if (byte === POINT) {
      point = at;
      // Convert four digits at a time. The only other character that can follow is the letter e, which has the bit 0x40.
      for (; at + 4 < to; at += 4) {
        const word = view.getInt32(at + 1, true);
        if ((word & 0x40404040) !== 0) return Number.NaN;
        const pairs = (Math.imul(word & 0x0f0f0f0f, 0x0a01) >>> 8) & 0x00ff00ff;
        value = value * 10_000 + (Math.imul(pairs, 0x640001) >>> 16);
      }
    } else if (byte > ZERO + 9) return Number.NaN;
    else value = value * 10 + (byte - ZERO);
  }
  return ((1 - 2 * signBytes) * value) / powersOfTen[to - 1 - point]!;
}
