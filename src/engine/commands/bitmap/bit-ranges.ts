import { countBits, findBit } from "../../../base/bits.ts";
import type { Int64 } from "../../../base/int64.ts";
import { bitsPerStep } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueStart, wordsOf } from "../../storage/memory/record.ts";
import { isChunked, stringLength } from "../../storage/trees/head.ts";
import { readInteger } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { readStringInParts } from "../shared/lookup.ts";
import { countInChunks, findInChunks, scanChunks } from "./chunk-scans.ts";

/** BITCOUNT and BITPOS, which scan all bits of a value or a range of them. */
export const bitRangeCommands: EngineCommands = {
  bitcount: {
    run: bitcount,
    since: 4,
    newArguments: { since: 9, areIn: (args) => args.count === 3 },
    allocates: "none",
    event: "none",
  },
  bitpos: { run: bitpos, since: 4, allocates: "none", event: "none" },
};

/** BITCOUNT key [start [end [BYTE | BIT]]]. */
function bitcount(x: Execution): void {
  const { count } = x.args;
  if (x.state.rules.redis8Replies && !checkBitcount(x)) return;
  const handle = readStringInParts(x, 1);
  if (handle === undefined) return;
  if (handle === 0) {
    x.out.integer(0);
    return;
  }
  if (count > 5 || (count === 3 && !x.state.rules.valkey9Arguments)) {
    x.out.error(syntaxError);
    return;
  }
  const start = count === 2 ? 0 : readInteger(x, 2);
  if (start === undefined) return;
  const end = count < 4 ? -1 : readInteger(x, 3);
  if (end === undefined) return;
  if (start < 0 && end < 0 && start > end) {
    x.out.integer(0);
    return;
  }
  const unit = readUnit(x, 4);
  if (unit === 0) return;
  const size = stringLength(x.keyspace.arena, handle);
  const first = firstBit(start, size, unit);
  const last = lastBit(end, size, unit);
  if (first > last) x.out.integer(0);
  else if (isChunked(x.keyspace.arena, handle)) scanChunks(x, handle, { first, last }, countInChunks);
  else x.out.integer(scanBits(x, countBits, handle, first, last, 1));
}

function bitpos(x: Execution): void {
  const { count } = x.args;
  const bit = readInteger(x, 2);
  if (bit === undefined) return;
  if (bit !== 0 && bit !== 1) {
    x.out.error("ERR The bit argument must be 1 or 0.");
    return;
  }
  if (x.state.rules.redis8Replies && !checkBitpos(x)) return;
  const handle = readStringInParts(x, 1);
  if (handle === undefined) return;
  if (handle === 0) {
    // A missing key is treated as an infinite string of zero bits.
    x.out.integer(bit === 1 ? -1 : 0);
    return;
  }
  if (count > 6) {
    x.out.error(syntaxError);
    return;
  }
  const start = count === 3 ? 0 : readInteger(x, 3);
  if (start === undefined) return;
  const unit = readUnit(x, 5);
  if (unit === 0) return;
  const end = count < 5 ? -1 : readInteger(x, 4);
  if (end === undefined) return;
  const size = stringLength(x.keyspace.arena, handle);
  const first = firstBit(start, size, unit);
  const last = lastBit(end, size, unit);
  // When searching for 0 without an end argument, the value counts as padded with zeros, so the result is the
  // first bit after it.
  const notFound = bit === 0 && count < 5 ? size * 8 : -1;
  if (first > last) x.out.integer(-1);
  else if (isChunked(x.keyspace.arena, handle))
    scanChunks(x, handle, { first, last, bit: Number(bit), notFound }, findInChunks);
  else {
    const found = scanBits(x, findBit, handle, first, last, Number(bit));
    x.out.integer(found < 0 ? notFound : found);
  }
}

/** Validates the range before the key is looked up, as Redis 8 does. Returns false after replying with an error. */
function checkBitcount(x: Execution): boolean {
  const { count } = x.args;
  if (count <= 3) return count === 2 || readInteger(x, 2) !== undefined;
  if (count === 4 || count === 5)
    return readInteger(x, 2) !== undefined && readInteger(x, 3) !== undefined && readUnit(x, 4) !== 0;
  x.out.error(syntaxError);
  return false;
}

/** Like `checkBitcount`, for BITPOS. */
function checkBitpos(x: Execution): boolean {
  const { count } = x.args;
  const isValid = (index: number): boolean => index >= count || readInteger(x, index) !== undefined;
  if (count <= 6) return isValid(3) && readUnit(x, 5) !== 0 && isValid(4);
  x.out.error(syntaxError);
  return false;
}

/**
 * Parses the unit of a range and returns its size in bits: 8 for BYTE (the default), 1 for BIT. Replies with
 * an error and returns 0 on invalid input.
 */
function readUnit(x: Execution, index: number): number {
  const { args } = x;
  if (index >= args.count || args.is(index, "byte")) return 8;
  if (args.is(index, "bit")) return 1;
  x.out.error(syntaxError);
  return 0;
}

/**
 * Converts a range's `start`, in units of `unit` bits, to a bit offset in a value of `size` bytes. A negative
 * start counts from the end.
 */
function firstBit(start: Int64, size: number, unit: number): number {
  return Math.max(0, Number(start) * unit + (start < 0 ? size * 8 : 0));
}

/**
 * Converts a range's inclusive `end`, in units of `unit` bits, to the offset of its last bit in a value of
 * `size` bytes. A negative end counts from the end.
 */
function lastBit(end: Int64, size: number, unit: number): number {
  const last = Math.max(0, Number(end) * unit + (end < 0 ? size * 8 : 0)) + unit - 1;
  return Math.min(last, size * 8 - 1);
}

/**
 * Calls `over` (`countBits` or `findBit`) on bits `first` to `last` of a record's value, and adds the CPU
 * cost to the command.
 */
function scanBits(
  x: Execution,
  over: typeof countBits | typeof findBit,
  handle: number,
  first: number,
  last: number,
  bit: number,
): number {
  const { arena } = x.keyspace;
  const result = over(
    bytesOf(arena, handle),
    valueStart(arena, handle),
    first,
    last,
    bit,
    wordsOf(arena, handle),
  );
  const endsEarly = over === findBit && result >= 0 && x.state.rules.accurateScriptCosts;
  const steps = Math.ceil(((endsEarly ? result : last) - first) / bitsPerStep);
  x.work += steps;
  if (over === countBits) x.extraWork += steps;
  return result;
}
