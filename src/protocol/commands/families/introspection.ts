import type { CommandDefinition } from "../definition.ts";
import { family, help } from "../family.ts";

/** COMMAND and its subcommands, which describe the command table to clients. */
export const introspectionDefinitions: readonly CommandDefinition[] = family("server", [
  {
    name: "command",
    arity: -1,
    flags: ["loading", "stale"],
    since: "2.8.13",
    summary: "Describes all commands",
    complexity: "O(N) where N is the number of commands",
    categories: ["connection"],
    subcommands: [
      {
        name: "count",
        arity: 2,
        flags: ["loading", "stale"],
        summary: "Counts the commands",
        complexity: "O(1)",
      },
      {
        name: "docs",
        arity: -2,
        flags: ["loading", "stale"],
        since: "7.0.0",
        summary: "Returns the documentation of commands",
        complexity: "O(N) where N is the number of commands to look up",
        syntax: "[command-name [command-name ...]]",
      },
      {
        name: "getkeys",
        arity: -4,
        flags: ["loading", "stale"],
        summary: "Finds the keys in a command",
        complexity: "O(N) where N is the number of arguments of the command",
        syntax: "command arg [arg ...]",
        secret: { from: 2, are: "command" },
      },
      {
        name: "getkeysandflags",
        arity: -4,
        flags: ["loading", "stale"],
        since: "7.0.0",
        summary: "Finds the keys in a command and how it accesses them",
        complexity: "O(N) where N is the number of arguments of the command",
        syntax: "command arg [arg ...]",
        secret: { from: 2, are: "command" },
      },
      help("COMMAND", { since: "5.0.0" }),
      {
        name: "info",
        arity: -2,
        flags: ["loading", "stale"],
        summary: "Describes the given commands, or all commands",
        complexity: "O(N) where N is the number of commands to look up",
        syntax: "[command-name [command-name ...]]",
      },
      {
        name: "list",
        arity: -2,
        flags: ["loading", "stale"],
        since: "7.0.0",
        summary: "Lists the names of the commands",
        complexity: "O(N) where N is the number of commands",
        syntax: "[FILTERBY <MODULE module-name | ACLCAT category | PATTERN pattern>]",
      },
    ],
  },
]);
