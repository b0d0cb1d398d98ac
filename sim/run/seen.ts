import type { Configuration } from "../../src/raft/configuration.ts";
import type { NodeStatus } from "../../src/raft/raw-node.ts";
import type { HardState, LogIndex, NodeId } from "../../src/raft/types.ts";
import type { NodeProcess } from "./node.ts";

/** A node's state when it was last shown to the checkers, and the step count of its process. */
export class Seen {
  nodeProcess: NodeProcess | undefined;
  steps = -1;
  /**
   * Whether a snapshot has replaced its log but not yet its engine state, so the last observation is
   * outdated.
   */
  isLoading = false;
  /** The last term in which it was seen to lead. */
  ledTerm = 0;
  role = "";
  vote: string | undefined;
  saved: HardState | undefined;
  configuration: Configuration | undefined;
  configurationIndex: LogIndex = 0;
  /** For a leader, the term, incarnation and match index that were last seen for each member. */
  readonly counted: Map<NodeId, string> = new Map();
  readonly numbers: Float64Array = new Float64Array(7);

  /** Whether anything has changed since the last call. */
  differs({ log, member, saved }: NodeProcess, { role, term, vote, applyIndex }: NodeStatus): boolean {
    const { firstIndex, stableIndex, lastIndex, lastTerm } = log!;
    const { numbers } = this;
    const isSame =
      role === this.role &&
      vote === this.vote &&
      saved === this.saved &&
      numbers[0] === term &&
      numbers[1] === firstIndex &&
      numbers[2] === stableIndex &&
      numbers[3] === lastIndex &&
      numbers[4] === lastTerm &&
      numbers[5] === applyIndex &&
      numbers[6] === member!.appliedIndex;
    if (isSame) return false;
    this.role = role;
    this.vote = vote;
    this.saved = saved;
    numbers.set([term, firstIndex, stableIndex, lastIndex, lastTerm, applyIndex, member!.appliedIndex]);
    return true;
  }
}
