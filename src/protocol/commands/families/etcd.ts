import type { CommandDefinition } from "../definition.ts";
import { container, type FamilyDefinition, family, help, type ReadFlag } from "../family.ts";
import type { Sharding } from "../sharding.ts";

const flags: readonly ReadFlag[] = ["admin", "noscript", "no_multi"];
const atHome: Sharding = { scope: "home", isOrdered: true };
const sharding: Sharding = {
  ...atHome,
  needsUnsplitDatabase: (_args, _db, etcdDatabase) => etcdDatabase === 0,
};
const shared = { since: "kvorum", arity: 3, syntax: "request", reaches: "allKeys", sharding } as const;

function read(name: string, summary: string, complexity: string): FamilyDefinition {
  return { ...shared, name, summary, complexity, flags: ["readonly", ...flags] };
}

function write(name: string, summary: string, complexity: string): FamilyDefinition {
  return { ...shared, name, summary, complexity, flags: ["write", "denyoom", ...flags], cost: "request" };
}

/**
 * Defines a write that is accepted even when the store is full, as in etcd: clients must be able to free
 * space and renew leases.
 */
function maintenance(name: string, summary: string, complexity: string): FamilyDefinition {
  return { ...shared, name, summary, complexity, flags: ["write", ...flags], cost: "request" };
}

/** Commands that a node uses to submit the requests of etcd clients. */
export const etcdDefinitions: readonly CommandDefinition[] = family("cluster", [
  {
    ...container,
    name: "etcd",
    flags: ["no_multi"],
    ignoresReadLease: true,
    isEtcdRequest: true,
    since: "kvorum",
    summary: "Executes requests of the etcd API, encoded as Protocol Buffers",
    subcommands: [
      help("ETCD", { flags: ["loading", "stale", "no_multi"] }),
      read(
        "range",
        "Executes a RangeRequest",
        "O(log(N)+M) where N is the number of keys and M the number of keys in the range",
      ),
      write("put", "Executes a PutRequest", "O(log(N)) where N is the number of keys"),
      maintenance(
        "deleterange",
        "Executes a DeleteRangeRequest",
        "O(M*log(N)) where M is the number of deleted keys",
      ),
      write("txn", "Executes a TxnRequest", "O(M*log(N)) where M is the number of keys that it names"),
      maintenance(
        "txndelete",
        "Executes a TxnRequest that puts no key",
        "O(M*log(N)) where M is the number of keys that it names",
      ),
      {
        ...maintenance("compact", "Executes a CompactionRequest", "O(1)"),
        sharding: { ...atHome, needsUnsplitDatabase: (_, db, etcdDatabase) => (etcdDatabase || db) === 0 },
      },
      // Exempt from CLIENT PAUSE, because recording of the key history must start before any paused write is
      // applied.
      {
        ...maintenance("keep", "Starts recording the history of keys", "O(1)"),
        ignoresPause: true,
        sharding: { ...atHome, needsUnsplitDatabase: (_, db) => db === 0 },
      },
      {
        ...maintenance(
          "stophistory",
          "Discards the history of the selected database, and records none until a request needs it",
          "O(1)",
        ),
        arity: 2,
        syntax: "",
        sharding: { scope: "home", isUnchecked: true },
      },
      {
        ...write("leasegrant", "Executes a LeaseGrantRequest", "O(log(N)) where N is the number of leases"),
        grantsLease: true,
      },
      {
        ...write(
          "leasecopy",
          "Copies a lease from another store with its remaining time to live",
          "O(log(N)) where N is the number of leases",
        ),
        grantsLease: true,
      },
      maintenance(
        "leaserevoke",
        "Executes a LeaseRevokeRequest",
        "O(M*log(N)) where M is the number of its keys",
      ),
      {
        ...maintenance(
          "leasekeepalive",
          "Executes a LeaseKeepAliveRequest",
          "O(log(N)) where N is the number of leases",
        ),
        ignoresPause: true,
      },
      {
        ...read(
          "leasetimetolive",
          "Executes a LeaseTimeToLiveRequest",
          "O(log(N)+M) where M is the number of its keys",
        ),
        sharding: atHome,
      },
      {
        ...read("leases", "Executes a LeaseLeasesRequest", "O(N) where N is the number of leases"),
        sharding: atHome,
      },
      {
        ...maintenance("raise", "Raises the revision, and compacts the history up to it", "O(1)"),
        syntax: "revision",
      },
      {
        ...maintenance("raiseshard", "Like ETCD RAISE, for the connected shard and in any database", "O(1)"),
        syntax: "revision",
        sharding: { scope: "member" },
      },
      {
        ...maintenance(
          "database",
          "Selects the database that the etcd API serves, and optionally moves the keys there",
          "O(N) where N is the number of keys in the current database",
        ),
        arity: -3,
        syntax: "index [MOVE | LEAVE | INITIAL]",
        sharding: {
          ...atHome,
          needsUnsplitDatabase: (args, _, etcdDatabase) =>
            args.integer(2) === 0 || (etcdDatabase === 0 && args.count > 3 && args.is(3, "move")),
        },
      },
      {
        ...read("roles", "Lists the roles with their key ranges", "O(N) where N is the number of users"),
        arity: 2,
        syntax: "",
      },
      {
        ...write("roleadd", "Creates a role with its key ranges", "O(N) where N is the number of users"),
        arity: 4,
        syntax: "name ranges",
      },
    ],
  },
]);
