import type { CommandDefinition } from "../../definition.ts";
import { container, family, help } from "../../family.ts";

const common = {
  keys: [1, 1, 1],
  // The first release of Redis with JSON built in.
  since: "8.0.0",
  complexity: "O(N) where N is the size of the document",
} as const;
const read = { ...common, flags: ["readonly"] } as const;
const write = {
  ...common,
  flags: ["write"],
  keyUse: ["RW access update"],
  cost: "data",
  growth: "none",
} as const;
const growingWrite = { ...write, flags: ["write", "denyoom"], growth: "documents" } as const;
const expiry =
  "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]";
const ofAllDocuments = "O(N) where N is the total size of the documents";

/** Commands for JSON documents. */
export const jsonDefinitions: readonly CommandDefinition[] = family("json", [
  {
    ...read,
    name: "json.get",
    arity: -2,
    isCacheable: true,
    summary: "Returns values of a JSON document as JSON text",
    syntax: "key [INDENT indent] [NEWLINE newline] [SPACE space] [path [path ...]]",
  },
  {
    ...read,
    name: "json.getrev",
    arity: -2,
    since: "kvorum",
    summary: "Returns values of a JSON document with the revision of the last write to it, for IFREV",
    syntax: "key [path]",
  },
  {
    ...read,
    name: "json.mget",
    arity: -3,
    keys: [1, -2, 1],
    sharding: { request: "multi_shard" },
    complexity: ofAllDocuments,
    summary: "Returns the values at a path in several JSON documents",
    syntax: "key [key ...] path",
  },
  {
    ...growingWrite,
    name: "json.set",
    arity: -4,
    summary: "Sets the values at a path in a JSON document, or creates the document",
    syntax: `key path value [NX | XX | IFREV revision] ${expiry}`,
  },
  {
    ...growingWrite,
    name: "json.mset",
    arity: -4,
    keys: [1, -1, 3],
    sharding: { request: "multi_shard", response: "all_succeeded", isAtomic: true },
    complexity: ofAllDocuments,
    summary: "Sets values in several JSON documents at once",
    syntax: "key path value [key path value ...]",
  },
  {
    ...growingWrite,
    name: "json.merge",
    arity: -4,
    summary: "Applies a JSON merge patch to the values at a path",
    syntax: `key path value [IFREV revision] ${expiry}`,
  },
  {
    ...write,
    name: "json.del",
    arity: -2,
    summary: "Deletes the values at a path in a JSON document",
    syntax: "key [path [IFREV revision]]",
  },
  {
    ...write,
    name: "json.forget",
    arity: -2,
    summary: "Deletes the values at a path in a JSON document, like JSON.DEL",
    syntax: "key [path [IFREV revision]]",
  },
  {
    ...write,
    name: "json.clear",
    arity: -2,
    summary: "Empties the arrays and objects at a path, and sets the numbers to 0",
    syntax: "key [path]",
  },
  {
    ...read,
    name: "json.type",
    arity: -2,
    summary: "Returns the types of the values at a path",
    syntax: "key [path]",
  },
  {
    ...growingWrite,
    name: "json.toggle",
    arity: 3,
    summary: "Negates the booleans at a path",
    syntax: "key path",
  },
  {
    ...write,
    name: "json.numincrby",
    arity: 4,
    growth: "documents",
    summary: "Adds a number to the numbers at a path",
    syntax: "key path value",
  },
  {
    ...write,
    name: "json.nummultby",
    arity: 4,
    growth: "documents",
    summary: "Multiplies the numbers at a path by a number",
    syntax: "key path value",
  },
  {
    ...growingWrite,
    name: "json.strappend",
    arity: -3,
    summary: "Appends a JSON string to the strings at a path",
    syntax: "key [path] value",
  },
  {
    ...read,
    name: "json.strlen",
    arity: -2,
    summary: "Returns the lengths in bytes of the strings at a path",
    syntax: "key [path]",
  },
  {
    ...growingWrite,
    name: "json.arrappend",
    arity: -4,
    summary: "Appends values to the arrays at a path",
    syntax: "key path value [value ...]",
  },
  {
    ...growingWrite,
    name: "json.arrinsert",
    arity: -5,
    summary: "Inserts values into the arrays at a path",
    syntax: "key path index value [value ...]",
  },
  {
    ...read,
    name: "json.arrindex",
    arity: -4,
    summary: "Returns the first index of a value in the arrays at a path",
    syntax: "key path value [start [stop]]",
  },
  {
    ...read,
    name: "json.arrlen",
    arity: -2,
    summary: "Returns the lengths of the arrays at a path",
    syntax: "key [path]",
  },
  {
    ...write,
    name: "json.arrpop",
    arity: -2,
    summary: "Removes and returns an element of the arrays at a path",
    syntax: "key [path [index]]",
  },
  {
    ...write,
    name: "json.arrtrim",
    arity: 5,
    summary: "Keeps only a range of the elements of the arrays at a path",
    syntax: "key path start stop",
  },
  {
    ...read,
    name: "json.objkeys",
    arity: -2,
    summary: "Returns the member names of the objects at a path",
    syntax: "key [path]",
  },
  {
    ...read,
    name: "json.objlen",
    arity: -2,
    summary: "Returns the numbers of members of the objects at a path",
    syntax: "key [path]",
  },
  {
    ...read,
    name: "json.resp",
    arity: -2,
    summary: "Returns the values at a path as nested RESP arrays",
    syntax: "key [path]",
  },
  {
    ...container,
    name: "json.debug",
    queuedSince: 9,
    since: common.since,
    summary: "Inspects JSON documents",
    subcommands: [
      {
        ...read,
        name: "memory",
        arity: -3,
        keys: [2, 2, 1],
        summary: "Returns the stored sizes in bytes of the values at a path",
        syntax: "key [path]",
      },
      help("JSON.DEBUG", { queuedSince: 9 }),
    ],
  },
]);
