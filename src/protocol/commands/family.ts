import type { CommandDefinition, CommandGroup } from "./definition.ts";

/**
 * A command definition as written in families/. Fields for which `family()` supplies defaults are optional.
 */
export interface FamilyDefinition
  extends Omit<CommandDefinition, "group" | "route" | "syntax" | "subcommands"> {
  /** Defaults to the group of the family. */
  readonly group?: CommandGroup;
  /** Defaults to "write" with the flag `write`, to "read" with the flag `readonly`, and to "local" otherwise. */
  readonly route?: CommandDefinition["route"];
  /** Absent if the command takes no arguments. */
  readonly syntax?: string;
  readonly subcommands?: readonly SubcommandDefinition[];
}

interface SubcommandDefinition extends Omit<FamilyDefinition, "since" | "subcommands"> {
  /** The release that introduced the subcommand. Defaults to that of the parent command. */
  readonly since?: string;
}

/** Common fields for a command that only groups subcommands, such as CLIENT. */
export const container = { arity: -2, flags: [], complexity: "Depends on the subcommand" } as const;

/** Creates the standard HELP subcommand definition for `parent`, with optional `overrides`. */
export function help(parent: string, overrides?: Partial<SubcommandDefinition>): SubcommandDefinition {
  return {
    name: "help",
    arity: 2,
    flags: ["loading", "stale"],
    summary: `Lists the subcommands of ${parent}`,
    complexity: "O(1)",
    ...overrides,
  };
}

/** Applies the defaults described in `FamilyDefinition` to a family's commands and their subcommands. */
export function family(group: CommandGroup, definitions: readonly FamilyDefinition[]): CommandDefinition[] {
  return definitions.map(({ subcommands, ...definition }) => {
    const children = subcommands?.map((subcommand) => ({ since: definition.since, ...subcommand }));
    return {
      group,
      route: defaultRoute(definition.flags),
      syntax: "",
      ...definition,
      ...(children && { subcommands: family(definition.group ?? group, children) }),
    };
  });
}

function defaultRoute(flags: CommandDefinition["flags"]): CommandDefinition["route"] {
  if (flags.includes("write")) return "write";
  return flags.includes("readonly") ? "read" : "local";
}
