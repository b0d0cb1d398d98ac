import { KvorumError } from "../base/errors.ts";
import { type Int64, int64Max, parseInt64, toInt64 } from "../base/int64.ts";
import type { Meter } from "../base/meter.ts";
import type { Builder } from "./builder.ts";
import { stepsPerConversion } from "./costs.ts";
import { endOf, tags, typeAt } from "./node.ts";

/** A number of this many digits is exact in a double. */
export const exactDigits = 15;
const integerMin: bigint = -int64Max - 1n;
/** Documents also hold unsigned 64-bit integers, as in Redis. */
const integerMax: bigint = 2n ** 64n - 1n;

/** Reads a number. An integer beyond 2^53 is a bigint. */
export function numberAt(bytes: Buffer, at: number, meter: Meter): Int64 {
  const length = bytes[at]! - tags.integer;
  if (length < exactDigits) return parseInt64(bytes, at + 1, at + 1 + length)!;
  const end = endOf(bytes, at);
  const isInteger = typeAt(bytes, at) === "integer";
  meter.spend(stepsPerConversion);
  const text = bytes.toString("latin1", at + 1, end);
  return isInteger ? toInt64(BigInt(text)) : Number(text);
}

/**
 * Writes a number in JSON syntax in its canonical form. An integer that exceeds 64 bits becomes a double. Returns false
 * if the number is too large for that.
 */
export function writeNumberText(out: Builder, text: string, isInteger: boolean): boolean {
  out.meter.spend(2 * stepsPerConversion);
  if (isInteger && text !== "-0" && text.length <= 20 && isInRange(BigInt(text), integerMax)) {
    out.number(text, true);
    return true;
  }
  const value = Number(text);
  if (Number.isFinite(value)) out.number(doubleText(value), false);
  return Number.isFinite(value);
}

/**
 * Writes the sum or product of the node at `at` and the node `operand` of `out`, and returns its offset. The result of two
 * integers is exact. Throws KvorumError if it overflows.
 */
export function writeResult(
  out: Builder,
  bytes: Buffer,
  at: number,
  operator: "+" | "*",
  operand: number,
): number {
  const a = numberAt(bytes, at, out.meter);
  const b = numberAt(out.bytes, operand, out.meter);
  const double = operator === "+" ? Number(a) + Number(b) : Number(a) * Number(b);
  const isInteger = typeAt(bytes, at) === "integer" && typeAt(out.bytes, operand) === "integer";
  if (isInteger && typeof a === "number" && typeof b === "number" && Number.isSafeInteger(double))
    return out.number(String(double), true);
  out.meter.spend(stepsPerConversion);
  if (!isInteger) {
    if (Number.isFinite(double)) return out.number(doubleText(double), false);
    throw new KvorumError("ERR", "result is not a number: it exceeds the range of a double");
  }
  const exact = operator === "+" ? BigInt(a) + BigInt(b) : BigInt(a) * BigInt(b);
  if (isInRange(exact, a > int64Max || b > int64Max ? integerMax : int64Max))
    return out.number(String(exact), true);
  throw new KvorumError(
    "ERR",
    "result would overflow a 64-bit integer: use an operand such as 2.0 to get a double",
  );
}

function isInRange(value: bigint, maximum: bigint): boolean {
  return value >= integerMin && value <= maximum;
}

/** The shortest text that reads back as the same double, and never as an integer. */
function doubleText(value: number): string {
  if (value === 0) return Object.is(value, -0) ? "-0.0" : "0.0";
  const size = Math.abs(value);
  if (size >= 1e16 || size < 1e-5) return value.toExponential().replace("+", "");
  return Number.isInteger(value) ? `${value}.0` : String(value);
}
