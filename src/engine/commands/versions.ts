import type { Arguments } from "../../protocol/arguments.ts";
import type { Requirement } from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { forEachNested } from "../executor/nested-commands.ts";
import { requirementOf } from "../executor/requirement.ts";
import { commandsById } from "./index.ts";

/**
 * Returns the highest engine version that `command` or a command nested in it needs, such as those of a
 * transaction. `what` names that command for an error.
 */
export function newestWithin(command: Command, args: Arguments): Requirement {
  let newest: Requirement = { since: sinceOf(command), what: command.inner.fullName };
  forEachNested(command, args, (each, eachArgs) => {
    const requirement = requirementOf(each, eachArgs, commandsById[each.id]);
    if (requirement.since > newest.since) newest = requirement;
    // A prefix such as KVORUM FOR may be older than the command that follows it.
    if (sinceOf(each.inner) > newest.since)
      newest = { since: sinceOf(each.inner), what: each.inner.fullName };
  });
  return newest;
}

/** The engine version that all members need before the command may enter the log. */
export function sinceOf({ id, queuedSince = 1 }: Command): number {
  return commandsById[id]?.since ?? queuedSince;
}
