import type { Int64 } from "../../../base/int64.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Span } from "../../storage/trees/item.ts";
import { databaseOutOfRange, notAnInteger, reject } from "./errors.ts";

/** Reads an argument as an integer. Replies with an error and returns undefined on invalid input. */
export function readInteger(x: Execution, index: number): Int64 | undefined {
  const value = x.args.integer(index);
  if (value === undefined) x.out.error(notAnInteger);
  return value;
}

/**
 * Reads an argument as an integer of at least `minimum`. Otherwise replies with `error` and returns
 * undefined. Numbers beyond 2^53 lose precision, which is harmless since no collection is that large.
 */
export function readCount(x: Execution, index: number, minimum: number, error: string): number | undefined {
  const value = x.args.integer(index);
  if (value !== undefined && value >= minimum) return Number(value);
  return reject(x, error);
}

/**
 * Reads argument `index` as a database number and returns that database's keyspace. Replies with an error and
 * returns undefined if the number is invalid.
 */
export function readDatabase(x: Execution, index: number): Keyspace | undefined {
  const number = readInteger(x, index);
  if (number === undefined) return undefined;
  if (number < -(2 ** 31) || number >= 2 ** 31)
    return reject(x, "ERR value is out of range, value must between -2147483648 and 2147483647");
  const keyspace = number < x.state.settings.databases ? x.state.keyspaces[Number(number)] : undefined;
  if (keyspace === undefined) x.out.error(databaseOutOfRange);
  return keyspace;
}

/** Points `into` at the bytes of argument `index`, without copying them, and returns it. */
export function readArgument({ args }: Execution, index: number, into: Span): Span {
  return into.set(args.bytes, args.start[index]!, args.end[index]!);
}

/** Whether two arguments are the same bytes. */
export function sameArguments(x: Execution, a: number, b: number): boolean {
  const { bytes, start, end } = x.args;
  return (
    x.args.lengthOf(a) === x.args.lengthOf(b) &&
    bytes.compare(bytes, start[a]!, end[a]!, start[b]!, end[b]!) === 0
  );
}
