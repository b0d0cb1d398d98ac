import { prefixEnd } from "../../../base/prefix-end.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { KeyRange } from "./key-range.ts";

/**
 * Parses a key range from argument `index` on: PREFIX prefix, or FROM key [TO key]. `next` is the index of
 * the following argument. Returns undefined for anything else.
 */
export function parseKeyRange(
  args: Arguments,
  index: number,
): { readonly range: KeyRange; readonly next: number } | undefined {
  if (args.count < index + 2) return undefined;
  const from = args.copyOf(index + 1);
  if (args.is(index, "prefix")) return { range: { from, to: prefixEnd(from) }, next: index + 2 };
  if (!args.is(index, "from")) return undefined;
  if (args.count > index + 3 && args.is(index + 2, "to"))
    return { range: { from, to: args.copyOf(index + 3) }, next: index + 4 };
  return { range: { from, to: undefined }, next: index + 2 };
}
