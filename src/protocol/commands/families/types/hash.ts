import type { Command, CommandDefinition } from "../../definition.ts";
import { family } from "../../family.ts";

/** The fields shared by the commands that return a whole hash. */
const listsHash = {
  arity: 2,
  flags: ["readonly"],
  keys: [1, 1, 1],
  complexity: "O(N) where N is the number of fields in the hash",
  syntax: "key",
} as const;

/** The definition fields shared by HEXPIRE and its variants. */
const setsExpiry = {
  arity: -6,
  flags: ["write", "fast"],
  keys: [1, 1, 1],
  complexity: "O(N) where N is the number of fields",
} as const;

/** The fields shared by HTTL and its variants. */
const readsExpiry = {
  arity: -5,
  flags: ["readonly", "fast"],
  keys: [1, 1, 1],
  complexity: "O(N) where N is the number of fields",
  syntax: "key <FIELDS numfields field [field ...]>",
} as const;

/** The definition fields shared by HEXISTS, HLEN and HSTRLEN, which return no hash contents. */
const measures = {
  flags: ["readonly", "fast"],
  keys: [1, 1, 1],
  keyUse: ["RO"],
  complexity: "O(1)",
} as const;

export const hashDefinitions: readonly CommandDefinition[] = family("hash", [
  {
    name: "hset",
    arity: -4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Sets fields of a hash and returns how many of them are new",
    complexity: "O(N) where N is the number of fields",
    syntax: "key field value [field value ...]",
  },
  {
    name: "hsetnx",
    arity: 4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW insert"],
    since: "2.0.0",
    summary: "Sets a field of a hash only if the field does not exist",
    complexity: "O(1)",
    syntax: "key field value",
  },
  {
    name: "hmset",
    arity: -4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Sets fields of a hash: the old form of HSET",
    complexity: "O(N) where N is the number of fields",
    syntax: "key field value [field value ...]",
  },
  {
    name: "hget",
    isCacheable: true,
    arity: 3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Gets the value of a field",
    complexity: "O(1)",
    syntax: "key field",
  },
  {
    name: "hmget",
    arity: -3,
    flags: ["readonly", "fast"],
    keys: [1, 1, 1],
    since: "2.0.0",
    summary: "Gets the values of several fields",
    complexity: "O(N) where N is the number of fields",
    syntax: "key field [field ...]",
  },
  {
    ...listsHash,
    name: "hgetall",
    since: "2.0.0",
    summary: "Gets all fields of a hash with their values",
  },
  {
    name: "hdel",
    arity: -3,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW delete"],
    since: "2.0.0",
    summary: "Deletes fields, and the key if no field remains",
    complexity: "O(N) where N is the number of fields",
    syntax: "key field [field ...]",
  },
  {
    ...measures,
    name: "hexists",
    isCacheable: true,
    arity: 3,
    since: "2.0.0",
    summary: "Checks whether a field exists",
    syntax: "key field",
  },
  {
    ...measures,
    name: "hlen",
    isCacheable: true,
    arity: 2,
    since: "2.0.0",
    summary: "Counts the fields of a hash",
    syntax: "key",
  },
  {
    ...listsHash,
    name: "hkeys",
    since: "2.0.0",
    summary: "Gets the names of all fields of a hash",
  },
  {
    ...listsHash,
    name: "hvals",
    since: "2.0.0",
    summary: "Gets the values of all fields of a hash",
  },
  {
    ...measures,
    name: "hstrlen",
    arity: 3,
    since: "3.2.0",
    summary: "Returns the length of the value of a field",
    syntax: "key field",
  },
  {
    name: "hincrby",
    arity: 4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access update"],
    since: "2.0.0",
    summary: "Adds an increment to the integer stored in a field",
    complexity: "O(1)",
    syntax: "key field increment",
  },
  {
    name: "hincrbyfloat",
    arity: 4,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access update"],
    since: "2.6.0",
    summary: "Adds an increment to the floating-point number stored in a field",
    complexity: "O(1)",
    syntax: "key field float-increment",
  },
  {
    name: "hrandfield",
    arity: -2,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "6.2.0",
    summary: "Gets random fields, which are distinct unless the count is negative",
    complexity: "O(N) where N is the number of fields returned",
    syntax: "key [count [WITHVALUES]]",
  },
  {
    name: "hscan",
    arity: -3,
    flags: ["readonly"],
    keys: [1, 1, 1],
    since: "2.8.0",
    summary: "Lists the fields of a hash incrementally with a cursor",
    complexity: "O(1) for each field",
    syntax: "key cursor [MATCH pattern] [COUNT count] [NOVALUES]",
  },
  {
    ...setsExpiry,
    name: "hexpire",
    since: "7.4.0",
    summary: "Sets the time to live of fields in seconds",
    syntax: "key seconds [NX | XX | GT | LT] <FIELDS numfields field [field ...]>",
  },
  {
    ...setsExpiry,
    name: "hpexpire",
    since: "7.4.0",
    summary: "Sets the time to live of fields in milliseconds",
    syntax: "key milliseconds [NX | XX | GT | LT] <FIELDS numfields field [field ...]>",
  },
  {
    ...setsExpiry,
    name: "hexpireat",
    since: "7.4.0",
    summary: "Sets when fields expire, as a Unix time in seconds",
    syntax: "key unix-time-seconds [NX | XX | GT | LT] <FIELDS numfields field [field ...]>",
  },
  {
    ...setsExpiry,
    name: "hpexpireat",
    since: "7.4.0",
    summary: "Sets when fields expire, as a Unix time in milliseconds",
    syntax: "key unix-time-milliseconds [NX | XX | GT | LT] <FIELDS numfields field [field ...]>",
  },
  {
    ...readsExpiry,
    name: "httl",
    since: "7.4.0",
    summary: "Returns the remaining time to live of fields in seconds",
  },
  {
    ...readsExpiry,
    name: "hpttl",
    since: "7.4.0",
    summary: "Returns the remaining time to live of fields in milliseconds",
  },
  {
    ...readsExpiry,
    name: "hexpiretime",
    since: "7.4.0",
    summary: "Returns when fields expire, as a Unix time in seconds",
  },
  {
    ...readsExpiry,
    name: "hpexpiretime",
    since: "7.4.0",
    summary: "Returns when fields expire, as a Unix time in milliseconds",
  },
  {
    name: "hpersist",
    arity: -5,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    since: "7.4.0",
    summary: "Removes the time to live of fields, so that they do not expire",
    complexity: "O(N) where N is the number of fields",
    syntax: "key <FIELDS numfields field [field ...]>",
  },
  {
    name: "hgetex",
    arity: -5,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access update"],
    since: "8.0.0",
    summary: "Gets the values of fields and sets or removes their time to live",
    complexity: "O(N) where N is the number of fields",
    syntax:
      "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] <FIELDS numfields field [field ...]>",
  },
  {
    name: "hsetex",
    arity: -6,
    flags: ["write", "denyoom", "fast"],
    keys: [1, 1, 1],
    since: "8.0.0",
    summary: "Sets fields and their time to live, optionally only if all of them exist or none does",
    complexity: "O(N) where N is the number of fields",
    syntax:
      "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL] <FIELDS numfields field value [field value ...]>",
  },
  {
    name: "hgetdel",
    arity: -5,
    flags: ["write", "fast"],
    keys: [1, 1, 1],
    keyUse: ["RW access delete"],
    since: "8.0.0",
    summary: "Gets the values of fields and deletes the fields",
    complexity: "O(N) where N is the number of fields",
    syntax: "key <FIELDS numfields field [field ...]>",
  },
]);

const fieldExpiryNames: ReadonlySet<string> = new Set(["hexpire", "hpexpire", "hexpireat", "hpexpireat"]);

/** Whether a command is HEXPIRE or a variant. They allocate memory, but Redis 8 allows them above maxmemory. */
export function isFieldExpiry({ group, name }: Command): boolean {
  return group === "hash" && fieldExpiryNames.has(name);
}
