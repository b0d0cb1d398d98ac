import type { LocalHandler } from "../context.ts";

/** The scripting commands that are handled locally. All others are executed by the engine. */
export const scriptHandlers: Readonly<Record<string, LocalHandler>> = {
  // There is never a script to kill, because a script finishes before another command is read.
  "script|kill": ({ out }) => out.error("NOTBUSY No scripts in execution right now."),
  "function|kill": ({ out }) => out.error("NOTBUSY No scripts in execution right now."),
  "script|debug": ({ out }, args) => {
    if (args.is(2, "no")) out.ok();
    else if (args.is(2, "yes") || args.is(2, "sync")) out.error("ERR kvorum has no debugger for scripts");
    else out.error("ERR Use SCRIPT DEBUG YES/SYNC/NO");
  },
};
