import type { Execution } from "../../executor/execution.ts";
import { notAnInteger } from "./errors.ts";

/**
 * Reads numkeys of a script call, which is argument 2. Replies with an error and returns -1 if it is invalid.
 */
export function readKeyCount({ args, out }: Execution, notANumber: string = notAnInteger): number {
  const count = args.integer(2);
  let error = "";
  if (count === undefined) error = notANumber;
  else if (count > args.count - 3) error = "ERR Number of keys can't be greater than number of args";
  else if (count < 0) error = "ERR Number of keys can't be negative";
  if (error === "") return Number(count);
  out.error(error);
  return -1;
}
