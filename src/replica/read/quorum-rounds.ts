import { reached } from "../../base/reached.ts";
import type { LogEnd, LogEndRequest, PeerMessage } from "../../peers/message.ts";
import type { LogIndex, NodeId } from "../../raft/types.ts";
import type { Batch } from "../write/batch.ts";

/** What this node knows about itself and the members. */
export interface OwnState {
  readonly id: NodeId;
  readonly boot: number;
  /** Voters of the last configuration that is applied here. */
  readonly voters: readonly NodeId[];
  readonly configurationIndex: LogIndex;
  /** Index of the last configuration in the log, committed or not. */
  readonly knownConfigurationIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The last entry that is committed, and durable here. */
  readonly heldIndex: LogIndex;
}

/**
 * Asks the voters where their logs end, in rounds, while reads or writes wait for the answers:
 *
 * - A quorum read has to see every acknowledged write. W voters hold each of them, and W + R > N, so at least one of any R
 *   voters does. The read may be answered when everything is applied that R voters had in **one** round begun after the read
 *   came. A later round may end at a lower entry, if an earlier one met entries that are never committed.
 * - A write that wants W voters is answered when W voters say that they hold it committed.
 *
 * An answer does not count if the voter knows newer members than this node, committed or not: later writes may be on voters
 * that were not asked. If those members are committed, no majority without such a voter is left. No answer counts while this
 * node itself has newer members in its log: one of them may have replaced a voter that has lost its disk, and answer in its
 * place.
 */
export class QuorumRounds {
  readonly #own: () => OwnState;
  readonly #send: (message: PeerMessage) => void;
  readonly #reads = new Set<Batch>();
  #round = 0;
  /** Index of the configuration whose voters were asked. */
  #configurationIndex: LogIndex = 0;
  #answers = new Map<NodeId, { lastIndex: LogIndex; heldIndex: LogIndex }>();
  /** Batches of reads that wait for this round. */
  #asking: Batch[] = [];

  constructor(own: () => OwnState, send: (message: PeerMessage) => void) {
    this.#own = own;
    this.#send = send;
  }

  /** Makes `batch` wait for a round with `batch.readQuorum` voters. */
  want(batch: Batch): void {
    this.#reads.add(batch);
  }

  /** Begins a round if a read waits, or a write (`isHoldWanted`). Reads of earlier rounds wait for this one too. */
  begin(isHoldWanted: boolean): void {
    for (const batch of this.#reads) if (batch.isDone) this.#reads.delete(batch);
    if (this.#reads.size === 0 && !isHoldWanted) return;
    const { id, boot, voters, lastIndex, heldIndex, configurationIndex, knownConfigurationIndex } =
      this.#own();
    this.#round++;
    this.#configurationIndex = configurationIndex;
    this.#answers = new Map();
    this.#asking = [];
    if (knownConfigurationIndex !== configurationIndex) {
      reached("round-waits-for-members");
      return;
    }
    this.#asking = [...this.#reads];
    if (voters.includes(id)) this.#answers.set(id, { lastIndex, heldIndex });
    for (const to of voters) {
      if (to !== id) this.#send({ type: "logEndRequest", from: id, to, boot, round: this.#round });
    }
    this.#judge();
  }

  requested({ from, boot, round }: LogEndRequest): void {
    const { id, lastIndex, heldIndex, knownConfigurationIndex: configurationIndex } = this.#own();
    const reply = { boot, round, lastIndex, heldIndex, configurationIndex };
    this.#send({ type: "logEnd", from: id, to: from, ...reply });
  }

  /** Takes the answer of a voter. Returns whether reads may go on. */
  answered({ from, boot, round, lastIndex, heldIndex, configurationIndex }: LogEnd): boolean {
    const own = this.#own();
    if (boot !== own.boot || round !== this.#round || !own.voters.includes(from)) {
      reached("late-round-answer");
      return false;
    }
    // This node has newer members in its log than when the round began. The next round asks those.
    if (this.#configurationIndex !== own.configurationIndex) return false;
    if (this.#configurationIndex !== own.knownConfigurationIndex) return false;
    if (configurationIndex > own.configurationIndex) {
      reached("round-spoiled-by-newer-members");
      return false;
    }
    this.#answers.set(from, { lastIndex, heldIndex });
    return this.#judge();
  }

  /** The highest entry that at least so many voters hold, by the answers of this round. */
  heldBy(count: number): LogIndex {
    const held = [...this.#answers.values()].map(({ heldIndex }) => heldIndex).sort((a, b) => b - a);
    return held[count - 1] ?? 0;
  }

  #judge(): boolean {
    let highest = 0;
    for (const { lastIndex } of this.#answers.values()) highest = Math.max(highest, lastIndex);
    const majority = Math.floor(this.#own().voters.length / 2) + 1;
    const complete = this.#asking.filter(
      (batch) => this.#answers.size >= Math.max(batch.readQuorum, majority),
    );
    for (const batch of complete) batch.readIndex = Math.min(batch.readIndex, highest);
    this.#asking = this.#asking.filter((batch) => !complete.includes(batch));
    return complete.length > 0;
  }
}
