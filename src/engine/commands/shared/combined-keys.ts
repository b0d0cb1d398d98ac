import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";

/** Replies with an error, and returns true, if a set operation has more input keys than it can open at once. */
export function refusesCombinedKeys({ command, out }: Execution, keys: number): boolean {
  if (keys <= limits.combinedKeysMax) return false;
  const name = command.name.toUpperCase();
  out.error(
    `TOO_LARGE ${name} may combine ${limits.combinedKeysMax} keys: store partial results and combine those`,
  );
  return true;
}
