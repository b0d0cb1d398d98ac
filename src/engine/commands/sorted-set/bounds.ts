import type { Int64 } from "../../../base/int64.ts";
import { readDouble as parseBound } from "../../../base/math/parse-double.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readInteger } from "../shared/arguments.ts";

/** Elements of a sorted set: those with `from` to `to` − 1 elements before them. */
export interface Part {
  readonly from: number;
  readonly to: number;
}

/** Finds what two bounds of a request mean in a sorted set that is open. */
export type Bounds = (zset: SortedSet) => Part;

/**
 * Reads two ranks. Negative ones count from the end. If one is no number, answers the error and returns undefined. With
 * `isReversed` the first element is the one with the highest score.
 */
export function readRanks(x: Execution, first: number, isReversed: boolean): Bounds | undefined {
  const start = readInteger(x, first);
  if (start === undefined) return undefined;
  const stop = readInteger(x, first + 1);
  if (stop === undefined) return undefined;
  return ({ count }) => {
    const from = Math.max(0, placeOf(start, count));
    const to = Math.min(placeOf(stop, count) + 1, count);
    return isReversed ? partOf(count - to, count - from) : partOf(from, to);
  };
}

function placeOf(rank: Int64, count: number): number {
  return Number(rank) + (rank < 0 ? count : 0);
}

function partOf(from: number, to: number): Part {
  return from < to ? { from, to } : { from: 0, to: 0 };
}

/** Reads the least and the highest score. "(" in front of one excludes it. If one is none, answers the error and returns undefined. */
export function readScores(x: Execution, least: number, highest: number): Bounds | undefined {
  const [min, max] = [readScore(x, least), readScore(x, highest)];
  if (min === undefined || max === undefined) {
    x.out.error("ERR min or max is not a float");
    return undefined;
  }
  return (zset) =>
    partOf(zset.rankOfScore(min.score, min.isExcluded), zset.rankOfScore(max.score, !max.isExcluded));
}

interface ScoreBound {
  readonly score: number;
  readonly isExcluded: boolean;
}

/** Reads a bound by the rule of strtod in C, which passes spaces, ends at a zero byte and takes nothing for 0. */
function readScore({ args }: Execution, index: number): ScoreBound | undefined {
  const text = args.quoted(index);
  const isExcluded = text.startsWith("(");
  const number = (isExcluded ? text.slice(1) : text).replace(/^[ \t\n\v\f\r]+(?=.)/s, "");
  const score = number === "" ? 0 : parseBound(number);
  return score === undefined ? undefined : { score, isExcluded };
}

/** Reads the first and the last member: "[a", "(a", "-" or "+". If one is none, answers the error and returns undefined. */
export function readMembers(x: Execution, first: number, last: number): Bounds | undefined {
  if (!isMemberBound(x, first) || !isMemberBound(x, last)) {
    x.out.error("ERR min or max not valid string range item");
    return undefined;
  }
  return (zset) => partOf(rankOfBound(x, zset, first, false), rankOfBound(x, zset, last, true));
}

function isMemberBound({ args }: Execution, index: number): boolean {
  return /^[([]|^[+-](?:\0|$)/.test(args.text(index).slice(0, 2));
}

/** The number of elements before the part that begins with a bound, or with `isEnd` of those up to a bound. */
function rankOfBound({ args }: Execution, zset: SortedSet, index: number, isEnd: boolean): number {
  const start = args.start[index]!;
  const sign = String.fromCharCode(args.bytes[start]!);
  if (sign === "-") return 0;
  if (sign === "+") return zset.count;
  bound.set(args.bytes, start + 1, args.end[index]!);
  return zset.rankOfMember(bound, (sign === "(") !== isEnd, !isEnd);
}

const bound: Span = new Span();
