import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";
import { ordered } from "../sharding.ts";

/**
 * The fields shared by the LOCK subcommands. The lock name counts as the key, for ACL checks and for clients
 * that route by key.
 */
const named = {
  keys: [2, 2, 1],
  complexity: "O(N) where N is the number of leases waiting for the lock",
} as const;
const write = { ...named, arity: 4, syntax: "key lease", cost: "request" } as const;

/**
 * Commands for locks that are held by leases. The engine stores each lock's holder and queue; the server
 * blocks the client during LOCK ACQUIRE.
 */
export const lockDefinitions: readonly CommandDefinition[] = family("generic", [
  {
    ...container,
    name: "lock",
    ignoresReadLease: true,
    since: "kvorum",
    flags: ["no_multi"],
    summary: "Manages locks, each held by one lease at a time with a fencing token",
    subcommands: [
      help("LOCK", { flags: ["loading", "stale", "no_multi"] }),
      {
        ...named,
        name: "acquire",
        arity: -4,
        flags: ["blocking", "noscript", "no_multi"],
        keyUse: ["RW update"],
        reaches: "joinsLockQueue",
        sharding: { scope: "keys" },
        needsUsers: "always",
        leaseAt: 3,
        summary: "Waits until a lease holds a lock and returns the fencing token, or null on timeout",
        syntax: "key lease [TIMEOUT milliseconds]",
      },
      {
        ...write,
        name: "try",
        flags: ["write", "denyoom"],
        reaches: "joinsLockQueue",
        sharding: ordered,
        leaseAt: 3,
        summary:
          "Acquires a lock for a lease and returns the fencing token, or null if another lease holds it",
      },
      {
        ...write,
        name: "release",
        flags: ["write"],
        reaches: "writesLockQueue",
        sharding: ordered,
        summary: "Releases a lock to the next waiting lease; returns 0 if this lease did not hold it",
      },
      {
        ...named,
        name: "holder",
        arity: 3,
        flags: ["readonly"],
        reaches: "readsLockQueue",
        sharding: ordered,
        summary:
          "Returns the lease that holds a lock, its token and key, and the number of waiters, or null if the lock is free",
        syntax: "key",
      },
      {
        name: "list",
        arity: -2,
        flags: ["readonly"],
        reaches: "allKeys",
        sharding: ordered,
        summary: "Iterates over the holders and waiters of all locks in all databases",
        complexity: "O(log(N)) for each call, where N is the number of keys with a lease",
        syntax: "[cursor]",
      },
      {
        ...write,
        name: "join",
        flags: ["write", "denyoom", "noscript", "no_multi"],
        summary: "Adds a lease to the queue of a lock; internal, sent by members for their clients",
        isInternal: true,
      },
      {
        ...write,
        name: "leave",
        flags: ["write", "noscript", "no_multi"],
        summary:
          "Removes a waiting lease from the queue of a lock; internal, sent by members for their clients",
        isInternal: true,
      },
    ],
  },
]);
