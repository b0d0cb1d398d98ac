import type { LogIndex, NodeId } from "../../../src/raft/index.ts";
import { simLimits } from "../../limits.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** A session write that a node executed, as opposed to returning a stored reply. */
export interface ExecutedWrite {
  readonly node: NodeId;
  readonly index: LogIndex;
  readonly session: string;
  readonly sequence: number;
}

/**
 * Invariant 14, checked inside the nodes: only one attempt of a write is executed, and it is the same one on
 * every node.
 */
export class Once implements Checker {
  readonly name = "once";
  readonly #violations: Violations = new Violations(this.name);
  readonly #indexes: Map<string, { readonly index: LogIndex; readonly node: NodeId }> = new Map();

  executedWrite({ node, index, session, sequence }: ExecutedWrite): void {
    const name = `${session}/${sequence}`;
    const first = this.#indexes.get(name);
    if (first === undefined) {
      this.#indexes.set(name, { index, node });
      if (this.#indexes.size > simLimits.entriesKept)
        this.#indexes.delete(this.#indexes.keys().next().value!);
    } else if (first.index !== index)
      this.#violations.add(
        `Write ${sequence} of session ${session} was executed twice: at index ${first.index} by ${first.node}, and \
at index ${index} by ${node}.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
