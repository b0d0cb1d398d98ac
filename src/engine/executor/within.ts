import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { forEachQueued } from "./transaction.ts";

/**
 * Visits the commands that a logged command executes: those queued in a transaction, the inner command of a
 * wrapper such as SESSION ID, or else the command itself.
 */
export function forEachWithin(
  command: Command,
  args: Arguments,
  visit: (command: Command, args: Arguments) => void,
): void {
  if (command.route === "transaction") {
    forEachQueued(args, (queued, queuedArgs) => {
      visit(queued, queuedArgs);
      return true;
    });
  } else if (command.wrappedCommandAt !== undefined) {
    const inner = new Arguments();
    inner.takeRest(args, command.wrappedCommandAt);
    forEachWithin(commandOf(inner), inner, visit);
  } else visit(command, args);
}
