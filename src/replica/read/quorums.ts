import type { LogEnd, LogEndRequest, PeerMessage } from "../../peers/message.ts";
import type { Configuration } from "../../raft/configuration.ts";
import type { LogIndex, NodeId, ReadToken } from "../../raft/types.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { WriteQueue } from "../write/write-queue.ts";
import { type OwnState, QuorumRounds } from "./quorum-rounds.ts";
import { isLinearizable, type ReadGroup } from "./read-group.ts";
import { ReadRounds } from "./read-rounds.ts";

export interface QuorumsParts {
  readonly id: NodeId;
  readonly boot: number;
  /** The configured number of voters that must hold a write (W); 0 means a majority. */
  readonly writeQuorum: number;
  readonly queue: Pick<WriteQueue, "awaitsQuorum">;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
}

/** Number of ticks between two rounds of polling the voters. */
const roundTicks = 3;

/**
 * Determines when enough voters have stored a write batch (write quorum, W) or replied for a group of reads (read
 * quorum, R).
 */
export class Quorums {
  readonly #parts: QuorumsParts;
  readonly #reads: ReadRounds;
  readonly #rounds: QuorumRounds;
  #ticksToRound = 0;

  constructor(parts: QuorumsParts) {
    this.#parts = parts;
    const send = (message: PeerMessage): void => parts.consensus.send(message);
    this.#reads = new ReadRounds((token, mayUseLease) => parts.consensus.read(token, mayUseLease));
    this.#rounds = new QuorumRounds(() => this.#ownState(), send);
  }

  /** Requests the read index of a group of reads. */
  ask(group: ReadGroup): void {
    if (isLinearizable(group.mode)) this.#reads.begin(group);
    else {
      this.#rounds.want(group);
      this.#rounds.begin(false);
      this.#ticksToRound = roundTicks;
    }
  }

  confirmed(token: ReadToken, index: LogIndex): void {
    this.#reads.confirmed(token, index);
  }

  failed(token: ReadToken): void {
    this.#reads.failed(token);
  }

  requested(message: LogEndRequest): void {
    this.#rounds.requested(message);
  }

  answered(message: LogEnd): void {
    this.#rounds.answered(message);
  }

  /**
   * Retries unanswered requests. `keepsReplies` says whether the reply to an unblocked command is waiting for
   * its write quorum. Returns true if the caller should recheck the replies that wait for a quorum.
   */
  tick(keepsReplies: boolean): boolean {
    this.#reads.repeat();
    if (--this.#ticksToRound > 0) return false;
    this.#ticksToRound = roundTicks;
    const isHolding = this.#parts.queue.awaitsQuorum || keepsReplies;
    this.#rounds.begin(isHolding && !this.#parts.consensus.leads);
    return isHolding;
  }

  /** Returns a write's quorum: the requested one, or else the configured one. 0 means a majority. */
  wanted(writeQuorum: number): number {
    const voters = writeQuorum || this.#parts.writeQuorum;
    return voters > 1 ? voters : 0;
  }

  /** Returns `voters` if that is more than a majority, and 0 otherwise. */
  beyondMajority(voters: number): number {
    if (voters === 0) return 0;
    const all = votersOf(this.#parts.consensus.configuration).length;
    return voters > Math.floor(all / 2) + 1 ? voters : 0;
  }

  /**
   * Whether a write quorum of `voters` needs more copies than the commit of the entry being applied
   * guarantees. That entry was committed by a majority of the current voters or, during a membership change,
   * of one voter fewer.
   */
  isBeyond(voters: number): boolean {
    const all = votersOf(this.#parts.progress.placed.configuration).length;
    return voters > Math.floor((all - 1) / 2) + 1;
  }

  /** Whether a quorum of `voters` exceeds both the majority and the number of reachable voters. */
  isOutOfReach(voters: number): boolean {
    const wanted = this.beyondMajority(voters);
    return wanted > 0 && this.reachableVoters < wanted;
  }

  /** Number of voters that this leader can reach. Other nodes cannot know, and count all voters. */
  get reachableVoters(): number {
    const { consensus } = this.#parts;
    return consensus.leads ? consensus.roster.reachableVoters : votersOf(consensus.configuration).length;
  }

  /** Whether at least `voters` voters are known to hold the entry at `index`. */
  isStoredBy(voters: number, index: LogIndex): boolean {
    const { consensus } = this.#parts;
    return (consensus.leads ? consensus.heldBy(voters) : this.#rounds.heldBy(voters)) >= index;
  }

  #ownState(): OwnState {
    const { id, boot, consensus, progress } = this.#parts;
    const { lastIndex, applyIndex, configurationIndex } = consensus.status();
    const { index, configuration } = progress.placed;
    // After a snapshot is installed, consensus reports the snapshot's index as the configuration index, while
    // `progress.placed` has the index of the original entry. So only an index above the applied one means a
    // newer configuration.
    const known = configurationIndex > progress.applied.index ? configurationIndex : index;
    const voters = votersOf(configuration);
    return {
      id,
      boot,
      voters,
      lastIndex,
      heldIndex: applyIndex,
      configurationIndex: index,
      knownConfigurationIndex: known,
    };
  }
}

function votersOf({ members }: Configuration): NodeId[] {
  return members.filter(({ isVoter }) => isVoter).map(({ id }) => id);
}
