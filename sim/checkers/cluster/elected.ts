import type { NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

interface Votes {
  readonly term: Term;
  readonly from: Set<NodeId>;
}

/**
 * Point 22 of the checklist in sim/mutants/README.md: a leader has the votes of a majority of the voters
 * in the last configuration in its own log, committed or not (thesis 4.1).
 */
export class Elected implements Checker {
  readonly name = "elected";
  readonly #violations: Violations = new Violations(this.name);
  /** The votes that each process received in its latest term. */
  readonly #votes: WeakMap<object, Votes> = new WeakMap();

  /** Records a granted vote that has arrived. */
  given(process: object, from: NodeId, term: Term): void {
    let votes = this.#votes.get(process);
    if (votes === undefined || votes.term < term) {
      votes = { term, from: new Set() };
      this.#votes.set(process, votes);
    }
    if (votes.term === term) votes.from.add(from);
  }

  /** Checks a node that has just become leader. Its own vote counts without a message. */
  leads(process: object, node: NodeId, term: Term, voters: readonly NodeId[]): void {
    const votes = this.#votes.get(process);
    const given = voters.filter((id) => id === node || (votes?.term === term && votes.from.has(id)));
    if (given.length > voters.length / 2) return;
    this.#violations.add(
      `${node} leads term ${term} with the votes of ${given.join(", ") || "nobody"}, and the voters are ${voters.join(", ")}.`,
    );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
