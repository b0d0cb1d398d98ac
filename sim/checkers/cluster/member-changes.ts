import type { LogIndex, NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** A leader that has just appended a configuration. */
export interface AppendedConfiguration {
  readonly node: NodeId;
  readonly term: Term;
  readonly index: LogIndex;
  /** The index of the previous configuration. */
  readonly before: LogIndex;
  readonly commitIndex: LogIndex;
  /** The term of the entry at `commitIndex`, or undefined if it is no longer known. */
  readonly commitTerm: Term | undefined;
}

/**
 * Point 2 of the checklist in sim/mutants/README.md: a leader makes one membership change at a time
 * (thesis 4.1), and none before an entry of its own term is committed (Ongaro 2015). Otherwise two
 * configurations with disjoint majorities could be in effect.
 */
export class MemberChanges implements Checker {
  readonly name = "member-changes";
  readonly #violations: Violations = new Violations(this.name);

  appended({ node, term, index, before, commitIndex, commitTerm }: AppendedConfiguration): void {
    const what = `${node}, which leads term ${term}, has changed the members by entry ${index}`;
    if (before > commitIndex)
      this.#violations.add(`${what}, and those of entry ${before} are not committed: ${commitIndex} is.`);
    if (commitTerm !== undefined && commitTerm !== term)
      this.#violations.add(`${what}, and has committed nothing of its term.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
