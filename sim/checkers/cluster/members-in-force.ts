import type { LogIndex, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { type Observation, showNode } from "./observation.ts";

/** A configuration entry. */
interface Stored {
  readonly index: LogIndex;
  readonly term: Term;
  readonly members: string;
  isCommitted: boolean;
}

/**
 * Points 2 and 25 of the checklist in sim/mutants/README.md: a node uses the last configuration in its
 * log, committed or not, or that of its snapshot if the log has none (thesis 4.1). A snapshot contains the
 * configuration that was committed at its index.
 */
export class MembersInForce implements Checker {
  readonly name = "members-in-force";
  readonly #violations: Violations = new Violations(this.name);
  /** Configuration entries, sorted by index and then by when they were first seen. */
  readonly #stored: Stored[] = [];
  readonly #first: string;

  /** `first` is the initial membership. */
  constructor(first: string) {
    this.#first = first;
  }

  /** Records a configuration entry that is in some node's log. */
  stored(index: LogIndex, term: Term, members: string): void {
    if (this.#stored.some((known) => known.index === index && known.term === term)) return;
    const at = this.#stored.findLastIndex((known) => known.index <= index) + 1;
    this.#stored.splice(at, 0, { index, term, members, isCommitted: false });
  }

  /**
   * Records that a node applied this configuration entry. The entry may be compacted before the node is next
   * observed, in which case this is the only evidence that it was committed.
   */
  applied(index: LogIndex, members: string): void {
    for (const stored of this.#stored)
      if (stored.index === index && stored.members === members) stored.isCommitted = true;
  }

  /**
   * Checks the members that a node uses. Must be called after it was observed, with its whole log on disk.
   */
  usesConfiguration(observation: Observation, members: string): void {
    const { lastIndex, commitIndex } = observation;
    for (const stored of this.#stored)
      if (stored.index <= commitIndex && observation.termOf(stored.index) === stored.term)
        stored.isCommitted = true;
    // The node has not received anything yet.
    if (lastIndex === 0 && members === "") return;
    const right = this.#rightFor(observation);
    if (members !== right)
      this.#violations.add(
        `${showNode(observation)} goes by the members ${members || "(none)"}; its log to ${lastIndex} says ${right}.`,
      );
  }

  #rightFor(observation: Observation): string {
    const { firstIndex } = observation;
    const stored = this.#stored.findLast(({ index, term, isCommitted }) =>
      index >= firstIndex ? observation.termOf(index) === term : isCommitted,
    );
    return stored?.members ?? this.#first;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
