import type { Int64 } from "../../../base/int64.ts";
import { parseShortDecimal, readDouble } from "../../../base/math/parse-double.ts";
import type { Execution } from "../../executor/execution.ts";
import { Span } from "../../storage/trees/item.ts";
import type { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject } from "../shared/errors.ts";

/** The elements of a sorted set with the ranks [from, to). */
export interface Part {
  readonly from: number;
  readonly to: number;
}

/** Resolves the two bounds of a request to ranks in an open sorted set. */
export type Bounds = (zset: SortedSet) => Part;

/**
 * Parses the start and stop ranks at argument `first`. Negative ranks count from the end, and with
 * `isReversed`, rank 0 has the highest score. Replies with an error and returns undefined on invalid input.
 */
export function readRanks(x: Execution, first: number, isReversed: boolean): Bounds | undefined {
  const start = readInteger(x, first);
  if (start === undefined) return undefined;
  const stop = readInteger(x, first + 1);
  if (stop === undefined) return undefined;
  return ({ count }) => {
    const from = Math.max(0, absoluteRank(start, count));
    const to = Math.min(absoluteRank(stop, count) + 1, count);
    return isReversed ? partOf(count - to, count - from) : partOf(from, to);
  };
}

function absoluteRank(rank: Int64, count: number): number {
  return Number(rank) + (rank < 0 ? count : 0);
}

function partOf(from: number, to: number): Part {
  return from < to ? { from, to } : { from: 0, to: 0 };
}

/**
 * Reads the minimum and maximum score. A leading "(" makes a bound exclusive. Replies with an error and
 * returns undefined if one is invalid.
 */
export function readScores(x: Execution, minIndex: number, maxIndex: number): Bounds | undefined {
  const [min, max] = [readScore(x, minIndex), readScore(x, maxIndex)];
  if (min === undefined || max === undefined) return reject(x, "ERR min or max is not a float");
  return (zset) => {
    x.extraWork += 2 * zset.elements.searchSteps;
    return partOf(zset.rankOfScore(min.score, min.isExcluded), zset.rankOfScore(max.score, !max.isExcluded));
  };
}

interface ScoreBound {
  readonly score: number;
  readonly isExcluded: boolean;
}

/**
 * Parses a bound like strtod in C, which skips leading spaces, stops at a zero byte, and reads an empty
 * string as 0.
 */
function readScore({ args }: Execution, index: number): ScoreBound | undefined {
  const [start, end] = [args.start[index]!, args.end[index]!];
  const isExcluded = start < end && args.bytes[start] === OPENING_PARENTHESIS;
  const skipped = isExcluded ? 1 : 0;
  const score =
    parseShortDecimal(args.bytes, start + skipped, end) ?? parseBound(args.quoted(index).slice(skipped));
  return score === undefined ? undefined : { score, isExcluded };
}

function parseBound(text: string): number | undefined {
  return text === "" ? 0 : readDouble(text.replace(/^[ \t\n\v\f\r]+(?=.)/s, ""));
}

/**
 * Reads the bounds of a lexicographical range: "[a", "(a", "-" or "+". Replies with an error and returns
 * undefined on invalid input.
 */
export function readMembers(x: Execution, first: number, last: number): Bounds | undefined {
  if (!isMemberBound(x, first) || !isMemberBound(x, last))
    return reject(x, "ERR min or max not valid string range item");
  return (zset) => partOf(rankOfBound(x, zset, first, false), rankOfBound(x, zset, last, true));
}

function isMemberBound({ args }: Execution, index: number): boolean {
  return /^[([]|^[+-](?:\0|$)/.test(args.text(index).slice(0, 2));
}

/**
 * Returns the rank of the first member within the lower bound in argument `index`. With `isEnd` it is an
 * upper bound, and the result is the rank after the last member.
 */
function rankOfBound(x: Execution, zset: SortedSet, index: number, isEnd: boolean): number {
  const { args } = x;
  const start = args.start[index]!;
  const sign = String.fromCharCode(args.bytes[start]!);
  if (sign === "-") return 0;
  if (sign === "+") return zset.count;
  x.extraWork += zset.elements.searchSteps;
  bound.set(args.bytes, start + 1, args.end[index]!);
  return zset.rankOfMember(bound, (sign === "(") !== isEnd, !isEnd);
}

const OPENING_PARENTHESIS = 40;
const bound: Span = new Span();
