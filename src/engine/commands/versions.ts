import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { forEachNested } from "../executor/nested-commands.ts";
import { commandsById } from "./index.ts";

/**
 * Returns the highest engine version that `command` or a command nested in it needs, such as those of a
 * transaction. `what` names that command for an error.
 */
export function newestWithin(command: Command, args: Arguments): { since: number; what: string } {
  let newest = { since: sinceOf(command), what: command.fullName };
  forEachNested(command, args, (each, eachArgs) => {
    if (sinceOf(each) > newest.since) newest = { since: sinceOf(each), what: each.fullName };
    for (const { since, areIn } of [commandsById[each.id]?.newArguments ?? []].flat())
      if (since > newest.since && areIn(eachArgs))
        newest = { since, what: `${each.fullName} with these arguments` };
  });
  return newest;
}

/** The engine version that all members need before the command may enter the log. */
export function sinceOf({ id, queuedSince = 1 }: Command): number {
  return commandsById[id]?.since ?? queuedSince;
}
