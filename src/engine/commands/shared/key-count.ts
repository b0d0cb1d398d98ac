import { parseInt64 } from "../../../base/int64.ts";
import type { Execution } from "../../executor/execution.ts";

/** Reads the number of keys of a script, the second argument behind the name. If it is wrong, answers the error and returns -1. */
export function readKeyCount(
  { args, out }: Execution,
  notANumber = "ERR value is not an integer or out of range",
): number {
  const count = parseInt64(args.bytes, args.start[2]!, args.end[2]!);
  let error = "";
  if (count === undefined) error = notANumber;
  else if (count > args.count - 3) error = "ERR Number of keys can't be greater than number of args";
  else if (count < 0) error = "ERR Number of keys can't be negative";
  if (error === "") return Number(count);
  out.error(error);
  return -1;
}
