import { type FamilyRow, family } from "../family.ts";
import type { CommandFlag, CommandRow } from "../row.ts";

const flags: readonly CommandFlag[] = ["admin", "noscript", "no_multi"];
const shared = { since: "kvorum", arity: 3, syntax: "request", reaches: "allKeys" } as const;

function read(name: string, summary: string, complexity: string): FamilyRow {
  return { ...shared, name, summary, complexity, flags: ["readonly", ...flags], route: "read" };
}

function write(name: string, summary: string, complexity: string): FamilyRow {
  return { ...shared, name, summary, complexity, flags: ["write", "denyoom", ...flags], route: "write" };
}

/** A write that a full store takes, as etcd does: clients must be able to make room, and to keep their leases. */
function upkeep(name: string, summary: string, complexity: string): FamilyRow {
  return { ...write(name, summary, complexity), flags: ["write", ...flags] };
}

/** Commands by which a node passes on the requests of etcd's clients. */
export const etcdRows: readonly CommandRow[] = family("cluster", [
  {
    name: "etcd",
    arity: -2,
    flags: ["no_multi"],
    since: "kvorum",
    summary: "Carries out requests of etcd's API, in Protocol Buffers",
    complexity: "Depends on the subcommand",
    syntax: "",
    subcommands: [
      {
        name: "help",
        arity: 2,
        flags: ["loading", "stale", "no_multi"],
        since: "kvorum",
        summary: "Lists the subcommands of ETCD",
        complexity: "O(1)",
        syntax: "",
      },
      read(
        "range",
        "Answers a RangeRequest",
        "O(log(N)+M) where N is the number of keys and M those in the range",
      ),
      write("put", "Carries out a PutRequest", "O(log(N)) where N is the number of keys"),
      upkeep(
        "deleterange",
        "Carries out a DeleteRangeRequest",
        "O(M*log(N)) where M is the number of deleted keys",
      ),
      write("txn", "Carries out a TxnRequest", "O(M*log(N)) where M is the number of keys that it names"),
      upkeep(
        "txndelete",
        "Carries out a TxnRequest that puts no key",
        "O(M*log(N)) where M is the number of keys that it names",
      ),
      upkeep("compact", "Carries out a CompactionRequest", "O(1)"),
      // The history has to start before the first write that a pause holds.
      { ...upkeep("keep", "Begins to keep what keys were before they changed", "O(1)"), ignoresPause: true },
      write("leasegrant", "Carries out a LeaseGrantRequest", "O(log(N)) where N is the number of leases"),
      write(
        "leasecopy",
        "Begins a lease of which some life is left elsewhere",
        "O(log(N)) where N is the number of leases",
      ),
      upkeep(
        "leaserevoke",
        "Carries out a LeaseRevokeRequest",
        "O(M*log(N)) where M is the number of its keys",
      ),
      {
        ...upkeep(
          "leasekeepalive",
          "Carries out a LeaseKeepAliveRequest",
          "O(log(N)) where N is the number of leases",
        ),
        ignoresPause: true,
      },
      read(
        "leasetimetolive",
        "Answers a LeaseTimeToLiveRequest",
        "O(log(N)+M) where M is the number of its keys",
      ),
      read("leases", "Answers a LeaseLeasesRequest", "O(N) where N is the number of leases"),
      {
        ...upkeep("raise", "Raises the revision, and compacts the history up to it", "O(1)"),
        syntax: "revision",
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
