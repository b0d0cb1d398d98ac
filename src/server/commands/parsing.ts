import { KvorumError } from "../../base/errors.ts";
import type { Arguments } from "../../protocol/arguments.ts";

export const syntaxError = "ERR syntax error";
export const notAnInteger = "ERR value is not an integer or out of range";

/** The error reply for a failed asynchronous operation. */
export function errorOf(failure: Error): string {
  return `${failure instanceof KvorumError ? failure.code : "ERR"} ${failure.message}`;
}

/** The database that an argument of SELECT names, or an error. */
export function databaseAt(args: Arguments, index: number, databases: number): number | string {
  const database = args.integer(index);
  if (database === undefined) return notAnInteger;
  if (database < -int32Max - 1 || database > int32Max) {
    return `ERR value is out of range, value must between ${-int32Max - 1} and ${int32Max}`;
  }
  if (database < 0 || database >= databases) return "ERR DB index is out of range";
  return Number(database);
}

const int32Max = 2 ** 31 - 1;

/** Checks the timeout in ms of WAIT and other blocking commands. Returns an error, or "". */
export function timeoutProblem(args: Arguments, index: number): string {
  const timeout = args.integer(index);
  if (timeout === undefined) return "ERR timeout is not an integer or out of range";
  return timeout < 0 ? "ERR timeout is negative" : "";
}

/** The arguments from `first` on, as latin1 text. */
export function textsFrom(args: Arguments, first: number): string[] {
  return Array.from({ length: args.count - first }, (_, i) => args.text(first + i));
}
