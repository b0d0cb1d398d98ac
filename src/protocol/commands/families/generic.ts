import type { Arguments } from "../../arguments.ts";
import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

/** The fields shared by EXPIRE and its variants. */
const setsExpiry = {
  arity: -3,
  flags: ["write", "fast"],
  keys: [1, 1, 1],
  complexity: "O(1)",
} as const;

/** The fields shared by TTL and its variants. */
const readsExpiry = {
  arity: 2,
  flags: ["readonly", "fast"],
  keys: [1, 1, 1],
  complexity: "O(1)",
  syntax: "key",
} as const;

/** The fields shared by EXISTS and TOUCH. */
const countsKeys = {
  arity: -2,
  flags: ["readonly", "fast"],
  keys: [1, -1, 1],
  keyUse: ["RO"],
  complexity: "O(N) where N is the number of keys",
  syntax: "key [key ...]",
} as const;

/** The fields shared by the subcommands of OBJECT that describe a key. */
const inspectsKey = {
  arity: 3,
  flags: ["readonly"],
  keys: [2, 2, 1],
  keyUse: ["RO"],
  complexity: "O(1)",
  syntax: "key",
} as const;

/** The fields shared by SORT and SORT_RO. */
const sorts = {
  arity: -2,
  keys: [1, 1, 1],
  keyUse: ["RO access"],
  categories: ["list", "set", "sortedset", "dangerous"],
  reaches: "sortOptions",
  complexity: "O(N+M*log(M)) where N is the number of elements and M the number returned",
} as const;

export const genericDefinitions: readonly CommandDefinition[] = family("generic", [
  {
    name: "del",
    arity: -2,
    flags: ["write"],
    keys: [1, -1, 1],
    keyUse: ["RM delete"],
    since: "1.0.0",
    sharding: { request: "multi_shard", response: "agg_sum" },
    summary: "Deletes keys",
    complexity: "O(N) where N is the number of keys",
    syntax: "key [key ...]",
  },
  {
    name: "unlink",
    arity: -2,
    flags: ["write", "fast"],
    keys: [1, -1, 1],
    keyUse: ["RM delete"],
    since: "4.0.0",
    sharding: { request: "multi_shard", response: "agg_sum" },
    summary: "Deletes keys, as DEL does",
    complexity: "O(N) where N is the number of keys",
    syntax: "key [key ...]",
  },
  {
    ...countsKeys,
    name: "exists",
    isCacheable: true,
    since: "1.0.0",
    sharding: { request: "multi_shard", response: "agg_sum" },
    summary: "Counts how many of the given keys exist",
  },
  {
    name: "type",
    arity: 2,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RO"],
    since: "1.0.0",
    summary: "Returns the type of the value of a key",
    complexity: "O(1)",
    syntax: "key",
  },
  {
    ...countsKeys,
    name: "touch",
    since: "3.2.1",
    sharding: { request: "multi_shard", response: "agg_sum" },
    summary: "Counts how many of the given keys exist, as EXISTS does",
  },
  {
    ...setsExpiry,
    name: "expire",
    since: "1.0.0",
    summary: "Sets the time to live of a key in seconds",
    syntax: "key seconds [NX | XX | GT | LT]",
  },
  {
    ...setsExpiry,
    name: "pexpire",
    since: "2.6.0",
    summary: "Sets the time to live of a key in milliseconds",
    syntax: "key milliseconds [NX | XX | GT | LT]",
  },
  {
    ...setsExpiry,
    name: "expireat",
    since: "1.2.0",
    summary: "Sets when a key expires, as a Unix time in seconds",
    syntax: "key unix-time-seconds [NX | XX | GT | LT]",
  },
  {
    ...setsExpiry,
    name: "pexpireat",
    since: "2.6.0",
    summary: "Sets when a key expires, as a Unix time in milliseconds",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT]",
  },
  {
    ...readsExpiry,
    name: "ttl",
    since: "1.0.0",
    summary: "Returns the remaining time to live of a key in seconds",
  },
  {
    ...readsExpiry,
    name: "pttl",
    since: "2.6.0",
    summary: "Returns the remaining time to live of a key in milliseconds",
  },
  {
    ...readsExpiry,
    name: "expiretime",
    since: "7.0.0",
    summary: "Returns when a key expires, as a Unix time in seconds",
  },
  {
    ...readsExpiry,
    name: "pexpiretime",
    since: "7.0.0",
    summary: "Returns when a key expires, as a Unix time in milliseconds",
  },
  {
    name: "persist",
    arity: 2,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    since: "2.2.0",
    summary: "Removes the time to live of a key, so that it does not expire",
    complexity: "O(1)",
    syntax: "key",
  },
  {
    name: "keys",
    arity: 2,
    flags: ["readonly"],
    since: "1.0.0",
    reaches: "nothing",
    sharding: { request: "all_shards", scope: "database", patternAt: () => 1 },
    summary: "Lists the keys that match a pattern",
    complexity: "O(N) where N is the number of keys in the database",
    syntax: "pattern",
    categories: ["dangerous"],
  },
  {
    name: "scan",
    arity: -2,
    flags: ["readonly"],
    since: "2.8.0",
    reaches: "nothing",
    sharding: {
      request: "special",
      response: "special",
      special: "cursor",
      scope: "database",
      patternAt: matchPatternAt,
    },
    summary: "Lists keys incrementally with a cursor",
    complexity:
      "O(1) for each call, O(N) for a full iteration, where N is the number of keys in the database",
    syntax: "cursor [MATCH pattern] [COUNT count] [TYPE type]",
  },
  {
    name: "randomkey",
    arity: 1,
    flags: ["readonly"],
    since: "1.0.0",
    reaches: "nothing",
    sharding: { request: "all_shards", response: "special", special: "random", scope: "database" },
    summary: "Returns a key chosen at random",
    complexity: "O(1)",
  },
  {
    name: "rename",
    arity: 3,
    flags: ["write"],
    keys: [1, 2, 1],
    keyUse: ["RW access delete", "OW update"],
    since: "1.0.0",
    summary: "Renames a key, replacing any key that has the new name",
    complexity: "O(1)",
    syntax: "key newkey",
  },
  {
    name: "renamenx",
    arity: 3,
    flags: ["write", "fast"],
    keys: [1, 2, 1],
    keyUse: ["RW access delete", "OW insert"],
    since: "1.0.0",
    summary: "Renames a key only if the new name does not exist",
    complexity: "O(1)",
    syntax: "key newkey",
  },
  {
    name: "copy",
    arity: -3,
    flags: ["write", "denyoom"],
    keys: [1, 2, 1],
    keyUse: ["RO access", "OW update"],
    since: "6.2.0",
    sharding: { needsUnsplitDatabase: copiesAcrossDatabase0 },
    summary: "Copies the value and the time to live of a key to another key",
    complexity: "O(N) where N is the length of the value",
    syntax: "source destination [DB destination-db] [REPLACE]",
  },
  {
    name: "dump",
    arity: 2,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "2.6.0",
    summary: "Serializes the value of a key in the format that RESTORE accepts in kvorum and Redis",
    complexity: "O(N) where N is the number of bytes and elements of the value",
    syntax: "key",
  },
  {
    name: "restore",
    arity: -4,
    flags: ["write", "denyoom"],
    keys: [1, 1, 1],
    keyUse: ["OW update"],
    since: "2.6.0",
    summary: "Sets a key to a value serialized by DUMP in kvorum or Redis",
    complexity: "O(N) where N is the number of bytes and elements of the value, O(N*log(N)) for a sorted set",
    syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
    categories: ["dangerous"],
  },
  {
    name: "restore-asking",
    group: "server",
    arity: -4,
    flags: ["write", "denyoom", "asking"],
    keys: [1, 1, 1],
    keyUse: ["OW update"],
    since: "3.0.0",
    summary: "Works like RESTORE. A node of a Redis Cluster sends it for MIGRATE",
    complexity: "O(N) where N is the number of bytes and elements of the value, O(N*log(N)) for a sorted set",
    syntax: "key ttl serialized-value [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]",
    categories: ["keyspace", "dangerous"],
  },
  {
    name: "migrate",
    arity: -6,
    // Every member executes a transaction or script, so neither can contain network I/O.
    flags: ["write", "noscript", "no_multi", "movablekeys"],
    route: "local",
    keys: [3, 3, 1],
    hasKeysOption: true,
    keyUse: ["RW access delete"],
    keyUseByOptions: () => "RW access delete",
    sharding: { scope: "keys" },
    pausesAsWrite: true,
    blocksConnection: true,
    queuedSince: 9,
    secret: {
      from: 6,
      credentials: { auth: 1, auth2: 2 },
      options: { copy: 0, replace: 0, keys: Number.POSITIVE_INFINITY },
    },
    since: "2.6.0",
    summary: "Moves or copies keys to another server",
    complexity: "O(N) where N is the number of bytes and elements of the values",
    syntax:
      "host port key destination-db timeout [COPY] [REPLACE] [AUTH password | AUTH2 username password] [KEYS key [key ...]]",
    categories: ["dangerous"],
  },
  {
    name: "move",
    arity: 3,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access update"],
    since: "1.0.0",
    sharding: { needsUnsplitDatabase: (args, db) => db === 0 || args.integer(2) === 0 },
    summary: "Moves a key to another database",
    complexity: "O(1)",
    syntax: "key db",
  },
  {
    ...container,
    name: "object",
    since: "2.2.3",
    summary: "Inspects how a key is stored",
    subcommands: [
      {
        ...inspectsKey,
        name: "encoding",
        summary: "Returns the name of the encoding of a key's value",
      },
      {
        ...inspectsKey,
        name: "freq",
        since: "4.0.0",
        summary: "Returns an error, as Redis does when access frequency is not tracked",
      },
      help("OBJECT", { since: "6.2.0" }),
      {
        ...inspectsKey,
        name: "idletime",
        summary: "Returns the seconds since a key was last read or written at any member",
      },
      {
        ...inspectsKey,
        name: "refcount",
        summary: "Returns the number of references to a key's value",
      },
    ],
  },
  {
    name: "wait",
    arity: 3,
    flags: [],
    since: "3.0.0",
    blocksConnection: true,
    sharding: { request: "all_shards", response: "agg_min", scope: "written" },
    summary: "Waits until the given number of other nodes have the last write of this connection",
    complexity: "O(1)",
    syntax: "numreplicas milliseconds",
    categories: ["connection"],
  },
  {
    name: "waitaof",
    arity: 4,
    flags: [],
    since: "7.2.0",
    blocksConnection: true,
    sharding: { request: "all_shards", response: "agg_min", scope: "written" },
    summary:
      "Waits until this node and the given number of others have the last write of this connection on disk",
    complexity: "O(1)",
    syntax: "numlocal numreplicas milliseconds",
    categories: ["connection"],
  },
  {
    ...sorts,
    name: "sort",
    flags: ["write", "denyoom", "movablekeys"],
    unknownKeys: [["RO access"], ["OW update", "STORE"]],
    since: "1.0.0",
    summary: "Sorts the elements of a list, set or sorted set, and returns or stores them",
    syntax:
      "key [BY by-pattern] [LIMIT offset count] [GET get-pattern [GET get-pattern ...]] [ASC | DESC] [ALPHA] [STORE destination]",
  },
  {
    ...sorts,
    name: "sort_ro",
    flags: ["readonly", "movablekeys"],
    unknownKeys: [["RO access"]],
    since: "7.0.0",
    summary: "Sorts the elements of a list, set or sorted set, as SORT does without STORE",
    syntax:
      "key [BY by-pattern] [LIMIT offset count] [GET get-pattern [GET get-pattern ...]] [ASC | DESC] [ALPHA]",
  },
]);

/** Returns the position of the pattern of SCAN, or 0. The last MATCH counts. */
function matchPatternAt(args: Arguments): number {
  let found = 0;
  for (let at = 2; at + 1 < args.count; at += 2) if (args.is(at, "match")) found = at + 1;
  return found;
}

/** Whether COPY copies a key into or out of database 0. */
function copiesAcrossDatabase0(args: Arguments, db: number): boolean {
  for (let at = 3; at + 1 < args.count; at++)
    if (args.is(at, "db") && (args.integer(at + 1) === 0) !== (db === 0)) return true;
  return false;
}
