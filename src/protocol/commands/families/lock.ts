import { family } from "../family.ts";
import type { CommandRow } from "../row.ts";

const own = { since: "kvorum" } as const;
/** The name of a lock counts as its key, for ACL and for clients that route by keys. */
const named = {
  ...own,
  keys: [2, 2, 1],
  complexity: "O(N) where N is the number of leases that wait for the lock",
} as const;
const write = { ...named, arity: 4, syntax: "key lease", route: "write" } as const;

/** Locks that leases hold: engine/commands/locks.ts, and server/commands/lock.ts for the wait. */
export const lockRows: readonly CommandRow[] = family("generic", [
  {
    ...own,
    name: "lock",
    arity: -2,
    flags: ["no_multi"],
    summary: "Gives a lock to one lease at a time, with a fencing token",
    complexity: "Depends on the subcommand",
    syntax: "",
    route: "local",
    subcommands: [
      {
        ...own,
        name: "help",
        arity: 2,
        flags: ["loading", "stale", "no_multi"],
        summary: "Lists the subcommands of LOCK",
        complexity: "O(1)",
        syntax: "",
        route: "local",
      },
      {
        ...named,
        name: "acquire",
        arity: -4,
        flags: ["blocking", "noscript", "no_multi"],
        keyUse: ["RW update"],
        reaches: "joinsLockQueue",
        summary: "Waits until a lease holds a lock, and gives the fencing token; null: the time is over",
        syntax: "key lease [TIMEOUT milliseconds]",
        route: "local",
      },
      {
        ...write,
        name: "try",
        flags: ["write", "denyoom"],
        reaches: "joinsLockQueue",
        summary: "Takes a lock for a lease, and gives the fencing token; null: another lease holds it",
      },
      {
        ...write,
        name: "release",
        flags: ["write"],
        reaches: "writesLockQueue",
        summary: "Gives a lock to the next lease that waits; 0: this lease did not hold it",
      },
      {
        ...named,
        name: "holder",
        arity: 3,
        flags: ["readonly"],
        reaches: "readsLockQueue",
        summary:
          "Tells which lease holds a lock, with its token and key, and how many wait; null: it is free",
        syntax: "key",
        route: "read",
      },
      {
        ...write,
        name: "join",
        flags: ["write", "denyoom", "noscript", "no_multi"],
        summary: "Puts a lease into the queue of a lock; a member sends this to itself, for its client",
        isOfMembers: true,
      },
      {
        ...write,
        name: "leave",
        flags: ["write", "noscript", "no_multi"],
        summary:
          "Takes a lease that still waits out of the queue; a member sends this to itself, for its client",
        isOfMembers: true,
      },
    ],
  },
]);
