import type { CommandDefinition, CommandFlag, KeyUse } from "../definition.ts";
import { container, family, help } from "../family.ts";

/**
 * Minimum engine version (the cluster-wide version of the command semantics) for MULTI to queue the scripting
 * commands that the connection executes itself, such as SCRIPT KILL.
 */
const queuedSince = 7;
const flags: readonly CommandFlag[] = [
  "noscript",
  "stale",
  "skip_monitor",
  "no_mandatory_keys",
  "movablekeys",
];
const noscript: CommandFlag = "noscript";
const writing: readonly KeyUse[] = ["RW access update"];
const reading: readonly KeyUse[] = ["RO access"];
const runs = {
  complexity: "Depends on the script",
  arity: -3,
  keyCount: 2,
  flags,
  route: "write",
  keyUse: writing,
} as const;
const readingFlags: readonly CommandFlag[] = ["readonly", ...flags];
const reads = { ...runs, keyUse: reading, flags: readingFlags, route: "read" } as const;

const changesFunctions = { flags: ["write", noscript], reaches: "nothing" } as const;

/** Commands for Lua scripts and functions, implemented in src/engine/scripts. */
export const scriptingDefinitions: readonly CommandDefinition[] = family("scripting", [
  {
    ...runs,
    name: "eval",
    script: "text",
    since: "2.6.0",
    summary: "Runs a Lua script",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...runs,
    name: "evalsha",
    script: "hash",
    since: "2.6.0",
    summary: "Runs a cached Lua script, identified by the SHA1 of its source",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...reads,
    name: "eval_ro",
    script: "text",
    since: "7.0.0",
    summary: "Runs a read-only Lua script",
    syntax: "script numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...reads,
    name: "evalsha_ro",
    script: "hash",
    since: "7.0.0",
    summary: "Runs a cached read-only Lua script",
    syntax: "sha1 numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...runs,
    name: "fcall",
    script: "function",
    since: "7.0.0",
    summary: "Calls a function",
    syntax: "function numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...reads,
    name: "fcall_ro",
    script: "function",
    since: "7.0.0",
    summary: "Calls a read-only function",
    syntax: "function numkeys [key [key ...]] [arg [arg ...]]",
  },
  {
    ...container,
    name: "function",
    since: "7.0.0",
    summary: "Manages libraries of functions",
    queuedSince,
    subcommands: [
      {
        ...changesFunctions,
        name: "delete",
        arity: 3,
        sharding: { request: "all_shards", response: "all_succeeded", scope: "shards" },
        summary: "Deletes a library with its functions",
        complexity: "O(N) where N is the number of its functions",
        syntax: "library-name",
      },
      {
        name: "dump",
        arity: 2,
        flags: [noscript],
        reaches: "nothing",
        sharding: { scope: "member" },
        summary: "Serializes all libraries as one payload for FUNCTION RESTORE",
        complexity: "O(N) where N is the length of all libraries",
        route: "read",
      },
      {
        ...changesFunctions,
        name: "flush",
        arity: -2,
        sharding: { request: "all_shards", response: "all_succeeded", scope: "shards" },
        summary: "Deletes all libraries",
        complexity: "O(N) where N is the number of functions",
        syntax: "[ASYNC | SYNC]",
      },
      help("FUNCTION", { queuedSince }),
      {
        name: "kill",
        arity: 2,
        flags: [noscript, "allow_busy"],
        sharding: { request: "all_shards", response: "one_succeeded" },
        summary: "Finds no running function to stop, because functions are stopped at busy-reply-threshold",
        complexity: "O(1)",
        queuedSince,
      },
      {
        name: "list",
        arity: -2,
        flags: [noscript],
        reaches: "nothing",
        sharding: { scope: "member" },
        summary: "Lists libraries with their functions",
        complexity: "O(N) where N is the number of functions",
        syntax: "[LIBRARYNAME library-name-pattern] [WITHCODE]",
        route: "read",
      },
      {
        ...changesFunctions,
        name: "load",
        arity: -3,
        flags: ["write", "denyoom", noscript],
        sharding: { request: "all_shards", response: "all_succeeded", scope: "shards" },
        summary: "Adds a library of functions",
        complexity: "O(N) where N is the length of the library",
        syntax: "[REPLACE] function-code",
      },
      {
        ...changesFunctions,
        name: "restore",
        arity: -3,
        flags: ["write", "denyoom", noscript],
        sharding: { request: "all_shards", response: "all_succeeded", scope: "shards" },
        summary: "Loads the libraries in a payload from FUNCTION DUMP",
        complexity: "O(N) where N is the length of all libraries",
        syntax: "serialized-value [FLUSH | APPEND | REPLACE]",
      },
      {
        name: "stats",
        arity: 2,
        flags: [noscript, "allow_busy"],
        reaches: "nothing",
        sharding: { request: "all_shards", response: "special", scope: "member" },
        summary: "Counts libraries and functions",
        complexity: "O(1)",
        route: "read",
      },
    ],
  },
  {
    ...container,
    name: "script",
    since: "2.6.0",
    summary: "Manages the cluster's cache of Lua scripts",
    queuedSince,
    subcommands: [
      {
        name: "debug",
        arity: 3,
        flags: [noscript],
        since: "3.2.0",
        summary: "Sets the mode of the script debugger, which kvorum does not have",
        complexity: "O(1)",
        syntax: "<YES | SYNC | NO>",
        queuedSince,
      },
      {
        name: "exists",
        arity: -3,
        flags: [noscript],
        reaches: "nothing",
        sharding: { request: "all_shards", response: "agg_logical_and", scope: "shards" },
        summary: "Checks which of the given scripts are cached",
        complexity: "O(N) where N is the number of scripts to check",
        syntax: "sha1 [sha1 ...]",
        route: "read",
      },
      {
        name: "flush",
        arity: -2,
        flags: [noscript],
        reaches: "nothing",
        sharding: { request: "all_nodes", response: "all_succeeded", scope: "shards" },
        summary: "Empties the script cache",
        complexity: "O(N) where N is the number of scripts",
        syntax: "[ASYNC | SYNC]",
        route: "write",
      },
      help("SCRIPT", { since: "5.0.0", queuedSince }),
      {
        name: "kill",
        arity: 2,
        flags: [noscript, "allow_busy"],
        sharding: { request: "all_shards", response: "one_succeeded" },
        summary: "Finds no running script to stop, because scripts are stopped at busy-reply-threshold",
        complexity: "O(1)",
        queuedSince,
      },
      {
        name: "load",
        arity: 3,
        flags: [noscript, "stale"],
        reaches: "nothing",
        pausesAsWrite: false,
        sharding: {
          request: "all_nodes",
          response: "all_succeeded",
          scope: "shards",
          repeatsAfterExec: true,
        },
        summary: "Caches a script without running it",
        complexity: "O(N) where N is the length of the script",
        syntax: "script",
        route: "write",
      },
    ],
  },
]);
