import type { CommandDefinition, CommandFlag } from "../definition.ts";
import { type FamilyDefinition, family, help } from "../family.ts";

const flags: readonly CommandFlag[] = ["admin", "noscript", "no_multi"];

function define(
  name: string,
  arity: number,
  syntax: string,
  summary: string,
  complexity: string,
): FamilyDefinition {
  return { name, arity, flags, since: "kvorum", summary, complexity, syntax };
}

/** Commands that `kvorum backup` sends to a node. */
export const backupDefinitions: readonly CommandDefinition[] = family("server", [
  {
    ...define("backup", -2, "", "Reads a backup from a node", "Depends on the subcommand"),
    subcommands: [
      help("BACKUP", { flags }),
      {
        ...define(
          "begin",
          -2,
          "[STALE]",
          "Takes a snapshot for this connection to read. STALE allows this even if the node cannot confirm that its data is current",
          "O(N) where N is the number of keys",
        ),
        reaches: "allKeys",
      },
      {
        ...define(
          "read",
          5,
          "id offset length",
          "Reads up to 1 MiB of a backup; returns fewer bytes than requested only at its end",
          "O(N) where N is the number of bytes",
        ),
        reaches: "allKeys",
      },
      define("end", 3, "id", "Ends a backup", "O(1)"),
    ],
  },
]);
