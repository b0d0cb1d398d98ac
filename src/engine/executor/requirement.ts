import type { Arguments } from "../../protocol/arguments.ts";
import type { Requirement } from "../../protocol/command-observer.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { EngineCommand } from "./engine-command.ts";

/** The part of a command's registration that depends on the engine version. */
export type Versions = Pick<EngineCommand, "since" | "newArguments">;

/** Returns the engine version that one command needs with these arguments, whose number must be valid. */
export function requirementOf(
  command: Command,
  args: Arguments,
  versions: Versions | undefined,
): Requirement {
  const { queuedSince = 1 } = command;
  // The client has not sent an internal prefix such as KVORUM FOR.
  const { fullName } = command.inner;
  let newest = { since: versions?.since ?? queuedSince, what: fullName };
  for (const { since, areIn, what = `${fullName} with these arguments` } of [
    versions?.newArguments ?? [],
  ].flat())
    if (since > newest.since && areIn(args)) newest = { since, what };
  return newest;
}
