import { countBits, findBit } from "../../../base/bits.ts";
import { bitsPerStep, stepsPerLookup } from "../../costs.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import type { Span } from "../../storage/trees/item.ts";
import { StringReader } from "../../structures/strings/string-reader.ts";
import { treeBytesOf } from "../../types/size.ts";

/** An inclusive range of bit offsets. */
interface BitRange {
  readonly first: number;
  readonly last: number;
}

/** Replies with the result of `scan` over a chunked string. A long scan runs in slices, and sees no later write. */
export function scanChunks<Range extends BitRange>(
  x: Execution,
  handle: number,
  range: Range,
  scan: (string: StringReader, range: Range, budget: Budget) => Steps<number>,
): void {
  const string = new StringReader().open(x.keyspace, handle);
  runJob(x, {
    isolation: "snapshot",
    elements: 0,
    bytes: Math.min((range.last - range.first) / 8, treeBytesOf(x.keyspace, handle)),
    *steps({ out }, budget) {
      out.integer(yield* scan(string, range, budget));
    },
  });
}

export function* countInChunks(string: StringReader, range: BitRange, budget: Budget): Steps<number> {
  const to = (range.last >>> 3) + 1;
  let count = 0;
  for (let at = range.first >>> 3; at < to; at = string.end) {
    if (!string.seek(at, to)) continue;
    count += scanSegment(countBits, string.segment, at, range, 1);
    if (budget.spend(stepsToScan(string.segment))) yield;
  }
  return count;
}

export function* findInChunks(
  string: StringReader,
  range: BitRange & { readonly bit: number; readonly notFound: number },
  budget: Budget,
): Steps<number> {
  const to = (range.last >>> 3) + 1;
  for (let at = range.first >>> 3; at < to; at = string.end) {
    if (string.seek(at, to)) {
      const found = scanSegment(findBit, string.segment, at, range, range.bit);
      if (found >= 0) return at * 8 + found;
      if (budget.spend(stepsToScan(string.segment))) yield;
    } else if (range.bit === 0) return Math.max(range.first, at * 8);
  }
  return range.notFound;
}

/** Calls `over` on the bits of the range that are in a segment, which starts at byte `at` of the string. */
function scanSegment(
  over: typeof findBit,
  { bytes, from, length }: Span,
  at: number,
  { first, last }: BitRange,
  bit: number,
): number {
  const words = new Int32Array(bytes.buffer, bytes.byteOffset, bytes.length >>> 2);
  return over(bytes, from, Math.max(0, first - at * 8), Math.min(last - at * 8, length * 8 - 1), bit, words);
}

function stepsToScan({ length }: Span): number {
  return stepsPerLookup + Math.ceil((length * 8) / bitsPerStep);
}
