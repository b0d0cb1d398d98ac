import type { Int64 } from "../../../base/int64.ts";
import { noteAllocation } from "../../../base/memory/allocations.ts";
import { stepsPerCell } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { typeOf } from "../../storage/trees/head.ts";
import { StringReader } from "../../structures/strings/string-reader.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, rejectSyntax } from "../shared/errors.ts";
import { readKey } from "../shared/lookup.ts";

export const lcsCommands: EngineCommands = {
  lcs: { run: lcs, since: 1, allocates: "none", event: "none" },
};

interface LcsOptions {
  length: boolean;
  ranges: boolean;
  withLengths: boolean;
  lengthMin: Int64;
}

/** Replies with the longest common subsequence of two values. */
function lcs(x: Execution): void {
  const first = stringAt(x, 1);
  const second = stringAt(x, 2);
  if (first === undefined || second === undefined) {
    x.out.error("ERR The specified keys must contain string values");
    return;
  }
  const wanted = parse(x);
  if (wanted === undefined) return;
  const { lcsCellsMax } = x.state.limits;
  if ((first.length + 1) * (second.length + 1) > lcsCellsMax) {
    x.out.error(
      x.state.rules.generalLimits
        ? "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len"
        : `TOO_LARGE LCS compares values whose lengths multiply to ${lcsCellsMax} at most`,
    );
    return;
  }
  const [a, b] = [first.bytes(), second.bytes()];
  x.work += (a.length + 1) * (b.length + 1) * stepsPerCell;
  const lengths = fillTable(a, b);
  const length = lengths[lengths.length - 1]!;
  if (wanted.ranges) {
    const { ranges } = walkBack(a, b, lengths, length);
    replyRanges(x, ranges, length, wanted);
  } else if (wanted.length) {
    x.out.integer(length);
  } else {
    const { common } = walkBack(a, b, lengths, length);
    x.out.bulk(common, 0, common.length);
  }
}

function parse(x: Execution): LcsOptions | undefined {
  const { args } = x;
  const found: LcsOptions = { length: false, ranges: false, withLengths: false, lengthMin: 0 };
  for (let i = 3; i < args.count; i++) {
    if (args.is(i, "idx")) found.ranges = true;
    else if (args.is(i, "len")) found.length = true;
    else if (args.is(i, "withmatchlen")) found.withLengths = true;
    else if (args.is(i, "minmatchlen") && i + 1 < args.count) {
      const least = readInteger(x, ++i);
      if (least === undefined) return undefined;
      found.lengthMin = least;
    } else return rejectSyntax(x);
  }
  if (!found.ranges || !found.length) return found;
  return reject(x, "ERR If you want both the length and indexes, please just use IDX.");
}

/** The value of a key: empty if the key is absent, undefined if it holds no string. */
function stringAt(x: Execution, index: number): StringReader | undefined {
  const handle = readKey(x, index);
  if (handle !== 0 && typeOf(x.keyspace.arena, handle) !== 0) return undefined;
  return new StringReader().open(x.keyspace, handle);
}

/**
 * Fills the dynamic programming table. `lengths[i × (b.length + 1) + j]` is the length of the longest common
 * subsequence of the first i bytes of `a` and the first j bytes of `b`. 16 bits suffice, since a length
 * cannot exceed that of the shorter input, whose square is below `limits.lcsCellsMax`.
 */
function fillTable(a: Buffer, b: Buffer): Uint16Array {
  const width = b.length + 1;
  noteAllocation(2 * (a.length + 1) * width);
  const lengths = new Uint16Array((a.length + 1) * width);
  for (let i = 1, row = width; i <= a.length; i++, row += width) {
    const byte = a[i - 1]!;
    let left = 0;
    let diagonal = 0;
    for (let j = 1, at = row + 1; j < width; j++, at++) {
      const above = lengths[at - width]!;
      // `match` is 1 if the bytes are equal. Compute without branches, which the CPU could not predict. The
      // result is right since neighbouring cells differ by 1 at most.
      const match = ((byte ^ b[j - 1]!) - 1) >>> 31;
      left = diagonal + ((above - diagonal) | (left - diagonal) | match);
      diagonal = above;
      lengths[at] = left;
    }
  }
  return lengths;
}

/** A match: bytes `start` to `end` (inclusive) of the first value, found at offset `other` in the second. */
interface Range {
  start: number;
  end: number;
  other: number;
}

interface Walk {
  readonly common: Buffer;
  /** The matching ranges, from last to first. */
  readonly ranges: readonly Range[];
}

/**
 * Backtracks through the table from its last cell. On a tie it moves back in b, as Redis does, since the
 * reply depends on that.
 */
function walkBack(a: Buffer, b: Buffer, lengths: Uint16Array, length: number): Walk {
  const common = Buffer.alloc(length);
  const ranges: Range[] = [];
  const width = b.length + 1;
  let range: Range | undefined;
  for (let i = a.length, j = b.length, rest = length; i > 0 && j > 0;) {
    if (a[i - 1] !== b[j - 1]) {
      range = undefined;
      if (lengths[(i - 1) * width + j]! > lengths[i * width + j - 1]!) i--;
      else j--;
      continue;
    }
    i--;
    j--;
    common[--rest] = a[i]!;
    if (range === undefined) {
      range = { start: i, end: i, other: j };
      ranges.push(range);
    } else {
      range.start = i;
      range.other = j;
    }
  }
  return { common, ranges };
}

function replyRanges(x: Execution, all: readonly Range[], length: number, wanted: LcsOptions): void {
  const { out } = x;
  const ranges = all.filter(({ start, end }) => end - start + 1 >= wanted.lengthMin);
  out.map(2);
  out.bulkText("matches");
  out.array(ranges.length);
  for (const { start, end, other } of ranges) {
    out.array(wanted.withLengths ? 3 : 2);
    replyPair(x, start, end);
    replyPair(x, other, other + end - start);
    if (wanted.withLengths) out.integer(end - start + 1);
  }
  out.bulkText("len");
  out.integer(length);
}

function replyPair(x: Execution, start: number, end: number): void {
  x.out.array(2);
  x.out.integer(start);
  x.out.integer(end);
}
