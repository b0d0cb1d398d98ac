import { engineVersionMax } from "../../engine/version.ts";
import type { Peers } from "../../peers/contract.ts";
import type { Config } from "../../raft/config.ts";
import type { Member } from "../../raft/configuration.ts";
import type { NodeStatus, RawNode } from "../../raft/raw-node.ts";
import type { Status } from "../../raft/ready.ts";
import type { NodeId } from "../../raft/types.ts";
import { isAloneIn, isVoterIn } from "../members/members.ts";
import { tickMs } from "../tick.ts";

/** Tracks the other members: reachability, fsync mode and supported engine version. */
export class Roster {
  /** The clock of the Raft core (`Pauses.awakeMs`), which advances in whole ticks. */
  nowMs: number;
  readonly #node: RawNode;
  readonly #config: Config;
  readonly #peers: Peers;
  /** When the last message from each member arrived, by `nowMs`. */
  readonly #lastContactMs = new Map<NodeId, number>();
  /** Members that have refused a connection since their last message. */
  readonly #refused = new Set<NodeId>();
  /** The last leader other than this node, until this node leads and receives a message from it. */
  #formerLeader: NodeId | undefined;

  constructor(node: RawNode, config: Config, peers: Peers, nowMs: number) {
    this.#node = node;
    this.#config = config;
    this.#peers = peers;
    this.nowMs = nowMs;
  }

  /**
   * Records a message from a member. Returns the time since its last one if heartbeats or their replies were
   * due meanwhile, and 0 otherwise. It is also 0 after a restart, and for a leader that this node has replaced:
   * neither is a reason to delay the next election.
   */
  recordContact(id: NodeId): number {
    const silentMs = this.nowMs - (this.#lastContactMs.get(id) ?? this.nowMs);
    const hasRestarted = this.#refused.size > 0 && this.#refused.delete(id);
    const { leaderId } = this.#node;
    const leads = leaderId === this.#config.id;
    const wasReplaced = leads && id === this.#formerLeader;
    if (wasReplaced) this.#formerLeader = undefined;
    this.#lastContactMs.set(id, this.nowMs);
    return !hasRestarted && !wasReplaced && (leads || leaderId === id) ? silentMs : 0;
  }

  /** The time since the last message from a member; Infinity if there was none. */
  silentMs(id: NodeId): number {
    return this.nowMs - (this.#lastContactMs.get(id) ?? Number.NEGATIVE_INFINITY);
  }

  refused(id: NodeId): void {
    this.#refused.add(id);
  }

  statusChanged({ role, leaderId }: Status): void {
    if (leaderId !== undefined && leaderId !== this.#config.id) this.#formerLeader = leaderId;
    if (role !== "leader") return;
    // Followers hear regularly only from the leader, so a new leader restarts the timeouts of all other
    // members.
    for (const { id } of this.#node.configuration.members)
      if (id !== this.#formerLeader) this.#lastContactMs.set(id, this.nowMs);
  }

  /**
   * Whether this leader considers a member down: it refused a connection, sent nothing for an election
   * timeout, or was removed.
   */
  isAbsent(id: NodeId): boolean {
    if (id === this.#config.id) return false;
    return (
      this.#refused.has(id) ||
      this.silentMs(id) >= this.#silentTicksMax * tickMs ||
      !this.#node.configuration.members.some((member) => member.id === id)
    );
  }

  /** Whether a member has refused a connection since its last message. */
  hasExited(id: NodeId): boolean {
    return this.#refused.has(id);
  }

  /** Whether so many voters have exited that the others are no majority. */
  get hasQuorumExited(): boolean {
    const voters = this.#node.configuration.members.filter(({ isVoter }) => isVoter);
    return 2 * voters.filter(({ id }) => !this.#refused.has(id)).length <= voters.length;
  }

  /**
   * The reachable other voter with the longest log. Undefined if there is none or this node is not the
   * leader.
   */
  get bestSuccessor(): NodeId | undefined {
    return this.#activeVoters.sort((a, b) => b.match - a.match)[0]?.id;
  }

  /** Number of voters that this leader can reach, including itself. */
  get reachableVoters(): number {
    return this.#activeVoters.length + (isVoterIn(this.#node.configuration, this.#config.id) ? 1 : 0);
  }

  /** How long this leader has not heard from a majority of the voters; 0 for up to three heartbeat intervals. */
  get quorumSilentMs(): number {
    const toleranceMs = 3 * this.#config.heartbeatTicks * tickMs;
    const isRecent = ({ id }: Member): boolean => id === this.#config.id || this.silentMs(id) <= toleranceMs;
    if (this.#node.configuration.members.every(isRecent)) return 0;
    const silences = this.#node.configuration.members
      .filter(({ isVoter }) => isVoter)
      .map(({ id }) =>
        id === this.#config.id ? 0 : this.nowMs - (this.#lastContactMs.get(id) ?? this.nowMs),
      )
      .sort((a, b) => a - b);
    const silentMs = silences[silences.length >> 1] ?? 0;
    return silentMs > toleranceMs ? silentMs : 0;
  }

  /** The other voters that have replied to this leader within the shortest election timeout. */
  get #activeVoters(): NodeStatus["peers"][number][] {
    const { configuration, peers } = this.#node.status();
    return peers.filter(
      ({ id, ticksSinceHeard }) => isVoterIn(configuration, id) && ticksSinceHeard < this.#silentTicksMax,
    );
  }

  get #silentTicksMax(): number {
    return this.#config.electionTicksMin + this.#node.marginTicks;
  }

  /** Whether a member has reported that it runs with `fsync interval`, so that a crash may lose its last second of writes. */
  syncsLate(id: NodeId): boolean {
    return this.#peers.syncsLate?.(id) ?? false;
  }

  /** The highest engine version that a member supports; undefined until it has reported one. */
  engineVersionOf(id: NodeId): number | undefined {
    return id === this.#config.id ? engineVersionMax : this.#peers.engineVersionOf?.(id);
  }

  /** The engine version at which a member holds the cluster with `engine-version-max`; Infinity if it does not. */
  engineVersionHoldOf(id: NodeId): number {
    return this.#peers.engineVersionHoldOf?.(id) ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Whether the leader is another node, is the only voter, and runs with `fsync interval`. After a crash its log may end before
   * entries that are committed here.
   */
  get mayLeaderLoseTail(): boolean {
    const { leaderId, configuration } = this.#node;
    if (leaderId === undefined || leaderId === this.#config.id) return false;
    return isAloneIn(configuration, leaderId) && this.syncsLate(leaderId);
  }
}
