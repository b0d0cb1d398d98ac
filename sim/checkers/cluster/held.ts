import type { LogIndex, NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { holdsDurably, type Logs } from "./logs.ts";

/** A leader's record of one member's replication progress. */
export interface Counted {
  readonly node: NodeId;
  readonly term: Term;
  readonly peer: NodeId;
  /** The incarnation that the leader's configuration names. */
  readonly incarnation: string;
  readonly match: LogIndex;
  /** The term of the leader's own entry at `match`, or undefined if it is compacted. */
  readonly matchTerm: Term | undefined;
  /** The member's current term. If it is later, another leader may have truncated the member's log. */
  readonly peerTerm: Term;
}

/**
 * Part of invariant 7: the entry at the match index that a leader records for a member is on that member's
 * disk and equals the leader's own. The commit index is computed from these numbers (paper, figure 2:
 * matchIndex).
 */
export class Held implements Checker {
  readonly name = "held";
  readonly #violations: Violations = new Violations(this.name);
  readonly #logs: Logs;

  constructor(logs: Logs) {
    this.#logs = logs;
  }

  /**
   * Must be called when the leader has updated a match index, after all nodes have been observed. Returns
   * false if the member's disk has not been observed yet, in which case it must be called again.
   */
  counted({ node, term, peer, incarnation, match, matchTerm, peerTerm }: Counted): boolean {
    if (match === 0 || matchTerm === undefined || peerTerm > term) return true;
    const log = this.#logs.nodes.get(peer);
    if (log?.incarnation !== incarnation) return false;
    if (holdsDurably(log, match, matchTerm)) return true;
    this.#violations.add(
      `${node}, which leads term ${term}, counts on ${peer} for its entry ${match} of term ${matchTerm}, which is not on that disk.`,
    );
    return true;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
