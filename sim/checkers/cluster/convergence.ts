import type { LogIndex, NodeId, Role, Term } from "../../../src/raft/index.ts";
import { type Violation, Violations } from "../checker.ts";
import { type ClusterChecker, type Observation, showNode } from "./observation.ts";

interface NodeState {
  readonly node: NodeId;
  readonly boot: number;
  readonly role: Role;
  readonly term: Term;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
}

/**
 * Invariant 19: within the time limit after a quorum is healed, there is one leader that all healed nodes
 * follow, and all of them have applied everything that was committed at the time of healing.
 */
export class Convergence implements ClusterChecker {
  readonly name = "convergence";
  readonly #violations: Violations = new Violations(this.name);
  readonly #withinUs: number;
  readonly #nodeStates: Map<NodeId, NodeState> = new Map();
  #highest: LogIndex = 0;
  #goal:
    | { readonly nodes: () => readonly NodeId[]; readonly target: LogIndex; readonly until: number }
    | undefined;

  constructor(withinUs: number) {
    this.#withinUs = withinUs;
  }

  observe({ node, boot, role, term, commitIndex, appliedIndex }: Observation): void {
    this.#nodeStates.set(node, { node, boot, role, term, commitIndex, appliedIndex });
    this.#highest = Math.max(this.#highest, commitIndex);
  }

  /**
   * Records that these nodes, which include a quorum, and their links are fault-free from now on. `nodes`
   * returns an empty list while the membership is unknown.
   */
  healed(nodes: () => readonly NodeId[], at: number): void {
    this.#goal = { nodes, target: this.#highest, until: at + this.#withinUs };
  }

  /** Records that faults have resumed, which cancels the convergence deadline. */
  disturbed(): void {
    this.#goal = undefined;
  }

  /** Whether the cluster has converged or does not have to. Must be polled during the run and at its end. */
  isReached(now: number): boolean {
    if (this.#goal === undefined) return true;
    const { target, until } = this.#goal;
    const nodes = this.#goal.nodes();
    if (
      hasConverged(
        nodes.map((node) => this.#nodeStates.get(node)),
        target,
      )
    )
      this.#goal = undefined;
    else if (now > until) this.#fail(nodes, target);
    return this.#goal === undefined;
  }

  #fail(nodes: readonly NodeId[], target: LogIndex): void {
    this.#goal = undefined;
    const known = nodes.length > 0 ? nodes : [...this.#nodeStates.keys()];
    const lines = known.map((node) => showNodeState(node, this.#nodeStates.get(node)));
    this.#violations.add(
      `${nodes.join(", ") || "Members that nobody who leads knows"} were healed and have not converged within ${this.#withinUs} µs: one leader, the same term, \
and ${target} applied. ${lines.join("; ")}.`,
    );
  }

  finish(): readonly Violation[] {
    if (this.#goal !== undefined) this.#fail(this.#goal.nodes(), this.#goal.target);
    return this.#violations.all;
  }
}

function hasConverged(nodeStates: readonly (NodeState | undefined)[], target: LogIndex): boolean {
  const leaders = nodeStates.filter((nodeState) => nodeState?.role === "leader");
  const [leader] = leaders;
  if (leader === undefined || leaders.length > 1) return false;
  return nodeStates.every((one) => one?.term === leader.term && one.appliedIndex >= target);
}

function showNodeState(node: NodeId, nodeState: NodeState | undefined): string {
  if (nodeState === undefined) return `${node} was never seen`;
  const { role, term, commitIndex, appliedIndex } = nodeState;
  return `${showNode(nodeState)} is ${role} in term ${term}, committed ${commitIndex}, applied ${appliedIndex}`;
}
