import type { Arguments } from "../../protocol/arguments.ts";
import { keysAfter, keysWithIds } from "../../protocol/commands/keys.ts";
import type { Command } from "../../protocol/commands/row.ts";

/**
 * Counts the work of a request by its keys, arguments and bytes, in steps of about a nanosecond. A handler adds to
 * `Execution.work` what it finds out while it runs: bytes of values that it copies, keys that it walks over.
 *
 * Steps follow from requests and values, never from a clock or from where a record lies, so that every member counts the
 * same. The weights were measured in a database larger than the processor's caches. `npm run bench -- --only
 * command-cost` compares them with the time that commands take.
 */
export function requestWork(command: Command, args: Arguments): number {
  return (
    stepsPerCommand +
    stepsPerKey * keysOf(command, args) +
    stepsPerArgument * args.count +
    (args.to - args.from)
  );
}

function keysOf({ firstKey, lastKey, keyStep, keyCount, keysBehind }: Command, args: Arguments): number {
  if (keysBehind !== undefined) return keysWithIds(args)[1];
  const counted = keyCount === undefined ? 0 : keysAfter(args, keyCount);
  if (firstKey === 0) return counted;
  const last = lastKey < 0 ? args.count + lastKey : lastKey;
  return Math.floor((last - firstKey) / keyStep) + 1 + counted;
}

/** Steps for changes of so many elements. The steps of the command and its key include the first one. */
export function stepsOfChanges(elements: number): number {
  return elements > 1 ? (elements - 1) * stepsPerChange : 0;
}

/** Takes the steps that a long operation is about to do. It may throw to stop the operation. */
export type Spend = (steps: number) => void;

/** For work that nobody counts. */
export const uncounted: Spend = () => {};

export const stepsPerCommand = 600;
const stepsPerKey = 500;
export const stepsPerArgument = 100;

/** Steps for one byte of a script that is compiled. */
export const stepsPerCompiledByte = 100;
/** Steps for one cell of the table that LCS fills. */
export const stepsPerCell = 4;
/** Bits that BITCOUNT and BITPOS pass in one step, and that BITOP takes from each value. */
export const bitsPerStep = 32;
/** Steps for all registers of one HyperLogLog that PFCOUNT or PFMERGE reads. */
export const stepsPerSketch = 16_000;
/** Steps for one key that SCAN, KEYS or RANDOMKEY passes. */
export const stepsPerWalkedKey = 500;
/** Steps for one step of Glob, which compares a pattern with a key. */
export const stepsPerPatternStep = 2;
/** Steps for one element of a collection that a command reads or passes. */
export const stepsPerElement = 50;
/** Steps for one byte of an element whose hash is computed. A byte that is copied takes one step. */
export const stepsPerHashedByte = 2;
/** Steps for one element that is looked for in a large collection. */
export const stepsPerLookup = 400;
/** Steps for one element that a command adds, removes or moves in a large hash or sorted set. */
export const stepsPerChange = 1_000;
/** Steps for one element that is drawn at random, with the way to it. */
export const stepsPerDraw = 400;
/** Steps for one field of a hash whose deadline a command sets or removes. */
export const stepsPerDeadline = 2_500;
