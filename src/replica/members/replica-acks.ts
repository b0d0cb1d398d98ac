import type { LogEnd, PeerMessage } from "../../peers/message.ts";
import type { LogIndex, NodeId } from "../../raft/types.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Condition } from "../condition.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Count } from "../contract.ts";

export interface ReplicaAcksParts {
  readonly id: NodeId;
  readonly boot: number;
  readonly consensus: Consensus;
  readonly condition: Condition;
  readonly progress: ApplyProgress;
}

interface Waiting {
  readonly index: LogIndex;
  readonly onCount: (others: number) => void;
  /** The count that was reported last. */
  others: number;
}

/**
 * The round number that marks a poll of the members' log positions as one for WAIT or the progress check. Polls
 * for quorum reads and writes are numbered from 1.
 */
export const noRound = 0;
const pollIntervalTicks = 2;
/** A follower may commit its write before the others do, so this many replies per WAIT are followed by an immediate poll. */
const quickPollsMax = 4;

/**
 * Implements the count for WAIT: the other members, including learners, that durably store all entries
 * applied here. A leader already knows this. Other nodes poll the members while a WAIT is pending. A member
 * never loses a committed entry, so old replies remain valid.
 */
export class ReplicaAcks {
  readonly #parts: ReplicaAcksParts;
  readonly #waiting = new Set<Waiting>();
  /** The index of the last committed entry that each member has reported as durable. */
  readonly #held = new Map<NodeId, LogIndex>();
  #ticksToPoll = 0;
  #quickPollsLeft = 0;

  constructor(parts: ReplicaAcksParts) {
    this.#parts = parts;
  }

  /** Starts a count. Calls `onCount` immediately, and again whenever the count grows, until `end` is called. */
  count(onCount: (others: number) => void): Count {
    const { index } = this.#parts.progress.applied;
    const waiting: Waiting = { index, onCount, others: this.#countHolders(index) };
    if (this.#waiting.size === 0) this.#ticksToPoll = 0;
    this.#quickPollsLeft = quickPollsMax;
    this.#waiting.add(waiting);
    onCount(waiting.others);
    this.#poll();
    return { end: () => void this.#waiting.delete(waiting) };
  }

  get isCounting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Reports counts that have grown. */
  report(): void {
    if (this.#waiting.size === 0) return;
    for (const waiting of this.#waiting) {
      const others = this.#countHolders(waiting.index);
      if (others <= waiting.others) continue;
      waiting.others = others;
      waiting.onCount(others);
    }
  }

  tick(): void {
    if (this.#waiting.size === 0) return;
    this.#poll();
    this.report();
  }

  /** Handles another member's reply to a poll. */
  answered({ from, boot, heldIndex }: LogEnd): void {
    if (boot !== this.#parts.boot) return;
    this.#held.set(from, heldIndex);
    this.report();
    if (this.#quickPollsLeft === 0 || ![...this.#waiting].some(({ index }) => index > heldIndex)) return;
    this.#quickPollsLeft--;
    this.#parts.consensus.send(this.#request(from));
  }

  #poll(): void {
    const { consensus, condition } = this.#parts;
    if (condition.hasFailed || consensus.leads || --this.#ticksToPoll > 0) return;
    this.#ticksToPoll = pollIntervalTicks;
    for (const to of this.#others(consensus)) consensus.send(this.#request(to));
  }

  #request(to: NodeId): PeerMessage {
    const { id, boot } = this.#parts;
    return { type: "logEndRequest", from: id, to, boot, round: noRound };
  }

  #countHolders(index: LogIndex): number {
    const { consensus, condition } = this.#parts;
    if (condition.hasFailed) return 0;
    const held = consensus.leads ? matchesOf(consensus) : this.#held;
    return this.#others(consensus).filter((id) => (held.get(id) ?? 0) >= index).length;
  }

  #others({ configuration }: Consensus): NodeId[] {
    return configuration.members.map(({ id }) => id).filter((id) => id !== this.#parts.id);
  }
}

function matchesOf(consensus: Consensus): Map<NodeId, LogIndex> {
  return new Map(consensus.status().peers.map(({ id, match }) => [id, match]));
}
