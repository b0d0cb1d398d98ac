import { addInt64, type Int64, negateInt64, parseInt64 } from "../../../base/int64.ts";
import {
  addLongDouble,
  formatLongDouble,
  isNumeral,
  type LongDouble,
  longDoubleBytesMax,
  parseLongDouble,
  zeroLongDouble,
} from "../../../base/math/long-double.ts";
import { writeNumber, writeText } from "../../../protocol/text-bytes.ts";
import {
  legacyStepsPerFloatSum,
  stepsPerAddedFloatBit,
  stepsPerFloatSum,
  stepsPerParsedFloatBit,
} from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { addWork } from "../../structures/added-work.ts";
import { readInteger } from "../shared/arguments.ts";
import { notAFloat, notAnInteger, reject } from "../shared/errors.ts";
import { findString } from "../shared/lookup.ts";
import { replyInteger } from "../shared/reply.ts";
import { putBytes } from "../shared/values.ts";

/** Commands that increment or decrement a number stored as a string. */
export const counterCommands: EngineCommands = {
  incr: { run: incr, since: 1, allocates: "request", event: ["string", "incrby"] },
  decr: { run: decr, since: 1, allocates: "request", event: ["string", "incrby"] },
  incrby: { run: incrby, since: 1, allocates: "request", event: ["string", "incrby"] },
  decrby: { run: decrby, since: 1, allocates: "request", event: ["string", "incrby"] },
  incrbyfloat: { run: incrbyfloat, since: 1, allocates: "value", event: ["string", "incrbyfloat"] },
};

function incr(x: Execution): void {
  add(x, 1);
}

function decr(x: Execution): void {
  add(x, -1);
}

function incrby(x: Execution): void {
  const step = readInteger(x, 2);
  if (step !== undefined) add(x, step);
}

function decrby(x: Execution): void {
  const step = readInteger(x, 2);
  if (step === undefined) return;
  const negated = negateInt64(step);
  if (negated === undefined) x.out.error("ERR decrement would overflow");
  else add(x, negated);
}

function add(x: Execution, step: Int64): void {
  const handle = findString(x, 1);
  if (handle === undefined) return;
  const old = handle === 0 ? 0 : integerOf(x, handle);
  if (old === undefined) {
    x.out.error(notAnInteger);
    return;
  }
  const sum = sumOfIntegers(x, old, step);
  if (sum === undefined) return;
  setNumber(x, handle, digits, writeInteger(sum));
  replyInteger(x, sum);
}

/** Adds two integers. If the sum overflows 64 bits, replies with an error and returns undefined. */
export function sumOfIntegers(x: Execution, old: Int64, step: Int64): Int64 | undefined {
  const sum = addInt64(old, step);
  if (sum === undefined) x.out.error("ERR increment or decrement would overflow");
  return sum;
}

/** Writes an integer to the beginning of `digits`, and returns its length. */
export function writeInteger(value: Int64): number {
  if (typeof value === "number") return writeNumber(digits, 0, value);
  return writeText(digits, 0, value.toString());
}

/** A scratch buffer for the decimal digits of one 64-bit integer. */
export const digits: Buffer = Buffer.alloc(24);

function integerOf(x: Execution, handle: number): Int64 | undefined {
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  return parseInt64(bytesOf(arena, handle), start, start + valueLength(arena, handle));
}

function incrbyfloat(x: Execution): void {
  const { args } = x;
  const handle = findString(x, 1);
  if (handle === undefined) return;
  const old = handle === 0 ? zeroLongDouble : longDoubleOf(x, handle);
  const step = readLongDouble(x, args.bytes, args.start[2]!, args.end[2]!);
  if (old === undefined || step === undefined) {
    x.out.error(notAFloat);
    return;
  }
  const text = sumOfFloats(x, old, step);
  if (text === undefined) return;
  setNumber(x, handle, Buffer.from(text, "latin1"), text.length);
  x.out.bulkText(text);
}

/**
 * Adds two floating point numbers and returns the formatted sum. If it is not finite, replies with an error
 * and returns undefined.
 */
export function sumOfFloats(x: Execution, old: LongDouble, step: LongDouble): string | undefined {
  const sum = addLongDouble(old, step);
  if (sum === undefined) return reject(x, "ERR increment would produce NaN or Infinity");
  x.work += Math.max(stepsToAdd(x, old), stepsToAdd(x, step));
  return formatLongDouble(sum);
}

/** Returns the steps to add a finite number and to format the sum. */
export function stepsToAdd({ state }: Execution, { mantissa, exponent }: LongDouble): number {
  if (!state.rules.accurateScriptCosts)
    return legacyStepsPerFloatSum + Math.abs(exponent) * stepsPerAddedFloatBit;
  // Zero has the lowest exponent, but needs no shift.
  const bits = mantissa === 0n ? 0 : Math.max(Math.abs(exponent) - ordinaryExponent, 0);
  return stepsPerFloatSum + bits * stepsPerAddedFloatBit;
}

/** `stepsPerFloatSum` covers binary exponents up to this magnitude, which is that of 10^-10. */
const ordinaryExponent = 97;

/** Parses bytes[from, to) as a long double, and counts the work for a number with many digits or a large exponent. */
export function readLongDouble(
  x: Execution,
  bytes: Buffer,
  from: number,
  to: number,
): LongDouble | undefined {
  const value = parseLongDouble(bytes, from, to);
  if (value === undefined && x.state.rules.accurateScriptCosts && !isNumeral(bytes, from, to)) {
    if (to - from < longDoubleBytesMax) addWork(x, (to - from) * stepsPerParsedFloatBit);
    return undefined;
  }
  // A number whose exponent is out of range is fully computed before it is rejected, so it is charged the
  // maximum work. Rejected input that ends with a digit is assumed to be such a number.
  const isOutOfRange = value === undefined && to > from && bytes[to - 1]! >= 48 && bytes[to - 1]! <= 57;
  const places = isOutOfRange ? exponentMax : value?.mantissa ? Math.abs(value.exponent) : 0;
  const size = Math.min(places, exponentMax) + 4 * Math.min(to - from, exponentMax);
  if (size > ordinarySize) addWork(x, size * stepsPerParsedFloatBit);
  return value;
}

const exponentMax = 16_384;
/**
 * Threshold for a number's size, measured as its absolute binary exponent plus 4 per character. Up to this
 * size, the command's base cost covers parsing it.
 */
const ordinarySize = 256;

function longDoubleOf(x: Execution, handle: number): LongDouble | undefined {
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  return readLongDouble(x, bytesOf(arena, handle), start, start + valueLength(arena, handle));
}

/**
 * Stores the first `length` bytes of `bytes` as the value of the first key. An existing key keeps its TTL.
 */
export function setNumber(x: Execution, handle: number, bytes: Buffer, length: number): void {
  if (handle === 0) putBytes(x, 1, bytes, 0, length, 0);
  else x.keyspace.replace(handle, bytes, 0, length);
  x.changed = true;
}
