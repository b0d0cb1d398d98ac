import type { Mutant } from "./mutant.ts";

const inCommands = {
  rule: "Each command gets exactly one reply, in order, as from a single node.",
  foundBy: ["simulator"],
  run: { commands: 30 },
} as const;

/** Bugs in the order and number of a connection's replies. */
export const replies: readonly Mutant[] = [
  {
    name: "long-read-answered-twice",
    bug: "Another member's entry completes a sliced read, which its own batch then executes again.",
    ...inCommands,
    file: "replica/apply/apply-loop.js",
    right: "next?.isReadOnly && next.isBegun",
    wrong: "false",
  },
];
