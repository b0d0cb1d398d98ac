import type { LogIndex, NodeId, Role, Term } from "../../../src/raft/index.ts";
import type { Checker } from "../checker.ts";
import type { LogChange } from "./logs.ts";

/**
 * A consistent view of a node's internal state after a step. The log is Raft's in-memory log, which may be
 * ahead of the disk. Checkers copy the values that they need, so the same object may be passed repeatedly.
 */
export interface Observation {
  readonly node: NodeId;
  /** An id that changes whenever the node starts with an empty data directory. */
  readonly incarnation: string;
  /** The number of times that the node has started. */
  readonly boot: number;
  readonly role: Role;
  readonly term: Term;
  readonly vote: NodeId | undefined;
  /** Term and vote as a crash at this moment would leave them. */
  readonly durableTerm: Term;
  readonly durableVote: NodeId | undefined;
  readonly firstIndex: LogIndex;
  /** The last index that would survive a crash at this moment. */
  readonly stableIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** Returns an entry's term, or undefined if the index is compacted or beyond the end of the log. */
  termOf(index: LogIndex): Term | undefined;
  /**
   * Returns a hash of the entry's kind and payload, for any index from firstIndex to lastIndex. Called once
   * per entry.
   */
  hashOf(index: LogIndex): string | undefined;
}

/**
 * A checker that observes every node after every step, along with the changes to its log since the last
 * observation.
 */
export interface ClusterChecker extends Checker {
  observe(observation: Observation, change: LogChange): void;
}

/** "n2 (boot 3)" */
export function showNode({ node, boot }: { readonly node: NodeId; readonly boot: number }): string {
  return `${node} (boot ${boot})`;
}
