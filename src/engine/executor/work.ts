import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { keysWithIds, parseKeyCount } from "../../protocol/commands/keys.ts";
import { stepsPerArgument, stepsPerCommand, stepsPerKey } from "../costs.ts";
import type { Execution } from "./execution.ts";

/** The steps (costs.ts) of a request, by its keys, arguments and bytes. The handler adds the rest to `Execution.work`. */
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
 * Whether a command has counted more steps than its transaction or script has left. That will be aborted and undone, so the
 * command may stop halfway. A command on its own has no such limit.
 */
export function isOutOfWork(x: Execution): boolean {
  return x.work > x.workLeft && !x.maySlice;
}

/** Returns `isOutOfWork`, and if so replaces the reply, which begins at `start`, with an error. */
export function givesUp(x: Execution, start: number = x.out.length): boolean {
  if (!isOutOfWork(x)) return false;
  x.out.truncate(start);
  x.out.error(`TOO_LARGE ${takesTooLong(x)}`);
  return true;
}

export function takesTooLong({ command }: Execution): string {
  return `${command.name.toUpperCase()} takes too long for a transaction: send it alone`;
}
