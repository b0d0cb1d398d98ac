import type { Mutant } from "./mutant.ts";

const oneReply = {
  rule: "Each command gets exactly one reply, in order, as from a single node.",
  foundBy: ["simulator"],
} as const;

/** Bugs in the order and number of a connection's replies. */
export const replies: readonly Mutant[] = [
  {
    name: "long-read-answered-twice",
    bug: "A queued read that continues in slices is reported as answered after its first slice too.",
    ...oneReply,
    file: "replica/read/read-queue.js",
    right: "this.#parts.longReads.add(origin, rest);",
    wrong: "{ this.#parts.longReads.add(origin, rest); origin.answered(); }",
  },
  {
    name: "overflow-unnoticed",
    bug: "A connection whose output has overflowed stays open if the command has removed its partial reply.",
    rule: "Every request gets a reply or a closed connection.",
    foundBy: ["simulator"],
    file: "server/connection/connection.js",
    right: "length + heldBytes === 0 && !overflowed",
    wrong: "length + heldBytes === 0",
  },
  {
    name: "error-overtakes-reply",
    bug: "A read that has timed out gets its error while an earlier write of its connection is unanswered.",
    rule: oneReply.rule,
    foundBy: ["simulator"],
    file: "replica/read/read-queue.js",
    right: "queued.after?.isDone === false",
    wrong: "queued.after?.isDone === false && queued.first.group.error === undefined",
  },
];
