import { assert } from "../base/assert.ts";
import { reached } from "../base/reached.ts";
import { Candidate } from "./candidate.ts";
import { type Config, checkedConfig } from "./config.ts";
import { ElectionTimer } from "./election-timer.ts";
import { Follower } from "./follower.ts";
import { Leader } from "./leader.ts";
import { Log } from "./log.ts";
import type { Message, PreVote, RequestVote } from "./message.ts";
import { Outbox } from "./outbox.ts";
import { ForwardedReads } from "./read-index.ts";
import { ReadLease } from "./read-lease.ts";
import type {
  EntryId,
  LogIndex,
  LostEntries,
  NodeId,
  ReadState,
  ReadToken,
  Restored,
  Role,
  Term,
} from "./types.ts";
import { VotePromise } from "./vote-promise.ts";

/** The role-specific behavior of a member, implemented by Follower, Candidate and Leader. */
export interface RoleState {
  readonly name: Role;
  /** Handles a message from the member's current term. */
  step(message: Message): void;
  tick(elapsed: number): void;
  /**
   * Called just before a Ready (the next batch of work for the host) is built, so that the role can add
   * messages.
   */
  flush(): void;
  /** Called when more entries of the member's log are durable. */
  stabilized(): void;
  /** Called when the member leaves this role. */
  leave(): void;
}

/**
 * Asks the host to load entries from disk, starting at index `from`, so that the leader can send them to
 * member `to`.
 */
export interface Load {
  readonly to: NodeId;
  readonly from: LogIndex;
  readonly bytesMax: number;
}

/**
 * The state that all roles share: term, vote, leader and log. It checks the term of each message, replies to
 * vote requests, and switches roles. Role-specific logic is in follower.ts, candidate.ts and leader.ts.
 *
 * Invariants: `term` and `vote` change only in `#enterTerm` and `#voteFor`, and the role only in `#enter`.
 * Within a term, there is at most one vote and one leader (Raft paper 5.2, election safety).
 */
export class Raft {
  readonly id: NodeId;
  readonly config: Config;
  readonly log: Log;
  readonly outbox: Outbox = new Outbox();
  readonly timer: ElectionTimer;
  readonly forwardedReads: ForwardedReads = new ForwardedReads();
  readonly lease: ReadLease = new ReadLease(this);
  readonly promise: VotePromise;
  readonly leaseClock: () => number;
  /** The logical clock: the number of ticks since this object was created. */
  now = 0;
  /** Confirmed reads, to be returned in the next Ready along with `failedReads` and `loads`. */
  readonly reads: ReadState[] = [];
  readonly failedReads: ReadToken[] = [];
  readonly loads: Load[] = [];
  /**
   * Index at which the leader's log conflicted with this member's committed entries. See
   * `Config.toleratesLostTail`.
   */
  divergedAt: LogIndex | undefined;
  /** The last term whose election was started by a leadership transfer. */
  handOverTerm: Term = 0;
  /** How often this member, as leader, has found a follower's position in its log and resumed replication there. */
  resumedReplications = 0;
  /**
   * Records the last time that this member lost entries it had acknowledged. It is persisted with the term
   * and vote, and has no effect once `isMissingEntries` is false.
   */
  lostEntries: LostEntries | undefined;
  role: Role = "follower";
  /** The leader role's state, or undefined if this member is not the leader. */
  leader: Leader | undefined;

  #term: Term;
  #vote: NodeId | undefined;
  #leaderId: NodeId | undefined;
  #state: RoleState;
  /** Tick at which the current leader last reported that it has a quorum. */
  #confirmedAt = Number.NEGATIVE_INFINITY;
  /** Whether the current term and vote have been passed to the host for writing. */
  #isHardStateGiven: boolean;
  /** The last tick at which the disk was not stalled, because a write completed or none was in flight. */
  #diskSeenAt = 0;

  constructor(config: Config, restored: Restored) {
    this.id = config.id;
    this.config = checkedConfig(config);
    this.log = new Log(restored);
    this.timer = new ElectionTimer(config);
    this.leaseClock = config.leaseClock ?? (() => 0);
    this.promise = new VotePromise(this.leaseClock);
    if (config.leaseClock !== undefined && !restored.isNewCluster) this.promise.restore(this.log);
    const { term, vote } = restored.hardState;
    const lastTerm = this.log.lastTerm;
    this.lostEntries = restored.hardState.lostEntries;
    // A crash may persist a write's entries but not its term and vote. In that case use the last entry's
    // term, with no vote.
    this.#term = Math.max(term, lastTerm);
    this.#vote = term < lastTerm ? undefined : vote;
    this.#isHardStateGiven = term >= lastTerm;
    this.#state = new Follower(this);
    this.#inferLeaderOfLostEntries();
  }

  /**
   * In a two-voter cluster, records the other voter as the leader that holds the entries lost at startup.
   * This is only safe if this member did not lead in the term of the loss and still has an entry from that
   * term. Otherwise the lost entries might include a membership change, after which entries could have been
   * committed without the other voter.
   */
  #inferLeaderOfLostEntries(): void {
    const { id, term, log, lostEntries } = this;
    if (lostEntries?.term !== term || lostEntries.leaderId !== undefined) return;
    const { voters } = log.membership;
    if (log.lastTerm !== term || this.#vote === id || voters.length !== 2 || !voters.includes(id)) return;
    this.lostEntries = { term, leaderId: voters.find((voter) => voter !== id)! };
  }

  get term(): Term {
    return this.#term;
  }

  get vote(): NodeId | undefined {
    return this.#vote;
  }

  get leaderId(): NodeId | undefined {
    return this.#leaderId;
  }

  /** Returns the ticks since `at` that count toward a timeout, which excludes `RawNode.marginTicks`. */
  ticksSince(at: number): number {
    return this.now - at - this.timer.marginTicks;
  }

  // Input

  tick(elapsed: number): void {
    if (this.divergedAt !== undefined) return;
    this.now += elapsed;
    if (!this.outbox.isWriting) this.#diskSeenAt = this.now;
    this.#state.tick(elapsed);
  }

  step(message: Message): void {
    assert(message.to === this.id, "a message reaches the member that it is meant for");
    if (this.divergedAt !== undefined) return;
    if (message.type === "preVote") this.#answerPreVote(message);
    else if (!this.#checkTerm(message)) this.#rejectByTerm(message);
    else if (message.type === "requestVote") this.#answerVote(message);
    else if (message.type === "leaseRequest") this.lease.requested(message);
    else if (message.type === "leaseReply") this.lease.answered(message);
    else this.#state.step(message);
  }

  /**
   * Checks a message's term and returns whether to process it (Raft paper 5.1). A higher term makes this
   * member a follower in that term, and a lower term is rejected. There are two exceptions: pre-votes refer
   * to a term that nobody has started yet, and a voter with a healthy leader does not adopt a candidate's
   * term.
   */
  #checkTerm(message: Message): boolean {
    if (message.term < this.#term) return message.type === "preVoteReply";
    if (message.term === this.#term) return true;
    if (message.type === "requestVote" && this.#isSticky() && !message.isTransfer) {
      reached("vote-refused-without-entering-term");
      return false;
    }
    if (message.type === "preVoteReply") reached("pre-candidate-told-of-term");
    this.becomeFollower(message.term);
    return true;
  }

  /** Called when all writes up to this one are durable. Sends the messages that waited for them. */
  persisted(write: number): void {
    this.#diskSeenAt = this.now;
    const messages = this.outbox.written(write, this.#term);
    this.log.written(write);
    for (const message of messages) this.dispatch(message);
    this.#state.stabilized();
  }

  /** Starts an election, beginning with the pre-vote phase. */
  campaign(): void {
    if (this.leader === undefined && this.mayCampaign) this.becomePreCandidate();
  }

  /** Called when the election timeout expires. */
  timedOut(): void {
    this.#setLeader(undefined);
    if (this.mayCampaign) this.becomePreCandidate();
    else {
      if (this.isDiskHanging) reached("silent-since-disk-hangs");
      this.timer.restart();
    }
  }

  /**
   * Whether this member may start an election. With a stalled disk it could not lead, and would only disrupt
   * the election.
   */
  get mayCampaign(): boolean {
    if (this.isMissingEntries) return false;
    return this.log.membership.mayCampaign(this.id) && !this.isDiskHanging;
  }

  /** Whether this member has lost acknowledged entries and not yet recovered them. See `LostEntries`. */
  get isMissingEntries(): boolean {
    return this.lostEntries !== undefined && this.log.lastTerm <= this.lostEntries.term;
  }

  /**
   * Called when this member has lost entries that it acknowledged to the leader. A leader never lowers a
   * match index, so this member forces a new term. The next leader probes all logs and resends the entries.
   */
  reportLostEntries(leaderId: NodeId): void {
    this.lostEntries = { term: this.#term, leaderId };
    this.becomeFollower(this.#term + 1);
  }

  /**
   * Called when a connection to a member was refused. If it was the leader, shortens the election timeout.
   */
  refused(id: NodeId): void {
    if (this.#leaderId !== id || this.#state.name !== "follower") return;
    reached("leader-gone");
    this.#setLeader(undefined);
    this.timer.shorten();
  }

  /** Called when a member is alive but cannot send messages. See `RawNode.reportBusy`. */
  busy(id: NodeId, term: Term, isLeader: boolean): void {
    if (term !== this.#term) return;
    const follower = this.leader?.peers.get(id);
    if (follower !== undefined) {
      reached("busy-follower-counted");
      follower.lastContactAt = this.now;
    } else if (isLeader && id === this.#leaderId) {
      reached("busy-leader-awaited");
      this.timer.restart();
      // A busy leader cannot send heartbeats, so keep trusting its last report that it has a quorum.
      if (this.#isSticky()) this.recordConfirmation();
    }
  }

  /** Called when the leader's log conflicts with this member's committed entries. */
  diverged(index: LogIndex): void {
    assert(this.config.toleratesLostTail(), "a leader has all that was ever committed");
    this.divergedAt = index;
  }

  read(token: ReadToken): void {
    if (this.leader !== undefined) this.leader.read(token);
    else if (this.#leaderId !== undefined) this.forwardedReads.add(token);
    else {
      reached("read-without-leader");
      this.failedReads.push(token);
    }
  }

  flush(): void {
    const vote = this.promise.release();
    if (vote?.term === this.#term) this.dispatch(vote);
    this.leader?.expireLeases();
    this.#state.flush();
    this.lease.flush();
  }

  // Output

  /** Queues a message for the next Ready. Use `sendWhenDurable` for votes and acknowledgments. */
  send(message: Message): void {
    this.outbox.send(message);
  }

  /**
   * Sends a message once the current state is durable, because a vote or acknowledgment must survive a crash.
   */
  sendWhenDurable(message: Message): void {
    if (!this.outbox.hold(message, this.#isDirty())) this.dispatch(message);
  }

  /** Includes term and vote in the next write, although they have not changed. */
  rewriteHardState(): void {
    this.#isHardStateGiven = false;
  }

  #isDirty(): boolean {
    return !this.#isHardStateGiven || this.log.isDirty;
  }

  /**
   * Whether a write has been in flight for `diskStallTicks`. Other members should then not depend
   * on this one.
   */
  get isDiskHanging(): boolean {
    const { electionTicksMin, diskStallTicks = electionTicksMin } = this.config;
    return this.outbox.isWriting && this.ticksSince(this.#diskSeenAt) >= diskStallTicks;
  }

  /**
   * Starts the next write. Returns its number and whether it must include term and vote, or undefined if
   * there is nothing to write.
   */
  giveWrite(): { number: number; isHardStateNew: boolean } | undefined {
    if (!this.#isDirty()) return undefined;
    const isHardStateNew = !this.#isHardStateGiven;
    this.#isHardStateGiven = true;
    return { number: this.outbox.nextWrite(), isHardStateNew };
  }

  /** Sends a message that may be for this member itself. */
  dispatch(message: Message): void {
    if (this.promise.holds(message)) return;
    if (message.to === this.id) this.step(message);
    else this.send(message);
  }

  // Changes of role

  becomeFollower(term: Term): void {
    assert(term >= this.#term, "the term must not decrease");
    const wasLeader = this.leader !== undefined;
    if (wasLeader && term > this.#term) reached("leader-deposed");
    if (term > this.#term) this.#enterTerm(term, undefined);
    this.#setLeader(undefined);
    this.#enter(new Follower(this));
    // The timer was not running while this member led. In other roles it keeps running, even if another
    // member campaigns (Raft paper 5.2).
    if (wasLeader) this.timer.restart();
  }

  becomePreCandidate(): void {
    assert(this.leader === undefined, "a leader does not campaign");
    if (!this.log.membership.isVoter(this.id)) reached("campaign-of-removed-voter");
    this.#setLeader(undefined);
    this.timer.restartForAttempt();
    const candidate = new Candidate(this, "preCandidate");
    this.#enter(candidate);
    candidate.askForPreVotes();
  }

  becomeCandidate({ isTransfer }: { isTransfer: boolean }): void {
    assert(this.leader === undefined, "a leader does not campaign");
    this.#enterTerm(this.#term + 1, this.id);
    if (isTransfer) this.handOverTerm = this.#term;
    this.#setLeader(undefined);
    this.timer.restartForAttempt();
    const candidate = new Candidate(this, "candidate");
    this.#enter(candidate);
    candidate.askForVotes(isTransfer);
  }

  becomeLeader(): void {
    assert(this.#state.name === "candidate", "only a candidate wins an election");
    assert(this.#vote === this.id && this.#isHardStateGiven, "a leader has voted for itself, durably");
    const leader = new Leader(this);
    this.#enter(leader);
    this.#setLeader(this.id);
    leader.begin();
  }

  #enter(state: RoleState): void {
    this.#state.leave();
    this.#state = state;
    this.role = state.name;
    this.leader = state instanceof Leader ? state : undefined;
  }

  #enterTerm(term: Term, vote: NodeId | undefined): void {
    assert(term > this.#term, "the term must not decrease");
    this.#term = term;
    this.#vote = vote;
    this.#isHardStateGiven = false;
  }

  // Leaders and votes

  /** Called on a message from the leader of the current term. */
  recordLeaderContact(id: NodeId): void {
    this.#setLeader(id);
    this.timer.restart();
  }

  /** Called when the leader reports that it has a quorum. */
  recordConfirmation(): void {
    this.#confirmedAt = this.now;
  }

  #setLeader(id: NodeId | undefined): void {
    if (id === this.#leaderId) return;
    assert(id === undefined || this.#leaderId === undefined, "a term has one leader");
    this.#leaderId = id;
    this.#confirmedAt = Number.NEGATIVE_INFINITY;
    this.failedReads.push(...this.forwardedReads.abandon());
    this.lease.abandon();
  }

  /**
   * Whether this member rejects votes to avoid disrupting a healthy leader (leader stickiness, Raft thesis
   * 4.2.3). True if it is the leader, or has heard from a leader with a quorum within the minimum election
   * timeout. A leader without a quorum does not count, since the others must be able to replace it.
   */
  #isSticky(): boolean {
    return this.leader !== undefined || this.ticksSince(this.#confirmedAt) < this.config.electionTicksMin;
  }

  #answerPreVote(message: PreVote): void {
    const { from, last, term } = message;
    const isGranted =
      term >= this.#term &&
      !this.#isSticky() &&
      this.#isLogUpToDate(last) &&
      this.#coversLostEntries(message);
    if (!isGranted) reached("pre-vote-refused");
    const forTerm = term + 1;
    this.send({ type: "preVoteReply", from: this.id, to: from, term: this.#term, forTerm, isGranted });
    if (isGranted && this.#state.name === "preCandidate" && from > this.id) this.#withdrawCandidacy();
  }

  /**
   * Abandons this member's own campaign after it granted a pre-vote to another pre-candidate. Otherwise both
   * could win their pre-votes and then split the vote. The timer keeps running, so this member tries again if
   * the other is not elected.
   */
  #withdrawCandidacy(): void {
    reached("pre-candidate-yields");
    this.becomeFollower(this.#term);
  }

  #answerVote(message: RequestVote): void {
    const { from, last, isTransfer } = message;
    if (isTransfer) this.handOverTerm = this.#term;
    const isFree = this.#vote === undefined && this.#leaderId === undefined;
    const isGranted =
      (isFree || this.#vote === from) && this.#isLogUpToDate(last) && this.#coversLostEntries(message);
    if (!isFree) reached(this.#vote === from ? "vote-repeated" : "one-vote-a-term");
    if (isGranted && isTransfer) reached("vote-for-successor");
    if (isGranted) this.#voteFor(from);
    else this.#refuse(message);
  }

  #voteFor(id: NodeId): void {
    assert(this.#vote === undefined || this.#vote === id, "one vote a term");
    if (this.log.membership.index > this.log.commitIndex) reached("vote-over-uncommitted-members");
    if (this.#vote === undefined) this.#isHardStateGiven = false;
    this.#vote = id;
    this.timer.restart();
    this.sendWhenDurable({ type: "voteReply", from: this.id, to: id, term: this.#term, isGranted: true });
  }

  /**
   * Whether a candidate whose log ends with `last` is up to date enough to get a vote (Raft paper 5.4.1). A
   * member without a configuration has lost its log and cannot compare, so it never votes.
   */
  #isLogUpToDate(last: EntryId): boolean {
    if (!this.log.isCoveredBy(last)) reached("vote-refused-to-shorter-log");
    return !this.log.membership.isEmpty && this.log.isCoveredBy(last);
  }

  /**
   * Whether the candidate is guaranteed to have any committed entries that this member has lost. True if none
   * were lost.
   */
  #coversLostEntries({ from, last }: PreVote | RequestVote): boolean {
    if (!this.isMissingEntries) return true;
    const { term, leaderId } = this.lostEntries!;
    return from === leaderId || last.term > term;
  }

  #refuse({ from }: RequestVote): void {
    this.send({ type: "voteReply", from: this.id, to: from, term: this.#term, isGranted: false });
  }

  /**
   * Replies to a message that failed the term check, so that a leader or candidate from an older term learns
   * the current term.
   */
  #rejectByTerm(message: Message): void {
    // Do not reply until the record of lost entries is durable. A reply would depose the leader, and after a
    // crash no later leader could detect the loss.
    if (this.isMissingEntries && (this.#isDirty() || this.outbox.isWriting)) return;
    const envelope = { from: this.id, to: message.from, term: this.#term };
    switch (message.type) {
      case "requestVote":
        this.#refuse(message);
        break;
      case "heartbeat":
        this.send({ type: "heartbeatReply", ...envelope, round: 0 });
        break;
      case "appendEntries":
      case "installSnapshot":
        this.send({ type: "appendReply", ...envelope, index: 0, conflict: { term: 0, index: 0 } });
        break;
    }
  }
}
