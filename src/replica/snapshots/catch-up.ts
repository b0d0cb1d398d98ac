import type { Engine } from "../../engine/engine.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { BacklogReport } from "../../peers/message.ts";
import type { LogIndex } from "../../raft/types.ts";
import type { ReplayCost } from "../apply/replay-cost.ts";
import type { Member } from "../member.ts";

export interface CatchUpParts {
  readonly engine: Engine;
  readonly member: Member;
  readonly directory: DataDirectory;
  readonly cost: ReplayCost;
}

/** The part of the replay limit that a follower spends on a backlog before each report. */
const reportShare = 0.2;

/**
 * Lets a follower load a snapshot instead of applying a backlog of expensive entries. Raft sends a snapshot only
 * to a member that lacks entries, but small entries are received long before they are applied.
 *
 * The follower cannot know what an entry costs before it has applied it. So it reports its position, and the
 * leader decides. A follower that is merely as busy as the leader gets no snapshot.
 */
export class CatchUp {
  readonly #parts: CatchUpParts;
  /** The commit index and `ReplayCost.totalMs` when the current measurement began. */
  #targetIndex: LogIndex = 0;
  #startMs = 0;
  #hasReported = false;

  constructor(parts: CatchUpParts) {
    this.#parts = parts;
  }

  /** Reports a lasting backlog to the leader. Must be called periodically. */
  tick(): void {
    const { member, directory, cost } = this.#parts;
    const { consensus, appliedIndex: index } = member;
    if (index < this.#targetIndex) {
      if (cost.totalMs - this.#startMs < Math.max(cost.limitMs * reportShare, cost.loadMs)) return;
      const { leaderId: to } = consensus;
      if (to === undefined || consensus.leads) return;
      const spentMs = Math.round(cost.msAfter(index));
      consensus.send({ type: "backlogReport", from: directory.identity.nodeId, to, index, spentMs });
      this.#hasReported = true;
    } else if (index >= consensus.commitIndex) this.#hasReported = false;
    this.#targetIndex = consensus.commitIndex;
    this.#startMs = cost.totalMs;
  }

  /** Sends the newest snapshot to a follower that could not reach this leader's state within the replay limit. */
  reported({ from, index, spentMs }: BacklogReport): void {
    const { member, directory, cost } = this.#parts;
    const isFarBehind = cost.msAfter(index) - spentMs > cost.limitMs * (1 - reportShare);
    if (isFarBehind && index < (directory.snapshots.newest()?.index ?? 0))
      member.consensus.sendSnapshot(from);
  }

  /** Whether to load a received snapshot that ends at `index`, although the log has its entries. */
  wants(index: LogIndex): boolean {
    const { member, engine } = this.#parts;
    // The founders of a new shard must apply the entry that freezes its slots.
    const isSplitting = engine.shard.ownership.split !== undefined;
    return this.#hasReported && index > member.appliedIndex && !member.consensus.leads && !isSplitting;
  }
}
