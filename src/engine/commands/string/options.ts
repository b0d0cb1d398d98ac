import type { Arguments } from "../../../protocol/arguments.ts";
import type { Execution } from "../../executor/execution.ts";
import { readInteger } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { refuseTime, toDeadline } from "../shared/ttl.ts";
import { readRevision } from "./compare.ts";

export const NX = 1;
export const XX = 2;
export const IFEQ = 4;
export const GET = 8;
export const KEEPTTL = 16;
export const PERSIST = 32;
const EX = 64;
const PX = 128;
const EXAT = 256;
const PXAT = 512;
export const IFREV = 1024;
export const IFNE = 2048;
export const IFDEQ = 4096;
export const IFDNE = 8192;
/**
 * The conditions of Redis 8.4, which are rejected until the cluster has upgraded to
 * `introducedIn.redis8Arguments`.
 */
const newConditions: number = IFNE | IFDEQ | IFDNE;
/** The conditions that read the old value, which must therefore be a string. */
export const valueConditions: number = IFEQ | newConditions;
const times: number = EX | PX | EXAT | PXAT;
const comparisons: number = valueConditions | IFREV;
export const conditions: number = NX | XX | comparisons;
/** Options that give a Unix time instead of a duration. */
const absolute: number = EXAT | PXAT;

export const optionsOfSet: number = conditions | GET | KEEPTTL | times;
export const optionsOfMsetex: number = NX | XX | KEEPTTL | times;
export const optionsOfJsonMerge: number = IFREV | KEEPTTL | times;
export const optionsOfJsonSet: number = NX | XX | optionsOfJsonMerge;
export const optionsOfGetex: number = PERSIST | times;

/** The parsed options of SET, MSETEX or GETEX. The next command reuses the object. */
export const options = {
  flags: 0,
  /** The index of the argument after EX, PX, EXAT or PXAT, or 0 if none of them was given. */
  time: 0,
  /** The argument index of the compared value or digest, or the parsed revision of IFREV. */
  comparison: 0,
};

/**
 * Parses the options from argument `first` on into `options`. `allowed` is the bit mask of accepted options.
 * Replies with an error and returns false on invalid input.
 */
export function parseOptions(x: Execution, first: number, allowed: number): boolean {
  const { args } = x;
  options.flags = 0;
  options.time = 0;
  options.comparison = 0;
  for (let i = first; i < args.count; i++) {
    const option = optionAt(args, i);
    const takesNext = (option & (times | comparisons)) !== 0;
    if (
      (option & allowed) === 0 ||
      ((option & newConditions) !== 0 && !x.state.rules.redis8Arguments) ||
      (options.flags & conflictsOf(option)) !== 0 ||
      (takesNext && i + 1 === args.count)
    ) {
      x.out.error(syntaxError);
      return false;
    }
    options.flags |= option;
    if (!takesNext) continue;
    i++;
    if ((option & comparisons) === 0) options.time = i;
    else options.comparison = i;
  }
  return (options.flags & IFREV) === 0 || parseRevisionOption(x);
}

/** Whether SET has one of the conditions IFNE, IFDEQ and IFDNE. */
export function hasNewCondition(args: Arguments): boolean {
  for (let i = 3; i < args.count; i++) {
    const option = optionAt(args, i);
    if ((option & newConditions) !== 0) return true;
    if ((option & (times | comparisons)) !== 0) i++;
  }
  return false;
}

/**
 * Parses the argument of IFREV, and replaces its index in `options.comparison` with the revision. Replies
 * with an error and returns false on invalid input.
 */
function parseRevisionOption(x: Execution): boolean {
  const revision = readRevision(x, options.comparison);
  options.comparison = revision ?? 0;
  return revision !== undefined;
}

/**
 * Returns the expiry time given with EX, PX, EXAT or PXAT. Replies with an error and returns 0 on invalid
 * input.
 */
export function deadlineFromOptions(x: Execution): number {
  const { flags, time } = options;
  const unitMs = (flags & (EX | EXAT)) === 0 ? 1 : 1000;
  return readDeadline(x, time, unitMs, (flags & absolute) !== 0);
}

/**
 * Reads a positive time in units of `unitMs`, and returns the expiry time. It is a Unix time if `isAbsolute`
 * is true, and otherwise relative to now. Replies with an error and returns 0 if it is invalid.
 */
export function readDeadline(x: Execution, index: number, unitMs: number, isAbsolute: boolean): number {
  const time = readInteger(x, index);
  if (time === undefined) return 0;
  return time > 0 ? toDeadline(x, time, unitMs, isAbsolute) : refuseTime(x);
}

/**
 * The options that conflict with `option`. EX, PX, EXAT or PXAT may be repeated, and then the last one
 * counts.
 */
function conflictsOf(option: number): number {
  switch (option) {
    case NX:
    case XX:
      // As in Redis, NX or XX may follow the newer conditions, and then both must hold.
      return (conditions ^ option) & ~newConditions;
    case IFNE:
    case IFDEQ:
    case IFDNE:
      return conditions ^ option;
    case IFEQ:
    case IFREV:
      return conditions;
    case GET:
      return 0;
    case KEEPTTL:
    case PERSIST:
      return times | (option ^ KEEPTTL ^ PERSIST);
    default:
      return KEEPTTL | PERSIST | (times ^ option);
  }
}

/** Returns the flag of the option in argument `i`, or 0 if the argument is not an option. */
function optionAt(args: Arguments, i: number): number {
  switch (args.lengthOf(i)) {
    case 2:
      if (args.is(i, "ex")) return EX;
      if (args.is(i, "px")) return PX;
      if (args.is(i, "nx")) return NX;
      return args.is(i, "xx") ? XX : 0;
    case 3:
      return args.is(i, "get") ? GET : 0;
    case 4:
      if (args.is(i, "exat")) return EXAT;
      if (args.is(i, "pxat")) return PXAT;
      if (args.is(i, "ifne")) return IFNE;
      return args.is(i, "ifeq") ? IFEQ : 0;
    case 5:
      if (args.is(i, "ifdeq")) return IFDEQ;
      if (args.is(i, "ifdne")) return IFDNE;
      return args.is(i, "ifrev") ? IFREV : 0;
    case 7:
      if (args.is(i, "keepttl")) return KEEPTTL;
      return args.is(i, "persist") ? PERSIST : 0;
    default:
      return 0;
  }
}
