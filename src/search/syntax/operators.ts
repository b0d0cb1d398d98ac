import { limits } from "../../base/limits.ts";
import type { Query } from "../query.ts";
import { checkedWeight } from "./arguments.ts";
import { tooLarge } from "./errors.ts";

export const none: Query = { kind: "none" };

/** A condition that has only stop words. Operators leave it out, and as a whole query it matches nothing. */
export const vanished: Query = { kind: "none" };

/** Returns `left` and `right` joined by an operator. A chain becomes one list, for which `left` is modified. */
export function joined(kind: "and" | "or", left: Query, right: Query): Query {
  if (left === vanished) return right;
  if (right === vanished) return left;
  const operands = left.kind === kind ? (left.operands as Query[]) : [left];
  if (right.kind === kind) for (const operand of right.operands) operands.push(operand);
  else operands.push(right);
  return left.kind === kind ? left : { kind, operands };
}

export function checkDepth(depth: number): void {
  if (depth > limits.searchDepthMax)
    throw tooLarge(`a query may have ${limits.searchDepthMax} levels of nesting: simplify it`);
}

/** Checks the nested weights of a parsed query, and its depth, which may exceed the depth that the parser has reached. */
export function checkNesting(query: Query, depth: number, outerWeight: number): void {
  checkDepth(depth);
  const weight =
    query.kind === "weight" ? checkedWeight(outerWeight * Math.max(1, query.weight)) : outerWeight;
  if ("operand" in query) checkNesting(query.operand, depth + 1, weight);
  else if ("operands" in query)
    for (const operand of query.operands) checkNesting(operand, depth + 1, weight);
}
