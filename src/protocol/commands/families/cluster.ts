import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

const query = { flags: ["stale"] } as const;
const own = { complexity: "O(1)", since: "kvorum", flags: ["stale", "fast"] } as const;
const slotKeys = {
  ...query,
  route: "read",
  reaches: "nothing",
  complexity: "O(N) where N is the number of keys in the shard",
} as const;
const linearInMembers = "O(N) where N is the number of members";

/**
 * Commands for Redis Cluster clients. A kvorum cluster presents itself as one shard whose slots all belong to
 * the leader.
 */
export const clusterDefinitions: readonly CommandDefinition[] = family("cluster", [
  {
    ...container,
    name: "cluster",
    since: "3.0.0",
    summary: "Describes the cluster to clients that route by slots",
    subcommands: [
      help("CLUSTER", { since: "5.0.0" }),
      {
        ...slotKeys,
        name: "countkeysinslot",
        arity: 3,
        summary: "Returns the number of this shard's keys in a slot",
        syntax: "slot",
      },
      {
        ...slotKeys,
        name: "getkeysinslot",
        arity: 4,
        summary: "Returns this shard's keys in a slot",
        syntax: "slot count",
      },
      {
        ...query,
        name: "info",
        arity: 2,
        summary:
          "Describes the state of the cluster, which is ok while a leader is known; waits up to 0.8 s for one",
        complexity: "O(1)",
      },
      {
        ...query,
        name: "keyslot",
        arity: 3,
        summary: "Computes the slot of a key",
        complexity: "O(N) where N is the number of bytes in the key",
        syntax: "key-name",
      },
      {
        ...query,
        name: "myid",
        arity: 2,
        summary: "Returns the id of this node in the cluster",
        complexity: "O(1)",
      },
      {
        ...query,
        name: "nodes",
        arity: 2,
        summary: "Describes the members, one per line",
        complexity: linearInMembers,
      },
      {
        ...query,
        name: "shards",
        arity: 2,
        since: "7.0.0",
        summary: "Returns the only shard, with its slots and members",
        complexity: linearInMembers,
      },
      {
        ...query,
        name: "slots",
        arity: 2,
        summary: "Returns the members that serve the slots, the leader first",
        complexity: linearInMembers,
      },
    ],
  },
  {
    name: "readonly",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    since: "3.0.0",
    changesConnection: true,
    summary: "Lets this connection read the node's local data, which may be stale",
    complexity: "O(1)",
    categories: ["connection"],
  },
  {
    name: "readwrite",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    since: "3.0.0",
    changesConnection: true,
    summary: "Undoes READONLY: reads use the configured consistency again",
    complexity: "O(1)",
    categories: ["connection"],
  },
  {
    ...own,
    ...container,
    name: "consistency",
    summary: "Controls the read and write consistency of the connection",
    subcommands: [
      help("CONSISTENCY"),
      {
        ...own,
        name: "await",
        arity: 4,
        flags: ["stale", "blocking"],
        summary:
          "Waits until this node has applied a revision of the store, and returns its current revision",
        syntax: "revision timeout-milliseconds",
      },
      {
        ...own,
        name: "read",
        arity: -3,
        changesConnection: true,
        summary:
          "Sets the read mode, the number of voters for a quorum read, or the maximum lag of a stale read",
        syntax: "<LINEARIZABLE | QUORUM [R voters] | STALE [MAXLAG milliseconds]>",
      },
      {
        ...own,
        name: "show",
        arity: 2,
        summary: "Returns the number of voters, and how many of them writes and reads require",
      },
      {
        ...own,
        name: "write",
        arity: 3,
        changesConnection: true,
        summary: "Sets how many voters must store a write before the reply; 0 restores the configured number",
        syntax: "voters",
      },
    ],
  },
]);
