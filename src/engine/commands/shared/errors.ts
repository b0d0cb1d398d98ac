import type { Execution } from "../../executor/execution.ts";

export const syntaxError = "ERR syntax error";
export const notAnInteger = "ERR value is not an integer or out of range";
export const notAFloat = "ERR value is not a valid float";
export const noSuchKey = "ERR no such key";
export const sameObjects = "ERR source and destination objects are the same";
export const databaseOutOfRange = "ERR DB index is out of range";

/** Replies with the error for a key of the wrong type. */
export function wrongType({ out }: Execution): void {
  out.error("WRONGTYPE Operation against a key holding the wrong kind of value");
}

/** Replies with the error for an argument count that the command's arity allows, but its syntax does not. */
export function wrongArity({ out, command }: Execution): void {
  out.error(`ERR wrong number of arguments for '${command.fullName}' command`);
}

/** Replies with an error. Returns undefined, which is what argument parsers return for invalid input. */
export function reject({ out }: Execution, error: string): undefined {
  out.error(error);
  return undefined;
}

/** Replies with a syntax error and returns undefined. */
export function rejectSyntax(x: Execution): undefined {
  return reject(x, syntaxError);
}
