import { parseInt64 } from "../../../base/int64.ts";
import type { Execution } from "../../executor/execution.ts";

/**
 * Reads numkeys of a script call, which is argument 2. Replies with an error and returns -1 if it is invalid.
 */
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
