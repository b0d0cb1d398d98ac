import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { forEachQueued } from "./transaction.ts";

/**
 * Visits the commands that a logged command executes: those queued in a transaction, the one that SESSION ID
 * numbers, or else the command itself.
 */
export function forEachNested(
  command: Command,
  args: Arguments,
  visit: (command: Command, args: Arguments) => void,
): void {
  if (command.route === "transaction") {
    forEachQueued(args, (queued, queuedArgs) => {
      visit(queued, queuedArgs);
      return true;
    });
  } else if (command.numbered !== undefined) forEachNested(command.numbered, numberedArguments(args), visit);
  else visit(command, args);
}
