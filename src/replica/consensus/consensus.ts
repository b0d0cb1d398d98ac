import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import { engineVersionMax } from "../../engine/version.ts";
import { isOutOfRoom } from "../../log/calls.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Peers } from "../../peers/contract.ts";
import type { PeerMessage } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { Config } from "../../raft/config.ts";
import type { Change, Configuration, Member } from "../../raft/configuration.ts";
import type { InstallSnapshot, Message } from "../../raft/message.ts";
import { type NodeStatus, RawNode } from "../../raft/raw-node.ts";
import type { Ready, Status } from "../../raft/ready.ts";
import type {
  Entry,
  EntryKind,
  HardState,
  LogIndex,
  NodeId,
  PlacedConfiguration,
  ReadToken,
  Refusal,
  Restored,
  Snapshot,
} from "../../raft/types.ts";
import { SnapshotReceiver } from "../snapshots/snapshot-receiver.ts";
import { SnapshotSender } from "../snapshots/snapshot-sender.ts";
import { ConsensusLog } from "./consensus-log.ts";
import { StoredLog } from "./log-view.ts";
import { Persister } from "./persister.ts";

/** Time until a save of the hard state is tried again that found no room on the disk. */
const roomRetryMs = 1000;

/** Time until the core may ask again for entries that could not be read. */
const loadRetryMs = 200;

/** Length of a tick, in which raft/config.ts counts timeouts. */
export const consensusTickMs = 10;

export interface ConsensusParts {
  readonly config: Config;
  readonly restored: Omit<Restored, "log">;
  /** The members, until the log or a snapshot names them. */
  readonly first: Configuration;
  readonly directory: DataDirectory;
  readonly log: Wal;
  readonly peers: Peers;
  readonly snapshotPieceBytes: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly host: ConsensusHost;
  readonly keeper: ConsensusKeeper;
}

/** Takes the decisions of the Raft core. None of these methods may call Consensus back at once, except `turned`. */
export interface ConsensusHost {
  /** Entries up to this one are committed, and durable here. */
  mayApply(index: LogIndex): void;
  /** The reads of this token may be answered when `index` is applied. */
  mayRead(token: ReadToken, index: LogIndex): void;
  /** The question for this token was lost, or there was no leader to ask: ask again. */
  readFailed(token: ReadToken): void;
  /** The role, the term or the leader has changed. */
  statusChanged(status: Status): void;
  /** All decisions of a turn were passed on. */
  turned(): void;
  /** Decisions are waiting: the host calls `Consensus.finishTurn` at the end of this turn of the event loop. */
  turnSoon(): void;
  /** A message of another member that does not concern the Raft core. */
  received(message: PeerMessage): void;
  /** Cluster time by this node's estimate, in ms since 1970. */
  readonly timeMs: number;
  /** The leader's estimate of cluster time has arrived. */
  heardTime(timeMs: number): void;
  /** The wall clock of another member has arrived. */
  heardWallTime(from: NodeId, wallMs: number): void;
}

/** The owner of the data directory, who decides what becomes of the node when consensus cannot go on by itself. */
export interface ConsensusKeeper {
  /** Loads a received snapshot, which is the newest of the directory. Resolves when the engine has the state. */
  install(snapshot: Snapshot): Promise<void>;
  /** The engine's state failed the state check, so this member's snapshots must not be sent. */
  readonly isCorrupt: boolean;
  /** Called when the transfer of a snapshot to another member begins, and again when it has succeeded. */
  sendsSnapshot(): void;
  /**
   * Replaces a corrupt state by a received snapshot whose entries are all in the log, which is kept. `adopt` makes it the only snapshot
   * of the directory. Returns undefined if the snapshot is not wanted.
   */
  repair(snapshot: Snapshot, adopt: () => Promise<void>): Promise<void> | undefined;
  /** A write or a sync of the disk has failed: consensus has stopped for good. */
  failed(error: unknown): void;
  /** The only voter, another node, has lost entries that are committed here, from `index` on: consensus has stopped. */
  diverged(index: LogIndex): void;
}

/**
 * The host of the Raft core (raft/README.md): passes time, messages and proposals to it, and carries out its decisions.
 *
 *     inputs ──► core ──ready──┬─► log, hard state ──persisted──► core
 *                              ├─► peers, beside the write
 *                              └─► apply, reads, status ──► host
 *
 * Entries and acknowledgements that come in one turn of the event loop are carried out together at its end. So entries share
 * one write of the log, and a leader sends one message to each member.
 */
export class Consensus {
  readonly #parts: ConsensusParts;
  readonly #node: RawNode;
  readonly #view: StoredLog;
  readonly #persister: Persister;
  readonly #sender: SnapshotSender;
  readonly #receiver: SnapshotReceiver;
  /** The members of which the peers were told last. */
  #members: Configuration | undefined;
  /** The voters in force besides this node. */
  otherVoters: readonly NodeId[] = [];
  #tickedMs: number;
  /** When each other member was heard last, and those whose processes have refused a connection since then. */
  readonly #heardMs = new Map<NodeId, number>();
  readonly #refused = new Set<NodeId>();
  /** The other node that led last. */
  #formerLeader: NodeId | undefined;
  #isTurning = false;
  /** An input is being taken whose decisions may wait for the end of the turn. */
  #isGathering = false;
  #hasGathered = false;
  /** Term and leader as the host knows them. */
  #toldTerm = 0;
  #toldLeader: NodeId | undefined;
  readonly #lines: ConsensusLog;
  #isStopped = false;
  /** Why a received snapshot is being adopted and loaded; undefined if none is. */
  #loading: "install" | "repair" | undefined;

  constructor(parts: ConsensusParts) {
    const { config, restored, directory, log, clock, peers, logger, snapshotPieceBytes: pieceBytes } = parts;
    this.#parts = parts;
    this.#lines = new ConsensusLog(logger);
    this.#view = new StoredLog(log, directory.snapshots, parts.first, directory.lastSkippedIndex);
    const toleratesLostTail = (): boolean => this.#mayHaveLostTail;
    this.#node = new RawNode({ ...config, toleratesLostTail }, { ...restored, log: this.#view });
    this.#persister = new Persister({
      log,
      saveHardState: (state) => this.#saveHardState(state),
      install: (snapshot) => this.#install(snapshot),
      onPersisted: (write) => {
        this.#node.persisted(write);
        if (this.otherVoters.length > 0) this.#turnSoon();
        else this.#turn();
      },
      onFailed: (error) => this.#failed(error),
    });
    const store = directory.snapshots;
    const bytesPerSecond = limits.snapshotSendBytesPerSecond;
    this.#sender = new SnapshotSender(
      { store, pieceBytes, bytesPerSecond, clock, peers, logger },
      (id, isDone) => {
        if (isDone) parts.keeper.sendsSnapshot();
        this.#input(() => this.#node.reportSnapshot(id, isDone));
      },
    );
    this.#receiver = new SnapshotReceiver({ directory, peers, logger }, (message) => {
      this.#snapshotArrived(message);
    });
    this.#tickedMs = clock.monotonicMs();
    peers.listen({
      received: (message) => {
        this.#heard(message.from);
        if (isReplication(message)) this.#gather(() => this.#received(message));
        else this.#input(() => this.#received(message));
      },
      unreachable: (id) => this.#input(() => this.#node.reportUnreachable(id)),
      refused: (id) => {
        this.#refused.add(id);
        this.#input(() => this.#node.reportRefused(id));
      },
    });
  }

  /** Begins to take part. The only voter stands for election at once. */
  start(): void {
    this.#input(() => {
      if (this.isAlone) this.#node.campaign();
    });
  }

  /** Lets the core see that time has passed. To be called every `consensusTickMs`. */
  tick(): void {
    this.#input(noInput);
  }

  /** Carries out the decisions that have waited for the end of this turn of the event loop. */
  finishTurn(): void {
    if (this.#hasGathered) this.#input(noInput);
  }

  /** Stops for good: nothing is written, sent or decided any more. */
  stop(): void {
    this.#isStopped = true;
    this.#sender.close();
    this.#receiver.close();
    this.#persister.fail();
  }

  /** The log has written some records. */
  written(): void {
    if (!this.#isStopped) this.#persister.written();
  }

  /** Appends an entry if this node leads. Returns its index, or why the entry was refused. */
  propose(kind: EntryKind, payload: Buffer): LogIndex | Refusal {
    let answer: LogIndex | Refusal = "notLeader";
    this.#input(() => {
      answer = this.#node.propose(kind, payload);
    });
    return answer;
  }

  proposeChange(change: Change): LogIndex | Refusal {
    let answer: LogIndex | Refusal = "notLeader";
    this.#input(() => {
      answer = this.#node.proposeChange(change);
    });
    return answer;
  }

  transfer(to: NodeId): Refusal | undefined {
    let answer: Refusal | undefined = "notLeader";
    this.#input(() => {
      answer = this.#node.transfer(to);
    });
    return answer;
  }

  /** The voter to which this leader is transferring leadership; undefined when that was given up. */
  get successor(): NodeId | undefined {
    return this.#isStopped ? undefined : this.#node.successor;
  }

  /** The other voter with the longest log, among those that this leader has heard lately. */
  get bestSuccessor(): NodeId | undefined {
    const { configuration, peers } = this.#node.status();
    const isVoter = (id: NodeId): boolean =>
      configuration.members.some((one) => one.id === id && one.isVoter);
    const { electionTicksMin } = this.#parts.config;
    return peers
      .filter(({ id, ticksSinceHeard }) => isVoter(id) && ticksSinceHeard < electionTicksMin)
      .sort((a, b) => b.match - a.match)[0]?.id;
  }

  /** Asks which entry reads have to see. The answer comes as `mayRead` or `readFailed` of the host. */
  read(token: ReadToken): void {
    this.#input(() => this.#node.readIndex(token));
  }

  send(message: PeerMessage): void {
    if (!this.#isStopped) this.#parts.peers.send(message);
  }

  /** Sends the newest snapshot to a member that has asked for it, if this node leads and is not sending it one already. */
  sendSnapshot(to: NodeId): void {
    const { config } = this.#parts;
    if (!this.leads || this.#sender.isSendingTo(to)) return;
    this.#send({
      type: "installSnapshot",
      from: config.id,
      to,
      term: this.term,
      snapshot: this.#view.snapshot,
    });
  }

  stopSendingSnapshots(): void {
    this.#sender.stopAll();
  }

  get isLoadingSnapshot(): boolean {
    return this.#loading !== undefined;
  }

  get leads(): boolean {
    return !this.#isStopped && this.#node.role === "leader";
  }

  get leaderId(): NodeId | undefined {
    return this.#node.leaderId;
  }

  get term(): number {
    return this.#node.term;
  }

  get commitIndex(): LogIndex {
    return this.#node.commitIndex;
  }

  get configuration(): Configuration {
    return this.#node.configuration;
  }

  /** The members in force, and the index of the entry or snapshot that set them. */
  get inForce(): PlacedConfiguration {
    return { index: this.#node.configurationIndex, configuration: this.#node.configuration };
  }

  /** This node is the only voter. */
  get isAlone(): boolean {
    let isVoterHere = false;
    for (const { id, isVoter } of this.#node.configuration.members) {
      if (isVoter && id !== this.#parts.config.id) return false;
      isVoterHere ||= isVoter;
    }
    return isVoterHere;
  }

  /** There is no other member, not even one without a vote. */
  get isWholeCluster(): boolean {
    return this.#node.configuration.members.length === 1;
  }

  /** All appended entries are on the disk. */
  get isLogAtRest(): boolean {
    const { lastIndex, stableIndex } = this.#parts.log;
    return lastIndex === stableIndex;
  }

  /** The highest entry that at least so many voters hold durably, as far as this leader knows; 0 at other nodes. */
  heldBy(count: number): LogIndex {
    return this.#node.heldBy(count);
  }

  /** Voters that this leader has heard within the shortest election timeout, itself included. */
  get reachableVoters(): number {
    const { configuration, peers } = this.#node.status();
    const { id, electionTicksMin } = this.#parts.config;
    const isHeard = (voter: NodeId): boolean =>
      voter === id || peers.some((peer) => peer.id === voter && peer.ticksSinceHeard < electionTicksMin);
    return configuration.members.filter((member) => member.isVoter && isHeard(member.id)).length;
  }

  status(): NodeStatus {
    return this.#node.status();
  }

  /**
   * Whether a member seems to be gone, to this leader: its process has refused a connection, it was silent for an election timeout, or
   * it was removed.
   */
  isAbsent(id: NodeId): boolean {
    if (id === this.#parts.config.id) return false;
    const silentMs = this.#tickedMs - (this.#heardMs.get(id) ?? Number.NEGATIVE_INFINITY);
    return (
      this.#refused.has(id) ||
      silentMs >= this.#parts.config.electionTicksMin * consensusTickMs ||
      !this.configuration.members.some((member) => member.id === id)
    );
  }

  #heard(id: NodeId): void {
    this.#heardMs.set(id, this.#tickedMs);
    if (this.#refused.size > 0) this.#refused.delete(id);
  }

  /** The member has said that it runs with fsync interval, so it may forget its last second in a crash. */
  syncsLate(id: NodeId): boolean {
    return this.#parts.peers.syncsLate?.(id) ?? false;
  }

  /** The highest engine version that the member knows; undefined until it has told this node. */
  engineVersionOf(id: NodeId): number | undefined {
    const { peers, config } = this.#parts;
    return id === config.id ? engineVersionMax : peers.engineVersionOf?.(id);
  }

  /**
   * The leader is another node, the only voter, and runs with fsync interval: after a crash its log may end before entries that
   * are committed here.
   */
  get #mayHaveLostTail(): boolean {
    const { leaderId, configuration } = this.#node;
    const voters = configuration.members.filter(({ isVoter }) => isVoter);
    const isOnlyVoter = voters.length === 1 && voters[0]!.id === leaderId;
    return isOnlyVoter && leaderId !== this.#parts.config.id && this.syncsLate(leaderId!);
  }

  /** An entry of the log if it is in memory; else undefined. */
  entryAt(index: LogIndex): Entry | undefined {
    return this.#parts.log.cached(index, 0)?.[0];
  }

  // The loop

  #input(put: () => void): void {
    if (this.#isStopped) return;
    this.#passTime();
    put();
    if (!this.#isGathering) this.#turn();
  }

  #gather(put: () => void): void {
    this.#isGathering = true;
    this.#input(put);
    this.#isGathering = false;
    this.#turnSoon();
  }

  /** Lets decisions wait, unless term, leader or members have changed: the host must hear of that before it answers a client. */
  #turnSoon(): void {
    const { term, leaderId, configuration } = this.#node;
    if (term !== this.#toldTerm || leaderId !== this.#toldLeader || configuration !== this.#members)
      this.#turn();
    else if (!this.#hasGathered && !this.#isStopped) {
      this.#hasGathered = true;
      this.#parts.host.turnSoon();
    }
  }

  /** Counts all ticks that have passed before the core sees an input that waited meanwhile (raft/README.md, duty 5). */
  #passTime(): void {
    const elapsed = Math.floor((this.#parts.clock.monotonicMs() - this.#tickedMs) / consensusTickMs);
    if (elapsed <= 0) return;
    this.#tickedMs += elapsed * consensusTickMs;
    this.#node.tick(elapsed);
  }

  #turn(): void {
    if (this.#isTurning || this.#isStopped) return;
    this.#isTurning = true;
    for (let ready = this.#node.ready(); ready !== undefined; ready = this.#node.ready())
      this.#carryOut(ready);
    this.#isTurning = false;
    this.#hasGathered = false;
    this.#toldTerm = this.#node.term;
    this.#toldLeader = this.#node.leaderId;
    this.#lines.missingEntries(this.#node.isMissingEntries);
    this.#tellMembers();
    this.#parts.host.turned();
  }

  /**
   * Tells the peers about the members. A change is in force as soon as its entry is in the log, and until that entry is
   * truncated.
   */
  #tellMembers(): void {
    const { configuration } = this.#node;
    if (configuration === this.#members) return;
    this.#members = configuration;
    const isOther = ({ id, isVoter }: Member): boolean => isVoter && id !== this.#parts.config.id;
    this.otherVoters = configuration.members.filter(isOther).map(({ id }) => id);
    this.#parts.peers.setMembers(configuration);
  }

  #carryOut({ write, messages, loads, reads, failedReads, status, applyIndex }: Ready): void {
    const { host } = this.#parts;
    for (const message of messages) this.#send(message);
    if (write?.snapshot !== undefined) this.#receiver.hold();
    if (write !== undefined) this.#persister.begin(write);
    for (const load of loads) this.#load(load);
    if (status !== undefined) this.#statusChanged(status);
    for (const token of failedReads) host.readFailed(token);
    for (const { token, index } of reads) host.mayRead(token, index);
    host.mayApply(applyIndex);
  }

  #send(message: Message): void {
    this.#lines.message("→", message.to, message);
    if (message.type === "installSnapshot") {
      if (this.#parts.keeper.isCorrupt) this.#node.reportSnapshot(message.to, false);
      else {
        this.#parts.keeper.sendsSnapshot();
        this.#sender.send(message);
      }
      return;
    }
    const { peers, host, clock } = this.#parts;
    const { from, to } = message;
    const wallMs = message.type === "heartbeatReply" ? clock.wallMs() : 0;
    peers.send({ type: "consensus", from, to, message, timeMs: host.timeMs, wallMs });
  }

  #received(message: PeerMessage): void {
    switch (message.type) {
      case "consensus":
        this.#stepped(message.message, message.timeMs);
        if (message.wallMs > 0) this.#parts.host.heardWallTime(message.from, message.wallMs);
        break;
      case "snapshotPiece":
        this.#receiver.received(message, this.#node.term);
        break;
      case "snapshotProgress":
        this.#sender.progressed(message);
        break;
      default:
        this.#parts.host.received(message);
    }
  }

  #stepped(message: Message, timeMs: number): void {
    this.#lines.message("←", message.from, message);
    this.#node.step(message);
    if (message.from === this.#node.leaderId) this.#parts.host.heardTime(timeMs);
  }

  #load(load: Ready["loads"][number]): void {
    const resume = (): void =>
      this.#input(() => {
        this.#node.loaded(load.to);
        this.#turn();
        this.#view.forget(load.to);
      });
    // The log has reported a failed read, and DiskUpkeep replaces the damaged segment by a snapshot.
    this.#view.load(load).then(resume, () => this.#parts.clock.after(loadRetryMs, resume));
  }

  #statusChanged(status: Status): void {
    if (status.divergedAt !== undefined) {
      this.stop();
      this.#parts.keeper.diverged(status.divergedAt);
      return;
    }
    this.#lines.status(status, this.#node.term);
    const { id: own } = this.#parts.config;
    if (status.leaderId !== undefined && status.leaderId !== own) this.#formerLeader = status.leaderId;
    // Until now only the leader has sent messages to this node all the time.
    if (status.role === "leader")
      for (const { id } of this.configuration.members)
        if (id !== this.#formerLeader) this.#heardMs.set(id, this.#tickedMs);
    if (status.role !== "leader") this.#sender.stopAll();
    this.#parts.host.statusChanged(status);
  }

  /** Saves term and vote. On a full disk this waits for room: until then the member gives no vote and does not lead. */
  async #saveHardState({ vote = "", ...state }: HardState): Promise<void> {
    const { directory, clock } = this.#parts;
    for (;;) {
      try {
        const commit = this.#node.status().applyIndex;
        const commitTerm = this.#view.termOf(commit);
        await directory.saveHardState({ ...state, vote, commit, ...(commitTerm && { commitTerm }) });
        return;
      } catch (error) {
        if (!isOutOfRoom(error) || this.#isStopped) throw error;
        reached("vote-waits-for-room");
        if (await this.#parts.log.giveWay(limits.logBallastStepBytes)) continue;
      }
      await new Promise<void>((resolve) => clock.after(roomRetryMs, resolve));
    }
  }

  async #install(snapshot: Snapshot): Promise<void> {
    const { log, keeper } = this.#parts;
    this.#loading = "install";
    await this.#receiver.adopt(snapshot);
    log.reset(snapshot);
    await log.sync();
    if (!this.#isStopped) await keeper.install(snapshot);
    this.#loading = undefined;
  }

  /** The core installs a snapshot only if the log lacks its entries. A corrupt member needs it in the other case too. */
  #snapshotArrived(message: InstallSnapshot): void {
    // The leader sends it again if it is still needed.
    if (this.#loading === "repair") return;
    this.#input(() => this.#node.step(message));
    const { snapshot } = message;
    const isInLog =
      snapshot.index <= this.#node.status().applyIndex && this.#view.termOf(snapshot.index) === snapshot.term;
    if (!isInLog || this.#loading !== undefined || this.#isStopped) return;
    const repaired = this.#parts.keeper.repair(snapshot, () => this.#receiver.adopt(snapshot));
    if (repaired === undefined) return;
    this.#loading = "repair";
    this.#receiver.hold();
    repaired.then(
      () => {
        this.#loading = undefined;
        this.#input(() => this.#parts.host.mayApply(this.#node.status().applyIndex));
      },
      (error) => this.#failed(error),
    );
  }

  #failed(error: unknown): void {
    if (this.#isStopped) return;
    this.stop();
    this.#parts.keeper.failed(error);
  }
}

function noInput(): void {}

/** Whether a message brings entries or acknowledges them. */
function isReplication(message: PeerMessage): boolean {
  if (message.type !== "consensus") return message.type === "forward";
  return message.message.type === "appendEntries" || message.message.type === "appendReply";
}
