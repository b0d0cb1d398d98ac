import type { CommandGroup, CommandRow } from "./row.ts";

/**
 * A command definition as written in a family's file, where the fields that `family` derives are optional.
 */
export interface FamilyRow extends Omit<CommandRow, "group" | "route" | "subcommands"> {
  /** Defaults to the group of the family. */
  readonly group?: CommandGroup;
  /** Defaults to "write" with the flag `write`, to "read" with the flag `readonly`, and to "local" otherwise. */
  readonly route?: CommandRow["route"];
  readonly subcommands?: readonly FamilyRow[];
}

/** Completes the definitions of one command family, and of their subcommands, with group and route. */
export function family(group: CommandGroup, rows: readonly FamilyRow[]): CommandRow[] {
  return rows.map(({ subcommands, ...row }) => ({
    group,
    route: defaultRoute(row.flags),
    ...row,
    ...(subcommands && { subcommands: family(row.group ?? group, subcommands) }),
  }));
}

function defaultRoute(flags: CommandRow["flags"]): CommandRow["route"] {
  if (flags.includes("write")) return "write";
  return flags.includes("readonly") ? "read" : "local";
}
