import type { Mutant } from "./mutant.ts";

/** The state check must not raise an alarm among members that have the same state. */
export const stateCheck: readonly Mutant[] = [
  {
    name: "hash-at-a-later-index",
    bug: "A member that has already applied later entries hashes its current state instead of missing the round.",
    rule: "Members compare their state at the same log index (src/replica/state-check/state-check.ts).",
    foundBy: ["simulator"],
    file: "replica/state-check/state-check.js",
    right: "isExact && member.appliedTerm === term",
    wrong: "true",
  },
];
