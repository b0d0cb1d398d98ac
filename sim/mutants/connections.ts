import type { Mutant } from "./mutant.ts";

const watchRule = "EXEC executes only if the client's WATCH is in force, and the key is unchanged.";

/** Bugs in the state that a connection keeps: its watched keys and its read mode. */
export const connections: readonly Mutant[] = [
  {
    name: "failed-watch-ignored",
    bug: "After a WATCH that has failed, EXEC executes its transaction without a guard.",
    rule: watchRule,
    foundBy: ["simulator"],
    file: "server/connection/transactions.js",
    right: "state.transaction.isBroken = !state.watched.isComplete;",
    wrong: "",
  },
  {
    name: "transient-key-unnoticed",
    bug: "EXEC succeeds although a watched key was created, read and deleted again.",
    rule: watchRule,
    foundBy: ["simulator"],
    file: "server/missing-keys.js",
    right: "watched.revision = Number.MAX_SAFE_INTEGER;",
    wrong: "",
  },
  {
    name: "max-lag-ignored",
    bug: "A stale read is answered locally however old the member's data is.",
    rule: "A read with MAXLAG sees every write that was acknowledged longer ago than that.",
    foundBy: ["simulator"],
    file: "replica/read/reads.js",
    right: "clock.monotonicMs() - freshMs <= readLagMs",
    wrong: "true",
  },
];
