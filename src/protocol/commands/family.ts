import type { CommandDefinition, CommandGroup } from "./definition.ts";

/**
 * A command definition as written in a family's file, where the fields that `family` derives are optional.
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
  /** Defaults to that of the parent command. */
  readonly since?: string;
}

/** The fields of a command that only groups subcommands, such as CLIENT. */
export const container = { arity: -2, flags: [], complexity: "Depends on the subcommand" } as const;

/** Defines the HELP subcommand of the command `parent`. `overrides` are the fields in which it differs from the usual one. */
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

/** Completes the definitions of one command family, and of their subcommands, with the defaults of `FamilyDefinition`. */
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
