import type { Execution } from "../../executor/execution.ts";
import type { Shares } from "../../state/waiters/waiter-state.ts";
import { readCount } from "./arguments.ts";
import { rejectSyntax } from "./errors.ts";

/** The parsed arguments of LMPOP, ZMPOP or their blocking forms. The keys are the arguments [firstKey, endKey). */
export interface MultiPop<End extends string> {
  readonly firstKey: number;
  readonly endKey: number;
  /** The end of the collection to pop from. */
  readonly end: End;
  readonly most: number;
}

/**
 * Reads `numkeys key [key ...] end [COUNT count]` from index `at` on, where `end` is one of the lowercase
 * words in `ends`. Replies with an error and returns undefined on invalid input.
 */
export function readMultiPop<End extends string>(
  x: Execution,
  at: number,
  ends: readonly End[],
): MultiPop<End> | undefined {
  const keys = readCount(x, at, 1, "ERR numkeys should be greater than 0");
  if (keys === undefined) return undefined;
  const firstKey = at + 1;
  const endKey = firstKey + keys;
  const end = endKey < x.args.count ? ends.find((word) => x.args.is(endKey, word)) : undefined;
  if (end === undefined) return rejectSyntax(x);
  const most = readCountOption(x, endKey + 1);
  return most === undefined ? undefined : { firstKey, endKey, end, most };
}

/**
 * Parses the optional COUNT (default 1). Replies with an error and returns undefined on invalid
 * input.
 */
function readCountOption(x: Execution, at: number): number | undefined {
  const { args } = x;
  if (at === args.count) return 1;
  if (at + 1 === args.count || !args.is(at, "count")) return rejectSyntax(x);
  const most = readCount(x, at + 1, 1, "ERR count should be greater than 0");
  return most === undefined || at + 2 === args.count ? most : rejectSyntax(x);
}

/** Narrows a blocked pop to the key that is being served, and to the elements that were offered from it. */
export function forKey<End extends string>(pop: MultiPop<End>, key: number, shares?: Shares): MultiPop<End> {
  return { firstKey: key, endKey: key + 1, end: pop.end, most: shares?.get(key) ?? pop.most };
}
