import { assert } from "../base/assert.ts";
import type { KvorumError } from "../base/errors.ts";
import type { Histogram } from "../base/histogram.ts";
import type { Engine } from "../engine/engine.ts";
import { routedScript } from "../engine/scripts/route.ts";
import type { SkippedCommand } from "../log/directory/skipped-commands.ts";
import type { Wal } from "../log/wal/wal.ts";
import type { PeerMessage } from "../peers/message.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import { mayWait } from "../protocol/commands/table.ts";
import type { Change } from "../raft/configuration.ts";
import type { NodeStatus } from "../raft/raw-node.ts";
import type { Status } from "../raft/ready.ts";
import type { LogIndex, NodeId, PlacedConfiguration, ReadToken } from "../raft/types.ts";
import { type AppliedState, ApplyLoop } from "./apply/apply-loop.ts";
import { ClusterTime } from "./apply/cluster-time.ts";
import { OwnEntries } from "./apply/own-entries.ts";
import { Condition } from "./condition.ts";
import type { Consensus, ConsensusHost } from "./consensus/consensus.ts";
import {
  type Administration,
  type Count,
  FULL,
  type Persistence,
  type Replica,
  type Request,
  type Trouble,
  type Verdict,
  type WriteTracer,
} from "./contract.ts";
import { MembershipChanges } from "./members/changes.ts";
import { Holders, noRound } from "./members/holders.ts";
import { type Lag, LagHistory } from "./members/lag.ts";
import { Quorums } from "./read/quorums.ts";
import { Reads } from "./read/reads.ts";
import { EngineStore } from "./store.ts";
import { notApplied, unknownInTime } from "./trouble.ts";
import { KeptReplies } from "./waiting/kept-replies.ts";
import { pagesPerWait, WaitingClients } from "./waiting/waiting-clients.ts";
import { tickMs } from "./words.ts";
import { Proposer } from "./write/proposer.ts";
import { WriteQueue } from "./write/write-queue.ts";
import { Writes } from "./write/writes.ts";

export interface MemberOptions {
  readonly id: NodeId;
  /** Names the directory: a node that starts with an empty one gets a new incarnation. `boot` counts the starts with it. */
  readonly incarnation: string;
  readonly boot: number;
  /** Voters that must hold a write before it is answered, if that is more than a majority; 0: a majority. */
  readonly writeQuorum: number;
  /** A command that has waited for so long is answered that its outcome is unknown, or that there is no leader. */
  readonly writeTimeoutMs: number;
  /** When no leader was known for so long, commands that need one are refused at once. */
  readonly leaderWaitMs: number;
  /** How long the session under which this node forwards writes lives without use, in cluster time. */
  readonly nodeSessionMs: number;
  /** A committed entry cannot be read from the log, or needs a newer program. The owner of the member calls `fail`. */
  readonly onFailed: (error: unknown) => void;
  /** The engine has thrown while it applied an entry. The owner of the member calls `fail`. */
  readonly onApplyFailed: (error: KvorumError) => void;
  /** Receives the messages that the member does not handle itself: those of the state check. */
  readonly onMessage: (message: PeerMessage) => void;
  /** Logged commands that are not executed. */
  readonly skipped: readonly SkippedCommand[];
}

/**
 * A member of a cluster, or a node on its own. Joins the parts that bring a command to its reply. No step waits for another
 * one: each goes on when its input is there.
 *
 *     submit ─► write queue ─► proposer ─► consensus ─► log, peers ─► committed ─► apply loop ─► replies
 *       │                       └─ reads alone ─► quorums ────────────────────────────▲
 *       └─ reads: at once if their mode allows that
 */
export class Member implements Replica, Administration, ConsensusHost {
  readonly store: EngineStore;
  readonly waiting: WaitingClients;
  persistence: Persistence | undefined;

  readonly writeTimes: Histogram;

  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #options: MemberOptions;
  readonly #time: ClusterTime;
  readonly #ticks: Timer;
  readonly #queue: WriteQueue;
  readonly #proposer: Proposer;
  readonly #loop: ApplyLoop;
  readonly #quorums: Quorums;
  readonly #holders: Holders;
  readonly #reads: Reads;
  readonly #writes: Writes;
  readonly #changes: MembershipChanges;
  readonly #ownEntries: OwnEntries;
  /** Replies to commands that have waited for a key, and now wait for voters. */
  readonly #kept: KeptReplies;
  readonly #growth = new LagHistory();
  #consensus: Consensus | undefined;
  #log: Wal | undefined;
  #wantsRun = false;
  #isRunning = false;
  readonly #condition = new Condition();
  #isOpen = true;
  /** Since when no leader is known; Infinity: there is one. */
  #leaderlessSinceMs = Number.POSITIVE_INFINITY;
  /** Called when all commands are answered. */
  #onRest: (() => void) | undefined;
  /** Called when this node begins to serve clients. */
  #onServing: () => void = () => {};

  constructor(engine: Engine, clock: Clock, options: MemberOptions) {
    this.#engine = engine;
    this.#clock = clock;
    this.#options = options;
    const time = new ClusterTime(clock, engine, false);
    this.#time = time;
    const queue = new WriteQueue(clock, () => this.#proposer.runSoon());
    this.#queue = queue;
    this.writeTimes = queue.times;
    this.#kept = new KeptReplies({
      index: () => this.appliedIndex + 1,
      isBeyond: (voters) => this.#quorums.isBeyond(voters),
      isHeld: (voters, index) => this.#quorums.isHeld(voters, index),
    });
    this.waiting = new WaitingClients({
      id: options.id,
      engine,
      clock,
      kept: this.#kept,
      offer: (args, db, origin) => queue.addWrite(args, db, origin, this.#quorums.wanted(0), pagesPerWait),
    });
    this.#proposer = new Proposer({
      ...options,
      engine,
      clock,
      time,
      queue,
      consensus: () => (this.#condition.isLoading ? undefined : this.#consensus),
      onReads: (batch) => {
        this.#quorums.ask(batch);
        this.#wantsRun = true;
      },
      isOutOfReach: (voters) => this.#quorums.isOutOfReach(voters),
      onTerm: () => this.#ownEntries.beginTerm(),
      onTurn: () => {
        this.#consensus?.finishTurn();
        this.turned();
      },
    });
    this.#loop = this.#makeLoop();
    this.#quorums = new Quorums({
      ...options,
      queue,
      consensus: () => this.#consensus!,
      placed: () => this.#loop.placed,
      appliedIndex: () => this.appliedIndex,
      keepsReplies: () => this.#kept.areThere,
    });
    this.#holders = new Holders({
      ...options,
      consensus: () => (this.#condition.hasFailed ? undefined : this.#consensus),
      appliedIndex: () => this.appliedIndex,
    });
    this.#writes = new Writes({
      ...options,
      engine,
      clock,
      queue,
      waiting: this.waiting,
      quorums: this.#quorums,
      condition: this.#condition,
      consensus: () => this.#consensus!,
    });
    this.#reads = new Reads({ engine, clock, time, queue, freshMs: () => this.#loop.freshMs });
    this.#changes = new MembershipChanges({
      ...options,
      clock,
      consensus: () => (this.#condition.isLoading || this.#condition.hasFailed ? undefined : this.#consensus),
    });
    this.#ownEntries = new OwnEntries({
      engine,
      time,
      consensus: () => this.#consensus!,
      applied: () => this.#loop.applied,
    });
    this.store = new EngineStore(engine);
    this.#ticks = clock.every(tickMs, () => this.#tick());
  }

  /**
   * Begins to take part in consensus; the engine has the state as of `applied`. Resolves when clients are served: at the only
   * voter when it leads and has applied all of its log, elsewhere at once.
   */
  serve(consensus: Consensus, log: Wal, applied: AppliedState): Promise<void> {
    assert(this.#consensus === undefined, "a member begins to serve once");
    this.#consensus = consensus;
    this.#log = log;
    // After a pause of the whole cluster its wall clocks may be far apart, so cluster time goes on from the last applied entry.
    if (consensus.isAlone) this.#time.resume(this.#engine.now);
    else this.#time.heard(this.#engine.now);
    this.#loop.begin(log, applied);
    this.#condition.loaded(consensus.isAlone);
    this.waiting.loaded();
    this.#leaderlessSinceMs = this.#clock.monotonicMs();
    // The disk has failed since the log was opened, so only reads are served.
    if (this.#condition.hasFailed) {
      consensus.stop();
      return Promise.resolve();
    }
    const served = new Promise<void>((resolve) => {
      this.#onServing = resolve;
    });
    consensus.start();
    return consensus.isAlone ? served : Promise.resolve();
  }

  /**
   * Ends this node's part in the cluster, since its disk failed or it is too old: reads go on as far as `trouble` lets them, and
   * callers under way are answered `outcome`.
   */
  fail(trouble: Trouble, outcome: string): void {
    this.#reads.hasFailed = true;
    this.#proposer.isStopped = true;
    this.#condition.fails(trouble);
    this.#consensus?.stop();
    this.#queue.failAll(outcome, outcome);
    this.waiting.failAll(outcome);
    this.#changes.failAll();
    this.#onRest?.();
    // The start ends here too: reads are served.
    this.#onServing();
  }

  /** The state is that after a whole entry, so a snapshot may begin. */
  get isBetweenEntries(): boolean {
    return this.#loop.isBetweenEntries;
  }

  /** The last entry that is applied. */
  get appliedIndex(): number {
    return this.#loop.applied.index;
  }

  get appliedTerm(): number {
    return this.#loop.applied.term;
  }

  /** The members as of the last entry applied, and the index of the entry that set them. */
  get placed(): PlacedConfiguration {
    return this.#loop.placed;
  }

  /**
   * The newest members in the log, committed or not, and the index of the entry or snapshot that set them; undefined while
   * loading.
   */
  get inForce(): PlacedConfiguration | undefined {
    return this.#consensus?.inForce;
  }

  /** State of consensus; undefined while loading. */
  get status(): NodeStatus | undefined {
    const status = this.#consensus?.status();
    // After a failure this node hears nothing, so it neither leads nor knows who does.
    if (status === undefined || !this.#condition.hasFailed) return status;
    return { ...status, role: "follower", leaderId: undefined, peers: [] };
  }

  get leads(): boolean {
    return this.#consensus?.leads ?? false;
  }

  countHolders(heard: (others: number) => void): Count {
    return this.#holders.count(heard);
  }

  /**
   * The engine version of the applied state, or the higher one that this leader has proposed. A member that does not know this
   * version cannot take part.
   */
  get engineVersion(): number {
    return Math.max(this.#engine.version, this.#ownEntries.proposedVersion);
  }

  /** Undefined while loading. */
  get consensus(): Consensus | undefined {
    return this.#consensus;
  }

  get administration(): Administration {
    return this;
  }

  changeMembers(change: Change): Promise<void> {
    return this.#changes.change(change);
  }

  transferLeadership(to?: NodeId): Promise<void> {
    return this.#changes.transfer(to);
  }

  get lags(): ReadonlyMap<NodeId, Lag> {
    const { peers = [], lastIndex = 0 } = this.status ?? {};
    const nowMs = this.#clock.monotonicMs();
    const heard = peers.filter(({ match }) => match > 0);
    return new Map(heard.map(({ id, match }) => [id, this.#growth.behind(match, lastIndex, nowMs)]));
  }

  get writeQuorum(): number {
    const { members = [] } = this.#consensus?.configuration ?? {};
    const voters = members.filter(({ isVoter }) => isVoter).length;
    return Math.max(this.#options.writeQuorum, Math.floor(voters / 2) + 1);
  }

  get trouble(): Trouble | undefined {
    return this.#condition.trouble;
  }

  /** The commands that are refused since the disk is full, or almost. */
  set shortage(shortage: Trouble | undefined) {
    this.#condition.shortage = shortage;
  }

  /** All commands are answered. */
  get isAtRest(): boolean {
    return this.#queue.isAtRest;
  }

  /** Who is told the way of some writes. */
  set writeTracer(tracer: WriteTracer | undefined) {
    this.#queue.tracer = tracer;
  }

  /** Refuses new writes for a while, since a snapshot has too much in memory that the disk has not taken yet. */
  hold(isHeld: boolean): void {
    this.#queue.isHeld = isHeld;
    if (!isHeld) this.#queue.drain();
  }

  submit(request: Request): Verdict {
    const { args, origin } = request;
    request.command = routedScript(this.#engine, request.command, args);
    const { command } = request;
    if (this.#reads.isBusyWith(origin) || this.#writes.refuses(origin)) return FULL;
    const isWrite = command.becomesItem || mayWait(command, args);
    return isWrite ? this.#writes.submit(request) : this.#reads.submit(request);
  }

  async close(): Promise<void> {
    if (!this.#queue.isAtRest) {
      await new Promise<void>((resolve) => {
        this.#onRest = resolve;
      });
    }
    this.#isOpen = false;
    this.#consensus?.stop();
    this.#changes.failAll();
    this.#reads.close();
    this.#ticks.cancel();
  }

  // What consensus says

  mayApply(index: LogIndex): void {
    this.#loop.mayApply(index);
    if (this.#loop.isBehind) this.#wantsRun = true;
  }

  mayRead(token: ReadToken, index: LogIndex): void {
    this.#quorums.confirmed(token, index);
    this.#wantsRun = true;
  }

  readFailed(token: ReadToken): void {
    this.#quorums.failed(token);
  }

  statusChanged({ role, leaderId }: Status): void {
    this.#time.leads = role === "leader";
    if (leaderId !== undefined) this.#leaderlessSinceMs = Number.POSITIVE_INFINITY;
    else this.#leaderlessSinceMs = Math.min(this.#leaderlessSinceMs, this.#clock.monotonicMs());
    // Another voter may have joined this node and lead now, so reads need a round of the leader again.
    if (role !== "leader") this.#reads.isAtOnce = false;
    this.#time.notBefore(this.#engine.now);
    this.#proposer.runSoon();
  }

  /** The open batch of this node is proposed first, so that it leaves together with the entries of other members. */
  turnSoon(): void {
    this.#proposer.runSoon();
  }

  /** Applies and answers what consensus has decided in this turn. */
  turned(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.#wantsRun && this.#isOpen && !this.#condition.hasFailed) {
      this.#wantsRun = false;
      this.#loop.run();
    }
    this.#isRunning = false;
    this.#holders.look();
  }

  /** A snapshot of the leader takes the place of the engine's state: nothing is applied or answered until `installed`. */
  install(): void {
    this.#loop.pause();
    this.#condition.installs();
    this.#proposer.numbering.drop();
    this.#queue.failAll(unknownInTime, notApplied);
    this.#changes.failAll();
  }

  /** The engine's state is corrupt: nothing is applied or answered until `installed`. Consensus continues. */
  quarantine(): void {
    this.#condition.isCorrupt = true;
    this.install();
  }

  /** See ApplyLoop.whenApplied. */
  whenApplied(index: LogIndex, notify: (isExact: boolean) => void): void {
    this.#loop.whenApplied(index, notify);
  }

  /** The engine has the state of the snapshot. */
  installed(state: AppliedState): void {
    // A failure during the load has stopped consensus, and decides what this node answers.
    if (this.#condition.hasFailed) return;
    this.#loop.begin(this.#log!, state);
    this.#condition.serves();
    this.waiting.loaded();
    this.#engine.changes.replaced(this.#engine.revision);
  }

  received(message: PeerMessage): void {
    switch (message.type) {
      case "logEndRequest":
        this.#quorums.requested(message);
        break;
      case "logEnd":
        if (message.round === noRound) {
          this.#holders.answered(message);
          break;
        }
        this.#quorums.answered(message);
        this.#wantsRun = true;
        break;
      case "forward":
        this.#consensus!.send(this.#proposer.forwarded(message));
        break;
      case "forwardReply":
        if (this.#proposer.numbering.answered(message)) this.#proposer.runSoon();
        break;
      default:
        this.#options.onMessage(message);
    }
  }

  get timeMs(): number {
    return this.#time.estimate();
  }

  heardTime(timeMs: number): void {
    this.#time.heard(timeMs);
  }

  heardWallTime(from: NodeId, wallMs: number): void {
    this.#time.heardWall(from, wallMs);
  }

  // The loop

  #tick(): void {
    this.store.tick();
    const consensus = this.#consensus;
    consensus?.tick();
    if (this.#log !== undefined)
      this.#growth.look(this.#clock.monotonicMs(), this.#log.lastIndex, this.#log.appendedBytes);
    if (!this.#isOpen || this.#condition.hasFailed || consensus === undefined || this.#condition.isLoading)
      return;
    this.#engine.tidy();
    this.#changes.tick();
    this.#holders.tick();
    this.#ownEntries.look();
    const isLeaderless = this.#clock.monotonicMs() - this.#leaderlessSinceMs > this.#options.leaderWaitMs;
    const isLate = this.#queue.giveUp(this.#options.writeTimeoutMs, isLeaderless);
    if (this.#quorums.tick() || isLate) this.#wantsRun = true;
    this.#writes.tick();
    this.waiting.tick();
    const timeMs = this.#time.estimate();
    this.waiting.giveUp(timeMs - this.#options.writeTimeoutMs);
    const isDue = this.#engine.isDue(timeMs) || this.#engine.waiters.earliest <= timeMs;
    if (consensus.leads && isDue) this.#queue.addTick();
    this.#proposer.run();
    this.turned();
  }

  #progressed(): void {
    const consensus = this.#consensus!;
    if (this.#kept.areThere) this.#kept.release(this.#clock.monotonicMs() - this.#options.writeTimeoutMs);
    this.#changes.applied(this.#loop.applied);
    if (consensus.isWholeCluster) this.#log!.forget(this.#loop.applied.index);
    this.#reads.isAtOnce = consensus.isAlone && consensus.leads && this.appliedTerm === consensus.term;
    // A node on its own raises its engine version to the newest before it serves its first client.
    if (this.#condition.isStarting && this.#reads.isAtOnce && !this.#ownEntries.raisesVersion()) {
      this.#condition.serves();
      this.#onServing();
    }
    this.#proposer.run();
    this.#queue.drain();
    if (this.#queue.isAtRest) this.#onRest?.();
  }

  #makeLoop(): ApplyLoop {
    return new ApplyLoop({
      engine: this.#engine,
      clock: this.#clock,
      queue: this.#queue,
      waiting: this.waiting,
      numbering: this.#proposer.numbering,
      isBeyond: (voters) => this.#quorums.isBeyond(voters),
      isHeld: (voters, index) => this.#quorums.isHeld(voters, index),
      onPlaced: (entry) => this.#changes.placed(entry),
      onAnswered: (writes) => this.#proposer.answered(writes),
      onProgress: () => this.#progressed(),
      onFailed: (error) => this.#options.onFailed(error),
      onApplyFailed: (error) => this.#options.onApplyFailed(error),
      skipped: this.#options.skipped,
    });
  }
}
