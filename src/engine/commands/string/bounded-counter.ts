import { addInt64, type Int64, parseInt64 } from "../../../base/int64.ts";
import {
  addLongDouble,
  formatLongDouble,
  greatestLongDouble,
  isLessLongDouble,
  type LongDouble,
  negateLongDouble,
  zeroLongDouble,
} from "../../../base/math/long-double.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, deadlineOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { notAFloat, notAnInteger, reject, rejectSyntax } from "../shared/errors.ts";
import { findKey, findString } from "../shared/lookup.ts";
import { replyInteger } from "../shared/reply.ts";
import { clearDeadline, hasPassed, setDeadline } from "../shared/ttl.ts";
import { removeRecord } from "../shared/values.ts";
import { readLongDouble, setNumber, stepsToAdd } from "./counters.ts";
import { readDeadline } from "./options.ts";

/** INCREX of Redis 8.8, which increments a number within bounds and sets its TTL, as rate limiters do. */
export const boundedCounterCommands: EngineCommands = {
  increx: { run: increx, since: 8, allocates: "value", event: ["string", "incrby"] },
};

/** The operations that INCREX needs, for integers or for floating-point numbers. */
interface Arithmetic<T> {
  readonly zero: T;
  readonly range: readonly [least: T, greatest: T];
  /** Completes the error "LBOUND is not …". */
  readonly expected: string;
  /** The error for a stored value that is not such a number. */
  readonly invalidValue: string;
  parse(x: Execution, bytes: Buffer, from: number, to: number): T | undefined;
  isFinite(value: T): boolean;
  isLess(a: T, b: T): boolean;
  /** `add` and `subtract` return undefined on overflow. */
  add(a: T, b: T): T | undefined;
  subtract(a: T, b: T): T | undefined;
  format(value: T): string;
  reply(x: Execution, value: T): void;
}

const integers: Arithmetic<Int64> = {
  zero: 0,
  range: [-(2n ** 63n), 2n ** 63n - 1n],
  expected: "an integer or out of range",
  invalidValue: notAnInteger,
  parse: (_, bytes, from, to) => parseInt64(bytes, from, to),
  isFinite: () => true,
  isLess: (a, b) => a < b,
  add: addInt64,
  subtract: (a, b) => addInt64(a, -BigInt(b)),
  format: String,
  reply: replyInteger,
};

const floats: Arithmetic<LongDouble> = {
  zero: zeroLongDouble,
  range: [negateLongDouble(greatestLongDouble), greatestLongDouble],
  expected: "a valid float",
  invalidValue: notAFloat,
  parse(x, bytes, from, to) {
    const value = readLongDouble(x, bytes, from, to);
    const exponent = value?.mantissa && Number.isFinite(value.exponent) ? value.exponent : 0;
    x.work += 2 * stepsToAdd(x, { mantissa: 1n, exponent });
    return value;
  },
  isFinite: ({ exponent }) => Number.isFinite(exponent),
  isLess: isLessLongDouble,
  add: addLongDouble,
  subtract: (a, b) => addLongDouble(a, negateLongDouble(b)),
  format: formatLongDouble,
  reply({ out }, value) {
    if (out.protocol > 2) out.raw(Buffer.from(`,${formatLongDouble(value)}\r\n`));
    else out.bulkText(formatLongDouble(value));
  },
};

/** For each option that was given, the index of its value, or of its name if it has no value. */
type Options = Partial<Record<(typeof optionNames)[number], number>>;

const times = ["ex", "px", "exat", "pxat"] as const;
const withoutValue = ["saturate", "persist", "enx"] as const;
const optionNames = ["byint", "byfloat", "lbound", "ubound", ...times, ...withoutValue] as const;
/** Sets of mutually exclusive options. */
const exclusive: readonly (readonly (keyof Options)[])[] = [
  ["byint", "byfloat"],
  [...times, "persist"],
  ["persist", "enx"],
];

function increx(x: Execution): void {
  const options = readOptions(x);
  if (options === undefined) return;
  if (options.byfloat === undefined)
    increment(x, integers, options, readNumber(x, integers, options.byint, "Increment", 1)!);
  else increment(x, floats, options, readNumber(x, floats, options.byfloat, "Increment", zeroLongDouble)!);
}

function increment<T>(x: Execution, numbers: Arithmetic<T>, options: Options, step: T): void {
  const bounds = readBounds(x, numbers, options);
  const deadline = bounds && readTtl(x, options);
  const handle = deadline === undefined ? undefined : findString(x, 1);
  const old = handle === undefined ? undefined : readValue(x, numbers, handle);
  if (old === undefined) return;
  const sum = numbers.add(old, step);
  const exceeded = exceededBound(numbers, bounds!, sum, step);
  const isRejected = exceeded !== undefined && options.saturate === undefined;
  const result = isRejected ? old : (exceeded ?? sum!);
  const applied = numbers.subtract(result, old);
  if (applied === undefined) {
    x.out.error(`ERR applied increment would ${options.byfloat === undefined ? "overflow" : "be Infinity"}`);
    return;
  }
  if (!isRejected) store(x, handle!, numbers.format(result), options, deadline!);
  x.out.array(2);
  numbers.reply(x, result);
  numbers.reply(x, applied);
}

/** Returns the bound that `sum` exceeds, if any. An undefined sum has overflowed in the direction of `step`. */
function exceededBound<T>(
  numbers: Arithmetic<T>,
  [lower, upper]: readonly [T, T],
  sum: T | undefined,
  step: T,
): T | undefined {
  if (sum === undefined) return numbers.isLess(step, numbers.zero) ? lower : upper;
  if (numbers.isLess(sum, lower)) return lower;
  return numbers.isLess(upper, sum) ? upper : undefined;
}

/** Stores the new value and applies the TTL options. `deadline` is 0 if no expiry time was given. */
function store(x: Execution, handle: number, text: string, options: Options, deadline: number): void {
  const keepsTtl = options.enx !== undefined && handle !== 0 && deadlineOf(x.keyspace.arena, handle) !== 0;
  const setsTtl = deadline !== 0 && !keepsTtl;
  if (setsTtl && hasPassed(x, deadline)) {
    if (handle !== 0) removeRecord(x, handle);
    return;
  }
  if (options.byfloat !== undefined) setEvent(x, "incrbyfloat");
  setNumber(x, handle, Buffer.from(text, "latin1"), text.length);
  if (setsTtl) {
    setEvent(x, "expire");
    setDeadline(x, findKey(x, 1), deadline);
  } else if (options.persist !== undefined) clearDeadline(x, findKey(x, 1));
}

/**
 * Finds the options, and validates the increment. Like the other `read…` functions below, replies with an
 * error and returns undefined on invalid input.
 */
function readOptions(x: Execution): Options | undefined {
  const { args } = x;
  const options: Options = {};
  for (let i = 2; i < args.count; i++) {
    const name = optionNames.find((each) => args.is(i, each));
    if (name === undefined || isExcluded(name, options)) return rejectSyntax(x);
    if (!withoutValue.some((each) => each === name) && ++i === args.count) return rejectSyntax(x);
    options[name] = i;
    if (!hasValidIncrement(x, name, i)) return undefined;
  }
  return options;
}

function isExcluded(name: keyof Options, options: Options): boolean {
  return (
    name in options || exclusive.some((set) => set.includes(name) && set.some((other) => other in options))
  );
}

function hasValidIncrement(x: Execution, option: keyof Options, index: number): boolean {
  if (option === "byint") return readNumber(x, integers, index, "Increment", 1) !== undefined;
  if (option !== "byfloat") return true;
  const step = readNumber(x, floats, index, "Increment", zeroLongDouble);
  if (step !== undefined && !floats.isFinite(step)) reject(x, "ERR BYFLOAT increment cannot be Infinity");
  return step !== undefined && floats.isFinite(step);
}

function readBounds<T>(x: Execution, numbers: Arithmetic<T>, options: Options): readonly [T, T] | undefined {
  const lower = readNumber(x, numbers, options.lbound, "LBOUND", numbers.range[0]);
  const upper =
    lower === undefined ? undefined : readNumber(x, numbers, options.ubound, "UBOUND", numbers.range[1]);
  if (lower === undefined || upper === undefined) return undefined;
  return numbers.isLess(upper, lower) ? reject(x, "ERR LBOUND can't be greater than UBOUND") : [lower, upper];
}

/** Reads the argument at `index`, or returns `otherwise` if the option was not given. */
function readNumber<T>(
  x: Execution,
  numbers: Arithmetic<T>,
  index: number | undefined,
  name: string,
  otherwise: T,
): T | undefined {
  if (index === undefined) return otherwise;
  const { bytes, start, end } = x.args;
  return (
    numbers.parse(x, bytes, start[index]!, end[index]!) ?? reject(x, `ERR ${name} is not ${numbers.expected}`)
  );
}

/** Returns the expiry time, or 0 if none was given. */
function readTtl(x: Execution, options: Options): number | undefined {
  const name = times.find((each) => each in options);
  if (name === undefined)
    return options.enx === undefined ? 0 : reject(x, "ERR ENX flag requires an expiration");
  return readDeadline(x, options[name]!, name.startsWith("ex") ? 1000 : 1, name.endsWith("at")) || undefined;
}

function readValue<T>(x: Execution, numbers: Arithmetic<T>, handle: number): T | undefined {
  if (handle === 0) return numbers.zero;
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  const value = numbers.parse(x, bytesOf(arena, handle), start, start + valueLength(arena, handle));
  if (value === undefined) return reject(x, numbers.invalidValue);
  return numbers.isFinite(value) ? value : reject(x, "ERR value cannot be Infinity");
}
