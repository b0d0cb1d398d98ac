import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

const queuedSince = 8;
const query = { flags: ["stale"] } as const;
const own = { complexity: "O(1)", since: "kvorum", flags: ["stale", "fast"] } as const;
const slotKeys = {
  ...query,
  route: "read",
  reaches: "nothing",
  usesDatabases: "selected",
  needsCluster: true,
  complexity: "O(N) where N is the number of keys in the shard",
} as const;
const shardControl = {
  flags: ["admin", "noscript", "no_multi", "stale"],
  complexity: "O(N) where N is the number of shards",
} as const;
const linearInMembers = "O(N) where N is the number of members";

/** Commands for Redis Cluster clients. Each shard's leader is the master of its slots. */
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
        sharding: { scope: "member" },
        summary: "Returns the number of this shard's keys in a slot",
        syntax: "slot",
      },
      {
        ...slotKeys,
        name: "getkeysinslot",
        arity: 4,
        sharding: { scope: "member" },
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
        name: "myshardid",
        queuedSince,
        arity: 2,
        since: "7.2.0",
        summary: "Returns the id of this node's shard",
        complexity: "O(1)",
      },
      {
        ...query,
        name: "nodes",
        arity: 2,
        sharding: { marksClusterClient: true },
        summary: "Describes the members, one per line",
        complexity: linearInMembers,
      },
      {
        name: "replicas",
        queuedSince,
        flags: ["admin", "stale"],
        arity: 3,
        since: "5.0.0",
        summary: "Describes the replicas of a master, one per element",
        complexity: linearInMembers,
        syntax: "node-id",
      },
      {
        name: "slaves",
        queuedSince,
        flags: ["admin", "stale"],
        arity: 3,
        summary: "An older name of CLUSTER REPLICAS",
        complexity: linearInMembers,
        syntax: "node-id",
      },
      {
        ...query,
        name: "shards",
        arity: 2,
        since: "7.0.0",
        sharding: { marksClusterClient: true },
        summary: "Returns the shards, with their slots and members",
        complexity: linearInMembers,
      },
      {
        ...query,
        name: "slots",
        arity: 2,
        sharding: { marksClusterClient: true },
        summary: "Returns the slot ranges and the members that serve each, the leader first",
        complexity: linearInMembers,
      },
    ],
  },
  {
    ...container,
    name: "shard",
    queuedSince,
    since: "kvorum",
    summary: "Lists, splits, merges and rebalances the shards of the cluster",
    subcommands: [
      help("SHARD", { queuedSince }),
      {
        ...shardControl,
        name: "cancel",
        arity: 2,
        summary: "Cancels the split, merge or rebalance in progress, and returns its status",
      },
      {
        ...shardControl,
        name: "list",
        arity: -2,
        syntax: "[MACHINES]",
        summary:
          "Returns the slots, size, leader and members of each shard, or the IDs of the available machines",
      },
      {
        ...shardControl,
        name: "merge",
        arity: -2,
        syntax: "[shard] [FORCE]",
        summary:
          "Starts to merge a shard into its lower neighbor, by default the smallest pair, and returns the status",
      },
      {
        ...shardControl,
        name: "rebalance",
        arity: -2,
        syntax: "[VOTERS count] [FORCE] [DRAIN machine [machine ...]]",
        summary: "Starts to move members until all machines have about as many, and returns the status",
      },
      {
        ...shardControl,
        name: "split",
        arity: -2,
        summary:
          "Starts to move the upper slots of a shard, by default the largest, to a new one, and returns the status",
        syntax: "[shard] [AT slot] [DRYRUN | FORCE]",
      },
      {
        ...shardControl,
        name: "status",
        arity: 2,
        summary: "Returns the progress of the current operation, or the outcome of the last one",
      },
    ],
  },
  {
    name: "readonly",
    arity: 1,
    flags: ["loading", "stale", "fast"],
    since: "3.0.0",
    changesConnection: true,
    sharding: { marksClusterClient: true },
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
        sharding: { scope: "keys" },
        summary:
          "Waits until this node has applied a revision of the store, and returns its current revision",
        syntax: "revision timeout-milliseconds",
      },
      {
        ...own,
        name: "read",
        arity: -3,
        flags: ["loading", "stale", "fast"],
        changesConnection: true,
        summary:
          "Sets the read mode, the number of voters for a quorum read, or the maximum lag of a stale read",
        syntax: "<LINEARIZABLE | LEASE | QUORUM [R voters] | STALE [MAXLAG milliseconds]>",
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
        flags: ["loading", "stale", "fast"],
        changesConnection: true,
        summary: "Sets how many voters must store a write before the reply; 0 restores the configured number",
        syntax: "voters",
      },
    ],
  },
]);
