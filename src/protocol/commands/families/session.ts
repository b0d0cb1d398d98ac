import { family } from "../family.ts";
import type { Command, CommandFlag, CommandRow } from "../row.ts";

const flags: readonly CommandFlag[] = ["write", "noscript", "no_multi"];
const own = { since: "kvorum", complexity: "O(1)" } as const;

/** Number of arguments of SESSION ID before the write. */
export const numberArguments = 5;

/** Commands for writes that are applied exactly once, however often a client sends them: engine/commands/sessions.ts. */
export const sessionRows: readonly CommandRow[] = family("transactions", [
  {
    ...own,
    name: "session",
    arity: -2,
    flags: [],
    summary: "Numbers writes, so that each is applied once however often it is sent",
    complexity: "Depends on the subcommand",
    syntax: "",
    route: "local",
    subcommands: [
      {
        ...own,
        name: "help",
        arity: 2,
        flags: ["loading", "stale"],
        summary: "Lists the subcommands of SESSION",
        syntax: "",
        route: "local",
      },
      {
        ...own,
        name: "open",
        arity: 3,
        flags: [...flags, "fast"],
        reaches: "nothing",
        summary: "Opens a session that expires when it is not used for so long, and gives its id",
        syntax: "milliseconds",
        session: "opens",
        route: "write",
      },
      {
        ...own,
        name: "id",
        arity: -6,
        flags: [...flags, "movablekeys"],
        reaches: "nothing",
        summary:
          "Carries out a write, or EXEC, under a number of a session, unless that was done before: then gives its reply",
        complexity: "Depends on the write",
        syntax: "session-id sequence lowest-sequence command [arg [arg ...]]",
        route: "write",
        carriesAt: numberArguments,
        session: "names",
      },
      {
        ...own,
        name: "close",
        arity: 3,
        flags: [...flags, "fast"],
        reaches: "nothing",
        summary: "Closes a session and drops its replies",
        syntax: "session-id",
        session: "names",
        route: "write",
      },
    ],
  },
]);

/** Whether SESSION ID may number a command: a write or EXEC. Reads need no number, since repeating them is harmless. */
export function mayBeNumbered({ isWrite, insideMulti, flags }: Command): boolean {
  return insideMulti === "commit" || (isWrite && !flags.includes("no_multi"));
}
