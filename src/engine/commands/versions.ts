import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { forEachWithin } from "../executor/within.ts";
import { commandsById } from "./index.ts";

/**
 * Returns the command that needs the highest engine version (the cluster-wide feature level, see
 * ../version.ts), among `command` and those nested in it, such as the commands of a transaction.
 */
export function newestWithin(command: Command, args: Arguments): Command {
  let newest = command;
  forEachWithin(command, args, (each) => {
    if (sinceOf(each) > sinceOf(newest)) newest = each;
  });
  return newest;
}

/** The engine version that all members need before the command may enter the log. */
export function sinceOf({ id, queuedSince = 1 }: Command): number {
  return commandsById[id]?.since ?? queuedSince;
}
