import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";
import { absoluteDeadline } from "../../storage/keys/deadline.ts";
import { readInteger } from "../shared/arguments.ts";
import { refuseTime } from "../shared/ttl.ts";

/**
 * The format of a time argument: its unit in ms, and whether it is a Unix time (`isAbsolute`) or relative to
 * now.
 */
export interface TimeUnit {
  readonly ms: number;
  readonly isAbsolute: boolean;
}

export const seconds: TimeUnit = { ms: 1000, isAbsolute: false };
export const milliseconds: TimeUnit = { ms: 1, isAbsolute: false };
export const atSecond: TimeUnit = { ms: 1000, isAbsolute: true };
export const atMillisecond: TimeUnit = { ms: 1, isAbsolute: true };

/**
 * Returns the time format of the option EX, PX, EXAT or PXAT in argument `index`, or undefined for any other
 * argument.
 */
export function unitAt({ args }: Execution, index: number): TimeUnit | undefined {
  if (args.is(index, "ex")) return seconds;
  if (args.is(index, "px")) return milliseconds;
  if (args.is(index, "exat")) return atSecond;
  return args.is(index, "pxat") ? atMillisecond : undefined;
}

/**
 * Reads the expiry time of a hash field, which may be in the past. Replies with an error and returns 0 on
 * invalid input.
 */
export function readFieldDeadline(x: Execution, index: number, { ms, isAbsolute }: TimeUnit): number {
  const time = readInteger(x, index);
  if (time === undefined) return 0;
  if (time < 0) {
    x.out.error("ERR invalid expire time, must be >= 0");
    return 0;
  }
  const endMs = Number(time) * ms + (isAbsolute ? 0 : x.now);
  if (endMs > limits.fieldDeadlineMsMax) {
    refuseTime(x);
    return 0;
  }
  // Time 0 becomes 1, which is also in the past, because 0 means no deadline.
  const end = Math.max(1, endMs);
  return isAbsolute ? absoluteDeadline(end, x.state.version) : end;
}

/**
 * Reads FIELDS, which must be at `index`, and the number of fields after it. Returns the index of the first
 * field, or replies with an error and returns 0.
 */
export function readFields(x: Execution, index: number): number {
  const { args, out } = x;
  const number = index + 1;
  if (index >= args.count || !args.is(index, "fields")) {
    out.error("ERR Mandatory argument FIELDS is missing or not at the right position");
    return 0;
  }
  const fields = number < args.count ? args.integer(number) : undefined;
  if (fields === undefined || fields < 1) out.error("ERR Number of fields must be a positive integer");
  else if (fields !== args.count - number - 1) {
    out.error("ERR The `numfields` parameter must match the number of arguments");
  } else return number + 1;
  return 0;
}
