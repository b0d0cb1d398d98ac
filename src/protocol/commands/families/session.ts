import { Arguments } from "../../arguments.ts";
import type { Command, CommandDefinition, CommandFlag } from "../definition.ts";
import { container, family, help } from "../family.ts";

const flags: readonly CommandFlag[] = ["write", "noscript", "no_multi"];
const own = { since: "kvorum", complexity: "O(1)" } as const;

/**
 * Number of arguments before the wrapped write in `SESSION ID session-id sequence lowest-sequence command …`.
 */
export const sessionPrefixLength = 5;

/**
 * Commands for client sessions, which number writes so that each is applied exactly once, however often it is
 * sent. Implemented in engine/commands/internal/sessions.ts.
 */
export const sessionDefinitions: readonly CommandDefinition[] = family("transactions", [
  {
    ...own,
    ...container,
    name: "session",
    summary: "Manages sessions, which number writes so that each is applied once even if it is retried",
    subcommands: [
      help("SESSION"),
      {
        ...own,
        name: "open",
        arity: 3,
        usesDatabases: "none",
        flags: [...flags, "fast"],
        reaches: "nothing",
        sharding: { scope: "member" },
        cost: "request",
        summary: "Opens a session that expires after the given idle time, and returns its id",
        syntax: "milliseconds",
        session: "opens",
      },
      {
        ...own,
        name: "id",
        arity: -6,
        usesDatabases: "none",
        flags: [...flags, "movablekeys"],
        reaches: "nothing",
        sharding: { scope: "member" },
        prefix: "session",
        cost: "nested",
        summary:
          "Executes a write or EXEC under a session's sequence number; a retry returns the original reply",
        complexity: "Depends on the write",
        syntax: "session-id sequence lowest-sequence command [arg [arg ...]]",
        wrappedCommandAt: sessionPrefixLength,
        session: "names",
      },
      {
        ...own,
        name: "close",
        arity: 3,
        usesDatabases: "none",
        flags: [...flags, "fast"],
        reaches: "nothing",
        sharding: { scope: "member" },
        cost: "request",
        summary: "Closes a session and discards its stored replies",
        syntax: "session-id",
        session: "names",
      },
    ],
  },
]);

/** Returns the arguments of `Command.numbered`, as a view of those of its SESSION ID. */
export function numberedArguments(args: Arguments, view: Arguments = new Arguments()): Arguments {
  view.takeRest(args, sessionPrefixLength);
  return view;
}

/**
 * Whether SESSION ID may wrap a command: a write or EXEC. Reads need no sequence number, since repeating them
 * is harmless.
 */
export function mayBeNumbered({ isWrite, insideMulti, flags }: Command): boolean {
  return insideMulti === "commit" || (isWrite && !flags.includes("no_multi"));
}
