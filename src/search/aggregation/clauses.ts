import { limits } from "../../base/limits.ts";
import { countOf, SearchArguments } from "../syntax/arguments.ts";
import { badArgument, tooLarge } from "../syntax/errors.ts";
import type { Names } from "./expressions.ts";
import type { SortKey } from "./rows.ts";

/** Returns the name of a property, which an argument may spell with or without `@`. */
export function nameOf(word: string): string {
  return word.startsWith("@") ? word.slice(1) : word;
}

/** Parses the list of SORTBY. node-redis puts MAX into it. */
export function parseSortKeys(list: readonly string[], names: Names): { keys: SortKey[]; max: number } {
  const keys: SortKey[] = [];
  let max = 0;
  for (const args = new SearchArguments(list); !args.isDone;) {
    if (args.accept("MAX")) max = countOf(args.text("MAX"), "MAX");
    else keys.push(parseSortKey(args, names));
    if (keys.length > limits.aggregationSortKeysMax)
      throw tooLarge(`SORTBY may have ${limits.aggregationSortKeysMax} properties: use fewer`);
  }
  if (keys.length === 0) throw badArgument("SORTBY", "a property");
  return { keys, max };
}

export function parseSortKey(args: SearchArguments, names: Names): SortKey {
  const slot = names.slotOf(nameOf(args.text("SORTBY")));
  return { slot, isDescending: !args.accept("ASC") && args.accept("DESC") };
}

export function parseLimit(args: SearchArguments): { offset: number; count: number } {
  return { offset: countOf(args.text("LIMIT"), "LIMIT"), count: countOf(args.text("LIMIT"), "LIMIT") };
}
