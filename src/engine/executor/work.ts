import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keysWithIds, parseKeyCount } from "../../protocol/commands/keys.ts";
import { stepsPerArgument, stepsPerCommand, stepsPerKey } from "../costs.ts";
import type { Execution } from "./execution.ts";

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

function keysOf({ firstKey, lastKey, keyStep, keyCount, keysAfter }: Command, args: Arguments): number {
  if (keysAfter !== undefined) return keysWithIds(args)[1];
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
