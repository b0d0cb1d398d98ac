import { reached } from "../../base/reached.ts";
import type { LogEnd, LogEndRequest, PeerMessage } from "../../peers/message.ts";
import type { LogIndex, NodeId } from "../../raft/types.ts";
import type { ReadGroup } from "./read-group.ts";

/** This node's identity, log position and view of the configuration. */
export interface OwnState {
  readonly id: NodeId;
  readonly boot: number;
  /** The voters of the last configuration that is applied here. */
  readonly voters: readonly NodeId[];
  readonly configurationIndex: LogIndex;
  /** Index of the last configuration in the log, committed or not. */
  readonly knownConfigurationIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The last entry that is committed and durable here. */
  readonly heldIndex: LogIndex;
}

/**
 * Polls the voters for their last log index, in rounds, on behalf of quorum reads and writes. N is the number
 * of voters, R the read quorum and W the write quorum.
 *
 * - A quorum read must see every acknowledged write. W voters store each of them and W + R > N, so at least
 *   one of any R voters does. The read may be answered once this node has applied the highest index that R
 *   voters reported in **one** round that began after the read arrived. A later round may yield a lower
 *   index, if an earlier one saw entries that are never committed.
 * - A write with quorum W is answered when W voters report it as committed and durable.
 *
 * A reply is ignored if the voter has a newer configuration than this node, committed or not, because later
 * writes may be on voters that were not asked. If that configuration is committed, every majority includes
 * such a voter. All replies are ignored while this node has an unapplied configuration in its log, because a
 * new member may have replaced a voter that lost its disk and reply under the same ID.
 */
export class QuorumRounds {
  readonly #own: () => OwnState;
  readonly #send: (message: PeerMessage) => void;
  readonly #reads = new Set<ReadGroup>();
  #round = 0;
  /** Index of the configuration whose voters were asked. */
  #configurationIndex: LogIndex = 0;
  #replies = new Map<NodeId, { lastIndex: LogIndex; heldIndex: LogIndex }>();
  /** The groups of reads that wait for the current round. */
  #roundReads: ReadGroup[] = [];

  constructor(own: () => OwnState, send: (message: PeerMessage) => void) {
    this.#own = own;
    this.#send = send;
  }

  /** Makes `group` wait for a round with `group.quorum` voters. */
  want(group: ReadGroup): void {
    this.#reads.add(group);
  }

  /**
   * Starts a polling round if a read is waiting, or if `isWriteWaiting` says that a write is waiting for its
   * quorum. Unanswered reads from earlier rounds join it.
   */
  begin(isWriteWaiting: boolean): void {
    for (const group of this.#reads) if (!group.needsIndex) this.#reads.delete(group);
    this.#roundReads = [];
    if (this.#reads.size === 0 && !isWriteWaiting) return;
    const { id, boot, voters, lastIndex, heldIndex, configurationIndex, knownConfigurationIndex } =
      this.#own();
    this.#round++;
    this.#configurationIndex = configurationIndex;
    this.#replies = new Map();
    if (knownConfigurationIndex !== configurationIndex) {
      reached("round-waits-for-members");
      return;
    }
    this.#roundReads = [...this.#reads];
    if (voters.includes(id)) this.#replies.set(id, { lastIndex, heldIndex });
    for (const to of voters) {
      if (to !== id) this.#send({ type: "logEndRequest", from: id, to, boot, round: this.#round });
    }
    this.#resolveReads();
  }

  requested({ from, boot, round }: LogEndRequest): void {
    const { id, lastIndex, heldIndex, knownConfigurationIndex: configurationIndex } = this.#own();
    const reply = { boot, round, lastIndex, heldIndex, configurationIndex };
    this.#send({ type: "logEnd", from: id, to: from, ...reply });
  }

  /** Handles a voter's reply. Returns whether any reads have received their read index. */
  answered({ from, boot, round, lastIndex, heldIndex, configurationIndex }: LogEnd): boolean {
    const own = this.#own();
    if (boot !== own.boot || round !== this.#round || !own.voters.includes(from)) {
      reached("late-round-answer");
      return false;
    }
    // The configuration has changed since the round began. The next round asks the new voters.
    if (this.#configurationIndex !== own.configurationIndex) return false;
    if (this.#configurationIndex !== own.knownConfigurationIndex) return false;
    if (configurationIndex > own.configurationIndex) {
      reached("round-spoiled-by-newer-members");
      return false;
    }
    this.#replies.set(from, { lastIndex, heldIndex });
    return this.#resolveReads();
  }

  /** Returns the highest index that at least `count` voters hold, according to the replies of this round. */
  heldBy(count: number): LogIndex {
    const held = [...this.#replies.values()].map(({ heldIndex }) => heldIndex).sort((a, b) => b - a);
    return held[count - 1] ?? 0;
  }

  #resolveReads(): boolean {
    let highest = 0;
    for (const { lastIndex } of this.#replies.values()) highest = Math.max(highest, lastIndex);
    const majority = Math.floor(this.#own().voters.length / 2) + 1;
    const complete = this.#roundReads.filter(
      (group) => this.#replies.size >= Math.max(group.quorum, majority),
    );
    for (const group of complete) group.readIndex = Math.min(group.readIndex, highest);
    this.#roundReads = this.#roundReads.filter((group) => !complete.includes(group));
    return complete.length > 0;
  }
}
