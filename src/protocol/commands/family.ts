import type { CommandDefinition, CommandGroup } from "./definition.ts";

/**
 * A command definition as written in a family's file, where the fields that `family` derives are optional.
 */
export interface FamilyDefinition extends Omit<CommandDefinition, "group" | "route" | "subcommands"> {
  /** Defaults to the group of the family. */
  readonly group?: CommandGroup;
  /** Defaults to "write" with the flag `write`, to "read" with the flag `readonly`, and to "local" otherwise. */
  readonly route?: CommandDefinition["route"];
  readonly subcommands?: readonly FamilyDefinition[];
}

/** Completes the definitions of one command family, and of their subcommands, with group and route. */
export function family(group: CommandGroup, definitions: readonly FamilyDefinition[]): CommandDefinition[] {
  return definitions.map(({ subcommands, ...row }) => ({
    group,
    route: defaultRoute(row.flags),
    ...row,
    ...(subcommands && { subcommands: family(row.group ?? group, subcommands) }),
  }));
}

function defaultRoute(flags: CommandDefinition["flags"]): CommandDefinition["route"] {
  if (flags.includes("write")) return "write";
  return flags.includes("readonly") ? "read" : "local";
}
