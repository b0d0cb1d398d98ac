import type { WriteCost } from "./cost.ts";
import type { CommandDefinition, CommandFlag, CommandGroup } from "./definition.ts";

/**
 * A command definition as written in families/. Fields for which `family()` supplies defaults are optional.
 */
export type FamilyDefinition = FamilyFields & (WriteCost | NoWrite);

/** The flags that do not make a command a write. */
export type ReadFlag = Exclude<CommandFlag, "write">;

/** A command that is not logged as a write, and so has no cost class. */
type NoWrite =
  | { readonly flags: readonly ReadFlag[]; readonly route?: "read" | "transaction" }
  | { readonly route: "local" };

interface FamilyFields
  extends Omit<CommandDefinition, "group" | "route" | "syntax" | "subcommands" | keyof WriteCost> {
  /** Defaults to the group of the family. */
  readonly group?: CommandGroup;
  /** Defaults to "write" with the flag `write`, to "read" with the flag `readonly`, and to "local" otherwise. */
  readonly route?: CommandDefinition["route"];
  /** Absent if the command takes no arguments. */
  readonly syntax?: string;
  readonly subcommands?: readonly SubcommandDefinition[];
}

type SubcommandDefinition = SubcommandFields & (WriteCost | NoWrite);

interface SubcommandFields extends Omit<FamilyFields, "since" | "subcommands"> {
  /** The release that introduced the subcommand. Defaults to that of the parent command. */
  readonly since?: string;
}

/** Common fields for a command that only groups subcommands, such as CLIENT. */
export const container = { arity: -2, flags: [], complexity: "Depends on the subcommand" } as const;

/** Creates the standard HELP subcommand definition for `parent`, with optional `overrides`. */
export function help(
  parent: string,
  overrides?: Partial<SubcommandFields & Extract<NoWrite, { flags: unknown }>>,
): SubcommandDefinition {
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
