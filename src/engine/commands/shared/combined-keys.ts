import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { readCount } from "./arguments.ts";
import { rejectSyntax } from "./errors.ts";

/** Replies with an error, and returns true, if a set operation has more input keys than it can open at once. */
export function refusesCombinedKeys({ state, command, out }: Execution, keys: number): boolean {
  if (keys <= state.limits.combinedKeysMax) return false;
  const name = command.name.toUpperCase();
  out.error(
    `TOO_LARGE ${name} may combine ${state.limits.combinedKeysMax} keys: store partial results and combine those${orMoreMemory(state.limits, "combinedKeysMax")}`,
  );
  return true;
}

/**
 * Reads `[LIMIT limit]` of SINTERCARD or ZINTERCARD and returns the limit, or infinity if it is 0 or omitted.
 * Replies with an error and returns undefined on invalid input.
 */
export function readLimit(x: Execution, first: number): number | undefined {
  const { args } = x;
  let limit = 0;
  for (let i = first; i < args.count; i += 2) {
    if (i + 1 === args.count || !args.is(i, "limit")) return rejectSyntax(x);
    const given = readCount(x, i + 1, 0, "ERR LIMIT can't be negative");
    if (given === undefined) return undefined;
    limit = given;
  }
  return limit === 0 ? Number.POSITIVE_INFINITY : limit;
}
