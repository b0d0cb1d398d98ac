import { readText } from "../../../protocol/text-bytes.ts";
import type { Span } from "../../storage/trees/item.ts";

/** The lower and upper bound of a range, each as in ZRANGEBYLEX: "[a", "(a", "-" or "+". */
type Bounds = readonly [min: string, max: string];

/** The elements that a command such as LREM or ZREMRANGEBYSCORE removes. All strings are latin1. */
export type Removal =
  | { readonly elements: readonly string[] }
  | { readonly members: Bounds }
  | { readonly scores: Bounds };

/** Whether an element was removed. Only a member of a sorted set has a score. */
export type IsRemoved = (element: Pick<Span, "bytes" | "from" | "to">, score?: number) => boolean;

export function removedBy(removals: readonly Removal[]): IsRemoved {
  if (removals.length === 0) return () => false;
  const elements = new Set(removals.flatMap((removal) => ("elements" in removal ? removal.elements : [])));
  const members = removals.flatMap((removal) =>
    "members" in removal ? within(removal.members, String) : [],
  );
  const scores = removals.flatMap((removal) => ("scores" in removal ? within(removal.scores, Number) : []));
  return ({ bytes, from, to }, score) => {
    const text = readText(bytes, from, to);
    if (elements.has(text)) return true;
    return score !== undefined && (members.some((has) => has(text)) || scores.some((has) => has(score)));
  };
}

function within<Value>([min, max]: Bounds, parse: (text: string) => Value): (value: Value) => boolean {
  const [low, high] = [parse(min.slice(1)), parse(max.slice(1))];
  return (value) =>
    (min[0] === "-" || (min[0] === "[" && value >= low) || (min[0] === "(" && value > low)) &&
    (max[0] === "+" || (max[0] === "[" && value <= high) || (max[0] === "(" && value < high));
}
