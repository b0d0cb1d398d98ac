import type { Busy } from "../../src/peers/message.ts";
import type { Configuration } from "../../src/raft/configuration.ts";
import type { Config } from "../../src/raft/index.ts";
import type { Message, PreVoteReply, ReadIndexReply } from "../../src/raft/message.ts";
import type { NodeStatus } from "../../src/raft/raw-node.ts";
import type { LogIndex, NodeId, Term } from "../../src/raft/types.ts";
import { tickMs } from "../../src/replica/tick.ts";
import type { Violation } from "../checkers/checker.ts";
import { Elected } from "../checkers/cluster/elected.ts";
import { LeadersTime } from "../checkers/cluster/leaders-time.ts";
import { Leadership } from "../checkers/cluster/leadership.ts";
import { Patience } from "../checkers/cluster/patience.ts";
import { PreVotes } from "../checkers/cluster/pre-votes.ts";
import { type ReadQuestion, ReadRounds } from "../checkers/cluster/read-rounds.ts";
import { Succession } from "../checkers/cluster/succession.ts";
import type { SentVote } from "../checkers/cluster/votes.ts";
import { WallTime } from "../checkers/cluster/wall-time.ts";
import type { SimMachine } from "../machine/machine.ts";
import type { NodeProcess } from "./node.ts";

const ofLeader: ReadonlySet<Message["type"]> = new Set(["appendEntries", "heartbeat", "installSnapshot"]);

/** The tolerance for late ticks, added to the election timeout that ends a leadership transfer. */
const handOverLateMs = 200;

/** Observes the messages between Raft cores and feeds the vote and leadership checkers. */
export class RaftObserver {
  readonly preVotes: PreVotes;
  readonly leadership: Leadership;
  readonly patience: Patience;
  readonly leadersTime: LeadersTime = new LeadersTime();
  readonly wallTime: WallTime = new WallTime();
  readonly succession: Succession;
  readonly elected: Elected = new Elected();
  readonly readRounds: ReadRounds = new ReadRounds();
  readonly #onVote: (vote: SentVote) => void;
  readonly #committedIndex: () => LogIndex;
  /** When each process last heard from a leader, and the shortest time after which it may give up on one. */
  readonly #heardMs: WeakMap<NodeProcess, number> = new WeakMap();
  readonly #patienceMs: number;

  readonly #machines: () => readonly SimMachine[];

  /** `committedIndex` returns the highest index that any node considers committed. */
  constructor(
    { electionTicksMin, checkQuorumTicks }: Pick<Config, "electionTicksMin" | "checkQuorumTicks">,
    onVote: (vote: SentVote) => void,
    committedIndex: () => LogIndex,
    machines: () => readonly SimMachine[],
  ) {
    this.#machines = machines;
    this.preVotes = new PreVotes(electionTicksMin * tickMs, tickMs);
    this.leadership = new Leadership((checkQuorumTicks + 2) * tickMs);
    this.patience = new Patience((electionTicksMin - 2) * tickMs);
    this.succession = new Succession(electionTicksMin * tickMs + handOverLateMs);
    this.#onVote = onVote;
    this.#committedIndex = committedIndex;
    this.#patienceMs = (electionTicksMin - 2) * tickMs;
  }

  finish(): readonly Violation[] {
    const { preVotes, leadership, patience, leadersTime, wallTime, succession, elected, readRounds } = this;
    return [preVotes, leadership, patience, leadersTime, wallTime, succession, elected, readRounds].flatMap(
      (checker) => checker.finish(),
    );
  }

  /** Records that a node knows no leader. */
  leaderGone(life: NodeProcess): void {
    this.preVotes.leaderGone(life);
    this.readRounds.leaderGone(life);
  }

  sent(life: NodeProcess, { message: said, to, timeMs }: Saying): void {
    const node = life.id;
    this.preVotes.spoke(life, node);
    if (said.type === "voteReply" && said.isGranted) this.#onVote({ node, term: said.term, candidate: to });
    else if (said.type === "preVoteReply") this.#preVoted(life, said);
    else if (said.type === "heartbeat") this.#leads(life, said.term, timeMs);
    else if (said.type === "appendEntries")
      this.leadership.commits(life, node, said.term, said.commitIndex, life.log!.termOf(said.commitIndex));
    else if (said.type === "timeoutNow") this.#toldToCampaign(life, said.term, to);
    else if (said.type === "readIndex") this.readRounds.asks(life, said, said.term);
    // The node had given up on its leader, even if it heard from it again in the same step.
    else if (said.type === "preVote") this.readRounds.leaderGone(life);
    else if (said.type === "readIndexReply") this.#tellsWhereToRead(life, said);
    if (said.type === "preVote") this.patience.campaigns(life, node, said.term, life.awakeMs);
    if (said.type !== "requestVote") return;
    this.#onVote({ node, term: said.term, candidate: node });
    if (!said.isTransfer) this.preVotes.campaigned(node, said.term, votersOf(configurationOf(life)));
  }

  #leads(life: NodeProcess, term: Term, timeMs: number): void {
    const { id, awakeMs } = life;
    this.leadership.leads(
      life,
      id,
      term,
      votersOf(configurationOf(life)),
      awakeMs,
      life.member!.consensus.marginMs,
    );
    const { time } = life.node.machine;
    const upMs = time.upMs();
    this.leadersTime.told(life, id, { term, timeMs, upMs, sleptMs: upMs - time.monotonicMs() });
    const { wallAheadMs } = life.engine!;
    const clocks = this.#machines().map((machine) => ({
      offMs: timeMs + wallAheadMs - machine.time.wallMs(),
      stoodMs: machine.time.upMs() - machine.time.wallSetMs,
    }));
    this.wallTime.told(life, id, { term, wallAheadMs, clocks });
    const { role, configuration, configurationIndex, commitIndex } = life.member!.status;
    if (role === "leader" && configurationIndex <= commitIndex && !votersOf(configuration).includes(id))
      this.leadership.leadsWithoutVote(id, term);
  }

  #tellsWhereToRead(life: NodeProcess, { to, boot, request, term, index }: ReadIndexReply): void {
    const commitTerm = life.log!.termOf(life.member!.status.commitIndex);
    const question: ReadQuestion = { from: to, boot, request };
    this.readRounds.answers(life, { ...question, node: life.id, term, index, commitTerm });
  }

  /** Records that a node has just become leader. */
  wins(life: NodeProcess, { id, term, configuration }: NodeStatus): void {
    this.elected.leads(life, id, term, votersOf(configuration));
  }

  /** Records a step of a leader. */
  led(life: NodeProcess, { id: node, term, successor: to, lastIndex }: NodeStatus): void {
    if (to === undefined) this.succession.leadsOn(life);
    else this.succession.handsOver(life, { node, term, to, lastIndex, atMs: life.awakeMs });
  }

  #toldToCampaign(life: NodeProcess, term: Term, to: NodeId): void {
    const { id: node, role, term: own, successor, lastIndex, peers } = life.member!.status;
    // A leader that is no longer a voter picks the best follower itself, and has already stepped down.
    if (role !== "leader" || term !== own || successor !== to) return;
    this.succession.told({ node, to, lastIndex }, peers.find(({ id }) => id === to)?.match ?? 0);
  }

  received(life: NodeProcess, said: Message): void {
    const { from, term } = said;
    if (ofLeader.has(said.type)) this.#heardLeader(life);
    if (said.type === "preVote") this.preVotes.asked(life, from, term, said.last);
    else if (said.type === "appendReply" || said.type === "heartbeatReply")
      this.leadership.heard(life, from, term, life.awakeMs);
    else if (said.type === "heartbeat" && said.isConfirmed && term >= life.member!.consensus.term)
      this.preVotes.confirmed(life, { leader: from, term, atMs: life.awakeMs });
    else if (said.type === "voteReply" && said.isGranted) this.elected.given(life, from, term);
    else if (said.type === "readIndex") this.readRounds.asked(life, term, said, this.#committedIndex());
    else if (said.type === "readIndexReply" && said.boot === life.directory!.identity.boot)
      this.readRounds.isTold(life, said.request);
  }

  /** Records that another member is busy. That counts as contact only in the current term. */
  busy(life: NodeProcess, { from, term, isLeader }: Busy): void {
    const { awakeMs } = life;
    const { consensus } = life.member!;
    this.leadership.heard(life, from, term, awakeMs);
    if (!isLeader || term !== consensus.term || from !== consensus.leaderId) return;
    this.patience.busy(life, { leader: from, term, atMs: awakeMs });
    this.preVotes.busy(life, awakeMs);
  }

  /**
   * Records a message from a leader. After a long silence, the node had given up on it, possibly in the same
   * step.
   */
  #heardLeader(life: NodeProcess): void {
    const atMs = life.awakeMs;
    const lastMs = this.#heardMs.get(life) ?? atMs;
    this.#heardMs.set(life, atMs);
    if (atMs - lastMs >= this.#patienceMs) this.readRounds.leaderGone(life);
  }

  taken(life: NodeProcess): void {
    this.preVotes.taken(life);
  }

  #preVoted(life: NodeProcess, { to, isGranted }: PreVoteReply): void {
    const { id: node, role, term, vote, leaderId, lastIndex, configuration } = life.member!.status;
    const { log, saved } = life;
    // If these differ, a write to the log is still in flight.
    const isLogTrue = log!.lastIndex === lastIndex && saved.term === term && saved.vote === vote;
    const last = isLogTrue ? { term: log!.lastTerm, index: lastIndex } : undefined;
    const knowsMembers = configuration.members.length > 0;
    const standing = {
      node,
      role,
      term,
      leaderId,
      last,
      knowsMembers,
      marginMs: life.member!.consensus.marginMs,
    };
    this.preVotes.answered(life, standing, to, isGranted, life.awakeMs);
  }
}

interface Saying {
  readonly message: Message;
  readonly to: NodeId;
  readonly timeMs: number;
}

function configurationOf(life: NodeProcess): Configuration {
  return life.member!.consensus.configuration;
}

export function votersOf({ members }: Configuration): string[] {
  return members.filter(({ isVoter }) => isVoter).map(({ id }) => id);
}
