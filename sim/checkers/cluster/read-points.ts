import type { LogIndex, NodeId } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** A linearizable read that a node executed. */
export interface ReadPoint {
  readonly node: NodeId;
  /** A description of the read. */
  readonly what: string;
  /** The node's applied index when it executed the read. */
  readonly appliedIndex: LogIndex;
  /** The highest index that any node considered committed when the request arrived. */
  readonly committedBefore: LogIndex;
}

/**
 * Point 11 of the checklist in sim/mutants/README.md: a linearizable read sees everything that was
 * committed on any node when it was requested (thesis 6.4). This is stricter than what a client can observe,
 * so it detects an invalid ReadIndex round even if no client missed a write.
 */
export class ReadPoints implements Checker {
  readonly name = "read-points";
  readonly #violations: Violations = new Violations(this.name);

  read({ node, what, appliedIndex, committedBefore }: ReadPoint): void {
    if (appliedIndex < committedBefore)
      this.#violations.add(
        `${node} answered ${what} with entries up to ${appliedIndex}, and ${committedBefore} was committed before it was asked.`,
      );
  }

  /** A linearizable read must see the time at which it arrived, or it could return a key that had expired by then. */
  readAt(node: NodeId, what: string, timeMs: number, arrivalMs: number): void {
    if (timeMs < arrivalMs)
      this.#violations.add(
        `${node} answered ${what} as of ${timeMs}, although it arrived at cluster time ${arrivalMs}.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
