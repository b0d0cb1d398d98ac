import type { Command } from "commander";

export type AddOptions = (command: Command) => Command;
/** Registers the subcommand `name` with the program. */
type AddCommand = (program: Command, addOptions: AddOptions, name: string) => void;
/** The descriptions of subcommands by name, and a function that loads their definitions. */
type Entry = readonly [descriptions: Readonly<Record<string, string>>, load: () => Promise<AddCommand>];

/** The subcommands under their headings in the help, which can thus list them without loading them. */
export const subcommands: Readonly<Record<string, readonly Entry[]>> = {
  "Run nodes:": [
    [
      { start: "Run one node, or with --shards this machine's member of each shard" },
      async () => (await import("./commands/start.ts")).addStartCommand,
    ],
    [
      { cluster: "Run a cluster of several nodes on this machine, until Ctrl-C" },
      async () => (await import("./commands/cluster.ts")).addClusterCommand,
    ],
    [
      { config: "Print every setting of a node, with its value and source" },
      async () => (await import("./commands/config.ts")).addConfigCommand,
    ],
    [
      { cert: "Create TLS certificates: a CA, one shared by all nodes, and one for a user" },
      async () => (await import("./commands/cert.ts")).addCertCommand,
    ],
  ],
  "Execute commands:": [
    [
      {
        cli: "Open an interactive shell, execute commands from a pipe (one per line), or execute one command",
      },
      async () => (await import("./cli.ts")).addCliCommand,
    ],
    [
      {
        get: "Print the value of a key",
        set: "Set the value of a key",
        del: "Delete keys",
        exists: "Count how many of the keys exist",
        incr: "Add one to the integer in a key",
        expire: "Set the TTL of a key in seconds",
        ttl: "Print the remaining TTL of a key in seconds",
        keys: "List the keys that match a pattern",
        ping: "Check that a server replies",
        info: "Print the state and statistics of a server",
      },
      async () => (await import("./commands/one-shot.ts")).addOneShotCommand,
    ],
    [
      { call: "Send any command to a server and print its reply" },
      async () => (await import("./commands/one-shot.ts")).addCallCommand,
    ],
  ],
  "Coordinate programs:": [
    [
      { watch: "Print every change to the keys with a prefix, until Ctrl-C" },
      async () => (await import("./commands/watch.ts")).addWatchCommand,
    ],
    [
      { lock: "Run a command while holding a distributed lock" },
      async () => (await import("./commands/lock.ts")).addLockCommand,
    ],
    [
      { lease: "Set a key for as long as a command runs" },
      async () => (await import("./commands/lock.ts")).addLeaseCommand,
    ],
  ],
  "Manage a cluster:": [
    [
      { status: "Show the members of a cluster: roles, term, indexes, lag, disk, versions and problems" },
      async () => (await import("./commands/status.ts")).addStatusCommand,
    ],
    [
      { member: "List, add, remove or promote cluster members" },
      async () => (await import("./commands/member.ts")).addMemberCommand,
    ],
    [
      { transfer: "Transfer leadership to another voter, before the leader is stopped" },
      async () => (await import("./commands/member.ts")).addTransferCommand,
    ],
    [
      { shard: "List, split, merge or rebalance the shards of a cluster" },
      async () => (await import("./commands/shard.ts")).addShardCommand,
    ],
  ],
  "Back up and restore:": [
    [
      { backup: "Back up a running node to a file, and verify the file" },
      async () => (await import("./commands/backup.ts")).addBackupCommand,
    ],
    [
      { restore: "Restore a backup, or the state at an earlier time, as the first node of a new cluster" },
      async () => (await import("./commands/restore.ts")).addRestoreCommand,
    ],
    [
      { "remove-backups": "Delete the scheduled backups and the archived log of a former cluster" },
      async () => (await import("./commands/remove-backups.ts")).addRemoveBackupsCommand,
    ],
    [
      { check: "Check a data directory or a backup for corruption, without changing it" },
      async () => (await import("./commands/check.ts")).addCheckCommand,
    ],
    [
      { "dump-log": "Print or search the log of a data directory or a log archive" },
      async () => (await import("./commands/dump-log.ts")).addDumpLogCommand,
    ],
  ],
  "Migrate:": [
    [
      { import: "Copy a running Redis or etcd, or one of their files, into a cluster" },
      async () => (await import("./commands/import.ts")).addImportCommand,
    ],
    [
      { export: "Export all keys of a cluster to an RDB file that Redis or Valkey can load" },
      async () => (await import("./commands/export.ts")).addExportCommand,
    ],
  ],
  "Repair a cluster:": [
    [
      { recover: "Disaster recovery: make a surviving voter or learner the only voter of a new cluster" },
      async () => (await import("./commands/recover.ts")).addRecoverCommand,
    ],
    [
      { skip: "Make a stopped member skip a logged command that crashes it" },
      async () => (await import("./commands/skip.ts")).addSkipCommand,
    ],
  ],
  "Other commands:": [
    [
      { bench: "Benchmark a cluster's throughput and latency" },
      async () => (await import("./commands/bench.ts")).addBenchCommand,
    ],
  ],
};
