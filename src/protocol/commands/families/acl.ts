import type { CommandDefinition } from "../definition.ts";
import { container, family, help } from "../family.ts";

/**
 * Fields shared by the ACL subcommands. MULTI can queue them from engine version 7 (the version of the
 * command semantics that introduced users).
 */
const commonFields = { since: "6.0.0", queuedSince: 7 } as const;
const forAll = { ...commonFields, flags: ["noscript", "loading", "stale"] } as const;
const forAdmins = { ...commonFields, flags: ["admin", "noscript", "loading", "stale"] } as const;

export const aclDefinitions: readonly CommandDefinition[] = family("server", [
  {
    ...commonFields,
    ...container,
    name: "acl",
    summary: "Manages users and their permissions",
    subcommands: [
      {
        ...forAll,
        name: "cat",
        arity: -2,
        summary: "Lists the command categories, or the commands in one category",
        complexity: "O(1)",
        syntax: "[categoryname]",
      },
      {
        ...forAdmins,
        name: "deluser",
        arity: -3,
        sharding: { request: "all_nodes", response: "all_succeeded" },
        needsUsers: "always",
        summary: "Deletes users and disconnects their clients",
        complexity: "O(N) where N is the number of users",
        syntax: "username [username ...]",
      },
      {
        ...forAdmins,
        name: "dryrun",
        arity: -4,
        since: "7.0.0",
        summary: "Checks whether a user may execute a command, without executing it",
        complexity: "O(1)",
        syntax: "username command [arg [arg ...]]",
        secret: { from: 3, are: "command" },
      },
      {
        ...forAll,
        name: "genpass",
        arity: -2,
        summary: "Generates a secure random password",
        complexity: "O(1)",
        syntax: "[bits]",
      },
      {
        ...forAdmins,
        name: "getuser",
        arity: 3,
        summary: "Shows the rules of a user",
        complexity: "O(N) where N is the number of its rules",
        syntax: "username",
      },
      help("ACL", { queuedSince: 7 }),
      {
        ...forAdmins,
        name: "list",
        arity: 2,
        summary: "Shows all users with their rules",
        complexity: "O(N) where N is the number of users",
      },
      {
        ...forAdmins,
        name: "load",
        arity: 2,
        needsUsers: "always",
        summary: "Replaces the users of the cluster with those in this node's aclfile",
        complexity: "O(N) where N is the number of users",
      },
      {
        ...forAdmins,
        name: "log",
        arity: -2,
        summary: "Shows the most recently denied commands and logins",
        complexity: "O(N) where N is the number of entries shown",
        syntax: "[count | RESET]",
      },
      {
        name: "resttoken",
        since: "kvorum",
        arity: 4,
        flags: ["noscript", "no_multi", "stale"],
        summary: "Checks a user's password, and returns the token for the REST API",
        complexity: "O(1)",
        syntax: "username password",
        secret: { from: 2 },
      },
      {
        ...forAdmins,
        name: "save",
        arity: 2,
        sharding: { request: "all_nodes", response: "all_succeeded" },
        needsUsers: "always",
        summary: "Writes the users of the cluster to this node's aclfile",
        complexity: "O(N) where N is the number of users",
      },
      {
        ...forAdmins,
        name: "setuser",
        arity: -3,
        sharding: { request: "all_nodes", response: "all_succeeded" },
        needsUsers: "always",
        summary: "Creates a user or changes its rules",
        complexity: "O(N) where N is the number of rules",
        syntax: "username [rule [rule ...]]",
        secret: { from: 2 },
      },
      {
        ...forAdmins,
        name: "users",
        arity: 2,
        summary: "Lists the names of all users",
        complexity: "O(N) where N is the number of users",
      },
      {
        ...forAll,
        name: "whoami",
        arity: 2,
        summary: "Returns the name of the connection's user",
        complexity: "O(1)",
      },
    ],
  },
]);
