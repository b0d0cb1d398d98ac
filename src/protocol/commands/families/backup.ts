import type { CommandDefinition } from "../definition.ts";
import { type FamilyDefinition, family, help, type ReadFlag } from "../family.ts";

const flags: readonly ReadFlag[] = ["admin", "noscript", "no_multi"];

function define(
  name: string,
  arity: number,
  syntax: string,
  summary: string,
  complexity: string,
): FamilyDefinition {
  return { name, arity, flags, since: "kvorum", summary, complexity, syntax };
}

const syncFlags: readonly ReadFlag[] = ["admin", "noscript", "no_async_loading", "no_multi"];
const refused = {
  queuedSince: 9,
  summary: "Returns an error: use `kvorum import --follow` instead",
  complexity: "O(1)",
} as const;
const replicaOf = {
  ...refused,
  arity: 3,
  flags: ["admin", "noscript", "stale", "no_async_loading"],
  syntax: "host port",
} as const;

/** Commands that `kvorum backup` and `redis-cli --rdb` send to a node, and the rest of Redis' replication commands. */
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
  {
    name: "sync",
    arity: 1,
    usesDatabases: "all",
    flags: syncFlags,
    changesConnection: true,
    queuedSince: 9,
    since: "1.0.0",
    summary: "Sends an RDB file to `redis-cli --rdb`, and closes the connection",
    complexity: "O(N) where N is the size of the data",
  },
  {
    name: "replconf",
    arity: -1,
    flags: ["admin", "noscript", "loading", "stale", "allow_busy"],
    changesConnection: true,
    queuedSince: 9,
    since: "3.0.0",
    summary: "Sets options for SYNC",
    syntax: "[option value [option value ...]]",
    complexity: "O(1)",
  },
  {
    ...refused,
    name: "psync",
    arity: -3,
    usesDatabases: "all",
    flags: syncFlags,
    since: "2.8.0",
    syntax: "replicationid offset [FAILOVER]",
  },
  { ...replicaOf, name: "replicaof", since: "5.0.0" },
  { ...replicaOf, name: "slaveof", since: "1.0.0" },
]);
