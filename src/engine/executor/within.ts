import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { commandsById } from "../commands/index.ts";
import { forEachQueued } from "./transaction.ts";

/**
 * Visits the commands that an item of the log carries out: those of a transaction, the one that SESSION ID numbers, or the
 * item itself.
 */
export function forEachWithin(
  command: Command,
  args: Arguments,
  visit: (command: Command, args: Arguments) => void,
): void {
  if (command.route === "transaction") {
    forEachQueued(args, (queued, its) => {
      visit(queued, its);
      return true;
    });
  } else if (command.carriesAt !== undefined) {
    const inner = new Arguments();
    inner.takeRest(args, command.carriesAt);
    forEachWithin(commandOf(inner), inner, visit);
  } else visit(command, args);
}

/** The command within an item that needs the highest engine version of all members: EngineCommand.since. */
export function newestWithin(command: Command, args: Arguments): Command {
  let newest = command;
  forEachWithin(command, args, (each) => {
    if (sinceOf(each) > sinceOf(newest)) newest = each;
  });
  return newest;
}

/** The engine version that all members need before the command may stand in the log. */
export function sinceOf({ id, queuedSince = 1 }: Command): number {
  return commandsById[id]?.since ?? queuedSince;
}
