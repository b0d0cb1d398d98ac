import type { NodeId } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** Invariant 20: a node with corrupt data does not participate until it is repaired. */
export class Quarantine implements Checker {
  readonly name = "quarantine";
  readonly #violations: Violations = new Violations(this.name);
  readonly #damaged: Map<NodeId, string> = new Map();

  /** Records that the node's disk was corrupted in a way that it must detect at its next start. */
  damaged(node: NodeId, how: string): void {
    this.#damaged.set(node, how);
  }

  /** Records that the node got a new data directory, or its original data back. */
  repaired(node: NodeId): void {
    this.#damaged.delete(node);
  }

  /** Records an action that others rely on, such as "voted for n2 in term 5" or "answered a read". */
  acted(node: NodeId, what: string): void {
    const how = this.#damaged.get(node);
    if (how !== undefined) this.#violations.add(`${node} ${what}, though its disk was damaged: ${how}.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
