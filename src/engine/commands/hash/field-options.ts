import type { Arguments } from "../../../protocol/arguments.ts";
import type { Execution } from "../../executor/execution.ts";
import { conditionAt } from "../keys/expiry.ts";
import { syntaxError } from "../shared/errors.ts";
import { readFieldDeadline, unitAt } from "./field-arguments.ts";

/**
 * The options of HEXPIRE, HGETEX, HSETEX and similar commands. They may come before or after the fields, as
 * in Redis 8.6.
 */
export interface FieldOptions {
  /** The fields, and their values if any, are the arguments [first, end). */
  first: number;
  end: number;
  /** The flag of NX, XX, GT or LT as returned by `conditionAt`, or 0 for none. */
  condition: number;
  /** The condition of HSETEX: set the fields only if all of them exist (FXX) or none does (FNX). */
  existence: "fxx" | "fnx" | undefined;
  /** The condition of HSETEX on the key: it must exist (XX) or not (NX). */
  keyExistence: "xx" | "nx" | undefined;
  /** The expiry time given with EX, PX, EXAT or PXAT, or 0 for none. */
  deadline: number;
  /** Whether KEEPTTL or PERSIST was given instead of an expiry time. */
  hasDeadlineWord: boolean;
}

/** The syntax details that differ between HEXPIRE, HGETEX and HSETEX. */
export interface FieldSyntax {
  readonly firstOption: number;
  readonly wordsPerField: number;
  readonly wrongNumber: string;
  /**
   * Reads one option and returns the index after it. Replies with an error and returns 0 on invalid input.
   */
  readOption(x: Execution, index: number, found: FieldOptions): number;
}

export const expireSyntax: FieldSyntax = {
  firstOption: 3,
  wordsPerField: 1,
  wrongNumber: "ERR Parameter `numFields` should be greater than 0",
  readOption(x, index, found) {
    const condition = conditionAt(x, index);
    if (condition === 0) return refuseUnknown(x, index);
    found.condition |= condition;
    return index + 1;
  },
};

export const getSyntax: FieldSyntax = {
  firstOption: 2,
  wordsPerField: 1,
  wrongNumber: "ERR invalid number of fields",
  readOption: (x, index, found) => readDeadline(x, index, found, "persist"),
};

export const setSyntax: FieldSyntax = {
  firstOption: 2,
  wordsPerField: 2,
  wrongNumber: getSyntax.wrongNumber,
  readOption(x, index, found) {
    const keyExistence = x.state.rules.valkey9Arguments ? keyExistenceAt(x.args, index) : undefined;
    if (keyExistence !== undefined) {
      found.keyExistence ??= keyExistence;
      return found.keyExistence === keyExistence ? index + 1 : refuse(x, syntaxError);
    }
    const existence = x.args.is(index, "fxx") ? "fxx" : x.args.is(index, "fnx") ? "fnx" : undefined;
    if (existence === undefined) return readDeadline(x, index, found, "keepttl");
    if (found.existence !== undefined)
      return refuse(x, "ERR Only one of FXX or FNX arguments can be specified");
    found.existence = existence;
    return index + 1;
  },
};

/** Whether HSETEX has the option NX or XX. */
export function hasKeyCondition(args: Arguments): boolean {
  for (let i = setSyntax.firstOption; i < args.count; i++) {
    if (keyExistenceAt(args, i) !== undefined) return true;
    if (args.is(i, "fields") && i + 1 < args.count)
      i += 1 + 2 * Math.max(0, Number(args.integer(i + 1) ?? 0));
  }
  return false;
}

function keyExistenceAt(args: Arguments, index: number): FieldOptions["keyExistence"] {
  return args.is(index, "xx") ? "xx" : args.is(index, "nx") ? "nx" : undefined;
}

/** Reads options and fields. Replies with an error and returns undefined on invalid input. */
export function readFieldOptions(x: Execution, syntax: FieldSyntax): FieldOptions | undefined {
  const found: FieldOptions = {
    first: 0,
    end: 0,
    condition: 0,
    existence: undefined,
    keyExistence: undefined,
    deadline: 0,
    hasDeadlineWord: false,
  };
  for (let i = syntax.firstOption; i < x.args.count;) {
    i = x.args.is(i, "fields") ? readFieldList(x, i, found, syntax) : syntax.readOption(x, i, found);
    if (i === 0) return undefined;
  }
  const hasSeveralConditions = (found.condition & (found.condition - 1)) !== 0;
  if (found.first === 0) refuse(x, "ERR missing FIELDS argument");
  else if (hasSeveralConditions) refuse(x, "ERR Multiple condition flags specified");
  else return found;
  return undefined;
}

function readFieldList(x: Execution, index: number, found: FieldOptions, syntax: FieldSyntax): number {
  const { args } = x;
  if (found.first !== 0) return refuse(x, "ERR FIELDS keyword specified multiple times");
  found.first = index + 2;
  if (syntax === expireSyntax && found.first >= args.count)
    return refuse(x, "ERR FIELDS requires at least numfields and one field argument");
  if (found.first > args.count)
    return refuse(x, `ERR wrong number of arguments for '${x.command.name}' command`);
  const fields = args.integer(index + 1) ?? 0;
  if (fields < 1 || fields >= 2 ** 31) return refuse(x, syntax.wrongNumber);
  found.end = found.first + Number(fields) * syntax.wordsPerField;
  return found.end > args.count ? refuse(x, "ERR wrong number of arguments") : found.end;
}

/**
 * Reads EX, PX, EXAT or PXAT with its time, or the keyword `word`. Returns the index of the next argument, or
 * 0 after replying with an error.
 */
function readDeadline(x: Execution, index: number, found: FieldOptions, word: "persist" | "keepttl"): number {
  const unit = unitAt(x, index);
  if (unit === undefined && !x.args.is(index, word)) return refuseUnknown(x, index);
  if (found.deadline !== 0 || found.hasDeadlineWord)
    return refuse(
      x,
      `ERR Only one of EX, PX, EXAT, PXAT or ${word.toUpperCase()} arguments can be specified`,
    );
  if (unit === undefined) {
    found.hasDeadlineWord = true;
    return index + 1;
  }
  if (index + 1 === x.args.count) return refuse(x, "ERR missing expire time");
  found.deadline = readFieldDeadline(x, index + 1, unit);
  return found.deadline === 0 ? 0 : index + 2;
}

function refuseUnknown(x: Execution, index: number): 0 {
  return refuse(x, `ERR unknown argument: ${x.args.quoted(index)}`);
}

function refuse(x: Execution, text: string): 0 {
  x.out.error(text);
  return 0;
}
