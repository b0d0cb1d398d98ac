import type { Arguments } from "../../protocol/arguments.ts";
import { keysAfter, keysWithIds } from "../../protocol/commands/keys.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { stepsPerArgument, stepsPerCommand, stepsPerKey } from "../costs.ts";

/** The steps (costs.ts) of a request, by its keys, arguments and bytes. The handler adds the rest to `Execution.work`. */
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
