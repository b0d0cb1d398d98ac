import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { hasClaimOption, keysWithIds, parseKeyCount } from "../../protocol/commands/keys.ts";
import { commands } from "../../protocol/commands/table.ts";
import { heldStepsPerKey, stepsPerArgument, stepsPerCommand, stepsPerKey } from "../costs.ts";
import type { Allocation } from "../storage/memory/demand.ts";
import { mediumBytesMax } from "../storage/memory/size-classes.ts";
import type { Execution } from "./execution.ts";

/** Whether a write, by ID, can repeatedly create, copy or search values of any size. */
export const isCostly: readonly boolean[] = commands.map(({ cost }) => cost === "data");

/**
 * Whether a command, by ID, can be slow to replay inside a transaction. A transaction executes its reads again, copies
 * a string before it changes it, and executes blocking commands without blocking.
 */
export const isCostlyInTransaction: readonly boolean[] = commands.map(
  ({ cost, flags }) =>
    cost === "data" || cost === "copy" || (flags.includes("readonly") && !flags.includes("fast")),
);

/**
 * Returns the steps (deterministic units of CPU cost, see costs.ts) for a request's keys, arguments and
 * bytes. Handlers add the cost of executing it to `Execution.work`.
 */
export function requestWork(command: Command, args: Arguments): number {
  return (
    stepsPerCommand +
    stepsPerKey * keysOf(command, args) +
    stepsPerArgument * args.count +
    (args.to - args.from)
  );
}

/**
 * Returns what a write that took `steps` counts towards `limits.transactionWriteWorkMax`. Real memory use
 * differs between members, so steps stand in for it: each accounts for at most about two bytes of pages. A
 * large string counts twice, because it may occupy a page of up to four times its size.
 */
export function heldWork(command: Command, args: Arguments, steps: number, allocates: Allocation): number {
  const isLargeString = steps > mediumBytesMax && (allocates === "request" || allocates === "value");
  return Math.max(isLargeString ? 2 * steps : steps, heldStepsPerKey * keysOf(command, args));
}

/** Returns the number of keys that a request names. */
export function keysOf(
  { firstKey, lastKey, keyStep, keyCount, keysAfter }: Command,
  args: Arguments,
): number {
  // Release 0.1.0 finds no keys after CLAIM, and old log entries must count the same steps.
  if (keysAfter !== undefined) return hasClaimOption(args) ? 0 : keysWithIds(args)[1];
  const counted = keyCount === undefined ? 0 : parseKeyCount(args, keyCount);
  if (firstKey === 0) return counted;
  const last = lastKey < 0 ? args.count + lastKey : lastKey;
  return Math.floor((last - firstKey) / keyStep) + 1 + counted;
}

/**
 * Whether a command has used more steps than its transaction or script has left. If so, it will be rolled
 * back, so the command may stop halfway. A standalone command has no such limit.
 */
export function isOutOfWork(x: Execution): boolean {
  return x.work > x.workLeft && !x.maySlice;
}

/** If `isOutOfWork`, replaces the reply from offset `start` with an error and returns true. */
export function abortIfOutOfWork(x: Execution, start: number = x.out.length): boolean {
  if (!isOutOfWork(x)) return false;
  x.out.truncate(start);
  x.out.error(`TOO_LARGE ${takesTooLong(x)}`);
  return true;
}

export function takesTooLong({ command }: Execution): string {
  return `${command.name.toUpperCase()} takes too long for a transaction: send it alone`;
}
