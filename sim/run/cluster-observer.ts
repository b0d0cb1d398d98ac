import { limits } from "../../src/base/limits.ts";
import { BatchReader } from "../../src/engine/executor/batch.ts";
import { entryKinds } from "../../src/log/entry.ts";
import type { Wal } from "../../src/log/wal/wal.ts";
import type { PeerMessage } from "../../src/peers/message.ts";
import { crc32 } from "../../src/platform/crc32.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import { type Configuration, decodeConfiguration } from "../../src/raft/configuration.ts";
import type { NodeStatus } from "../../src/raft/raw-node.ts";
import type { Entry, LogIndex, NodeId, PlacedConfiguration } from "../../src/raft/types.ts";
import { type Violation, Violations } from "../checkers/checker.ts";
import { Bounds } from "../checkers/cluster/bounds.ts";
import type { Counted } from "../checkers/cluster/held.ts";
import { ClusterCheckers } from "../checkers/cluster/index.ts";
import { MemberChanges } from "../checkers/cluster/member-changes.ts";
import { MembersInForce } from "../checkers/cluster/members-in-force.ts";
import type { Observation } from "../checkers/cluster/observation.ts";
import { SnapshotWaits } from "../checkers/cluster/snapshot-waits.ts";
import type { SentVote } from "../checkers/cluster/votes.ts";
import { miscountedMemory } from "../checkers/memory/index.ts";
import { Settlement } from "../checkers/settlement.ts";
import { WatchedTransactions } from "../checkers/watched-transactions.ts";
import type { SimProcess } from "../machine/process.ts";
import type { Addressee, Letter } from "../network/network.ts";
import type { SimWorld } from "../world/world.ts";
import { type End, isReply, mayReceive } from "./admission.ts";
import type { NodeObserver, NodeProcess, SimNode } from "./node.ts";
import type { ExecutedWrite, Execution } from "./observed-engine.ts";
import { RaftObserver, votersOf } from "./raft-observer.ts";
import type { Pending, Recorder } from "./recorder.ts";
import { Seen } from "./seen.ts";
import { TimeObserver } from "./time-observer.ts";

const uncommittedBytes = "bytes of uncommitted entries";
const uncommittedEntries = "uncommitted entries";
/** Far more than the clients of a run have in flight. A member that proposes entries in a loop exceeds it. */
const uncommittedEntriesMax = 1_000;
const repeatedEntries = "consecutive uncommitted entries with the same internal commands";
/** A member repeats an internal command only with a write or after a failure, so more identical uncommitted ones are a loop. */
const repeatedEntriesMax = 30;
/**
 * How long a leader may go without sending a chunk of a snapshot: the time for which it retries a failed disk
 * read, plus four retransmission intervals.
 */
const snapshotWaitMs: number = limits.diskRetryMsMax + 2_000;
/** The number of entries between two hashes of a node's whole state. */
const hashEvery = 32;

/** Shows the nodes to the checkers after each step, and reports the nodes' outgoing messages to them. */
export class ClusterObserver implements NodeObserver {
  readonly checkers: ClusterCheckers;
  readonly raftObserver: RaftObserver;
  readonly memberChanges: MemberChanges = new MemberChanges();
  readonly membersInForce: MembersInForce;
  readonly snapshotWaits: SnapshotWaits = new SnapshotWaits(snapshotWaitMs);
  readonly bounds: Bounds;
  readonly settlement: Settlement = new Settlement();
  readonly watchedTransactions: WatchedTransactions = new WatchedTransactions();
  readonly violations: Violations = new Violations("nodes");
  /** Maps a connection's reply writer to the listener for the commands executed for it. */
  readonly outs: WeakMap<ReplyWriter, (execution: Execution) => void> = new WeakMap();
  /** The latest cluster time that any node has applied. */
  clusterTime = 0;
  /** Called when a node refused or failed to start. */
  onRefused: (nodeProcess: NodeProcess, error: unknown) => void = () => {};
  onDied: (nodeProcess: NodeProcess) => void = () => {};
  readonly #memory = new Violations("memory");
  readonly #world: SimWorld;
  readonly #nodes: readonly SimNode[];
  readonly #time: TimeObserver;
  readonly #recorder: () => Recorder;
  readonly #seen: Map<SimNode, Seen> = new Map();
  readonly #votes: SentVote[] = [];
  readonly #counted: { readonly counted: Counted; readonly seen: Seen }[] = [];
  readonly #replies: {
    readonly index: number;
    readonly nodeProcess: NodeProcess;
    readonly quorum: number;
  }[] = [];
  /** Hashes of entries, by term and index. */
  readonly #hashes: Map<string, string> = new Map();
  /** The revision at which each unnumbered write was executed. */
  readonly #revisions: Map<Pending, number> = new Map();
  readonly #alarmed: WeakSet<NodeProcess> = new WeakSet();
  readonly #hashed: Set<string> = new Set();
  readonly #nodeProcesses: WeakMap<SimProcess, NodeProcess> = new WeakMap();
  /** The voter sets that were in effect on some node, keyed by their joined ids. */
  readonly #members: Map<string, { readonly index: LogIndex; readonly voters: readonly NodeId[] }> =
    new Map();

  constructor(
    world: SimWorld,
    nodes: readonly SimNode[],
    recorder: () => Recorder,
    { first, convergeWithinUs }: { readonly first: Configuration; readonly convergeWithinUs: number },
  ) {
    this.bounds = new Bounds({
      [uncommittedBytes]: world.knobs.raft.uncommittedBytesMax,
      [uncommittedEntries]: uncommittedEntriesMax,
      [repeatedEntries]: repeatedEntriesMax,
    });
    this.checkers = new ClusterCheckers({ convergeWithinUs });
    this.raftObserver = new RaftObserver(
      world.knobs.raft,
      (vote) => this.#votes.push(vote),
      () => this.checkers.committedIndex,
      () => world.machines,
    );
    this.membersInForce = new MembersInForce(showMembers(first));
    this.#world = world;
    this.#nodes = nodes;
    this.#time = new TimeObserver(world, nodes);
    this.#recorder = recorder;
    world.network.addressee = (sender, message) => this.#addressee(this.#nodeProcesses.get(sender)!, message);
    world.network.admits = (letter) => this.#admits(letter);
  }

  /** Observes the nodes that have changed. Must be called after each event. */
  look(): void {
    this.#time.look();
    for (const node of this.#nodes) {
      const { nodeProcess } = node;
      if (nodeProcess === undefined || nodeProcess.isStray) continue;
      const seen = this.#seenOf(node);
      if (seen.nodeProcess === nodeProcess && seen.steps === nodeProcess.process.steps) continue;
      // A new process remembers nothing that was not saved.
      if (seen.nodeProcess !== nodeProcess) seen.saved = undefined;
      seen.nodeProcess = nodeProcess;
      seen.steps = nodeProcess.process.steps;
      this.#observe(nodeProcess, seen);
    }
    if (this.#counted.length > 0)
      for (const { counted, seen } of this.#counted.splice(0)) this.#count(counted, seen);
    if (this.#votes.length > 0) for (const vote of this.#votes.splice(0)) this.checkers.votes.sent(vote);
    if (this.#replies.length > 0) for (const reply of this.#replies.splice(0)) this.#acknowledge(reply);
  }

  /** Checks a leader's match index. If that is not possible yet, it is checked again later. */
  #count(counted: Counted, seen: Seen): void {
    const peer = this.#nodes.find(({ id }) => id === counted.peer);
    const isUnseen = peer !== undefined && this.#seenOf(peer).isLoading;
    if (isUnseen || !this.checkers.held.counted(counted)) seen.counted.delete(counted.peer);
  }

  #seenOf(node: SimNode): Seen {
    let seen = this.#seen.get(node);
    if (seen === undefined) {
      seen = new Seen();
      this.#seen.set(node, seen);
    }
    return seen;
  }

  /** Records that a client is being told that its write was applied. */
  acknowledged(nodeProcess: NodeProcess, index: number, quorum: number): void {
    if (nodeProcess.isStray)
      this.violations.add(`${nodeProcess.id} acknowledged a write, and its directory is an old copy.`);
    this.#replies.push({ index, nodeProcess, quorum });
  }

  finish(): readonly Violation[] {
    const all = [
      ...[this.checkers, this.raftObserver, this.memberChanges, this.membersInForce, this.snapshotWaits],
      ...[this.bounds, this.settlement, this.watchedTransactions],
    ];
    return [
      ...this.violations.all,
      ...this.#memory.all,
      ...this.#time.finish(),
      ...all.flatMap((checker) => checker.finish()),
    ];
  }

  // Events from the nodes

  sent(nodeProcess: NodeProcess, message: PeerMessage): void {
    this.checkers.quarantine.acted(nodeProcess.id, `sent a message of type ${message.type}`);
    if (message.type === "consensus" && !nodeProcess.isStray) this.raftObserver.sent(nodeProcess, message);
    else if (message.type === "snapshotPiece")
      this.snapshotWaits.sent(nodeProcess, message.to, nodeProcess.node.machine.time.monotonicMs());
  }

  received(nodeProcess: NodeProcess, message: PeerMessage): void {
    if (message.type === "consensus") this.raftObserver.received(nodeProcess, message.message);
    else if (message.type === "busy") this.raftObserver.busy(nodeProcess, message);
  }

  wasRefused(nodeProcess: NodeProcess, by: string): void {
    this.raftObserver.patience.refused(nodeProcess, by);
  }

  taken(nodeProcess: NodeProcess): void {
    this.raftObserver.taken(nodeProcess);
  }

  executed(nodeProcess: NodeProcess, execution: Execution): void {
    this.outs.get(execution.out)?.(execution);
    this.partExecuted(nodeProcess, execution);
  }

  partExecuted(nodeProcess: NodeProcess, { wire, revision, hasChanged, time }: Execution): void {
    if (time > this.clusterTime && time === nodeProcess.engine!.now) this.clusterTime = time;
    const pending = this.#recorder().unnumbered(wire);
    if (pending === undefined) return;
    const before = this.#revisions.get(pending);
    if (before === undefined) this.#revisions.set(pending, revision);
    else if (before !== revision)
      this.violations.add(
        `${pending.process}'s ${JSON.stringify(wire)} was executed twice: at revision ${before}, and as ${revision} by ${nodeProcess.id}.`,
      );
    if (pending.revision !== undefined) return;
    pending.revision = revision;
    pending.hasChanged = hasChanged;
    pending.clock = time;
  }

  evicted(nodeProcess: NodeProcess, revision: number, keys: readonly string[]): void {
    this.#recorder().evicted(revision, keys, nodeProcess.engine!.now);
  }

  executedWrite(nodeProcess: NodeProcess, write: ExecutedWrite): void {
    const { session, sequence, revision } = write;
    this.#recorder().executedWrite(write);
    this.checkers.once.executedWrite({ node: nodeProcess.id, index: revision, session, sequence });
  }

  between(nodeProcess: NodeProcess): void {
    const { engine } = nodeProcess;
    if (engine!.now > this.clusterTime) this.clusterTime = engine!.now;
    // There is no valid state while a snapshot from the leader is being loaded.
    if (!nodeProcess.isServing || nodeProcess.member!.unavailability?.everything !== undefined) return;
    const index = nodeProcess.member!.appliedIndex;
    if (index % hashEvery !== 0) return;
    const name = `${nodeProcess.id} ${nodeProcess.node.incarnation} ${index}`;
    if (this.#hashed.has(name)) return;
    this.#hashed.add(name);
    this.hash(nodeProcess);
  }

  /** Reports the hash of a node's current state, and recounts its memory. Must be called between two entries. */
  hash(nodeProcess: NodeProcess): void {
    const { id, server, engine } = nodeProcess;
    if (server !== undefined)
      for (const text of miscountedMemory(server, engine!)) this.#memory.add(`On ${id}, ${text}.`);
    const hash = nodeProcess.stateHash();
    this.checkers.states.applied(nodeProcess.id, nodeProcess.member!.appliedIndex, hash);
    this.#world.trace.mix(Number.parseInt(hash.slice(0, 8), 16));
  }

  refused(nodeProcess: NodeProcess, error: unknown): void {
    this.onRefused(nodeProcess, error);
  }

  began(nodeProcess: NodeProcess): void {
    this.#nodeProcesses.set(nodeProcess.process, nodeProcess);
    const { quarantine } = this.checkers;
    if (nodeProcess.damage === undefined) quarantine.repaired(nodeProcess.id);
    else quarantine.damaged(nodeProcess.id, nodeProcess.damage);
  }

  /**
   * Returns the incarnation that a message is for: the configured one for requests, otherwise the one that
   * the sender last met.
   */
  #addressee(sender: NodeProcess, message: PeerMessage): Addressee {
    const named = sender.member?.inForce.configuration.members.find(({ id }) => id === message.to)?.about;
    const met = sender.met.get(message.to)?.incarnation;
    return isReply(message) || named === undefined ? met?.toString() : named;
  }

  /** Whether the handshakes of both ends admit this message. */
  #admits({ sender: from, receiver: to, message, addressee }: Letter): boolean {
    const [sender, receiver] = [this.#nodeProcesses.get(from)!, this.#nodeProcesses.get(to)!];
    // A node that has not finished starting has completed no handshake.
    if (receiver.member?.status === undefined) return false;
    if (!hasMet(receiver, sender) || !hasMet(sender, receiver)) return false;
    if (addressee !== undefined && addressee !== String(receiver.incarnation)) return false;
    return mayReceive(endOf(receiver), endOf(sender), isReply(message));
  }

  died(nodeProcess: NodeProcess): void {
    this.onDied(nodeProcess);
  }

  // Reports to the checkers

  #observe(nodeProcess: NodeProcess, seen: Seen): void {
    const { log, member } = nodeProcess;
    const status = member?.status;
    if (log === undefined || status === undefined) return;
    nodeProcess.node.hasTakenPart = true;
    if (nodeProcess.durable!.stateCheck.failed > 0 && !this.#alarmed.has(nodeProcess)) {
      this.#alarmed.add(nodeProcess);
      this.violations.add(
        `${nodeProcess.id} raised an alarm: its state check found a difference between members.`,
      );
    }
    if (status.leaderId === undefined) this.raftObserver.leaderGone(nodeProcess);
    if (status.role === "leader" && seen.ledTerm !== status.term) {
      seen.ledTerm = status.term;
      this.raftObserver.wins(nodeProcess, status);
    }
    const { appliedIndex } = member!;
    // A received snapshot replaces the log before it replaces the engine's state.
    seen.isLoading = appliedIndex < log.firstIndex - 1;
    if (seen.isLoading) return;
    const { role } = seen;
    const term = seen.numbers[0];
    if (status.role === "leader") this.#led(nodeProcess, seen, status);
    if (!seen.differs(nodeProcess, status)) return;
    const { configuration, configurationIndex: index } = status;
    if (configuration !== seen.configuration) {
      this.#knowMembers({ index, configuration });
      if (role === "leader" && status.role === role && status.term === term)
        this.#changedMembers(nodeProcess, status, seen.configurationIndex);
    }
    seen.configuration = configuration;
    seen.configurationIndex = index;
    if (status.role !== role || (status.role === "leader" && status.term !== term))
      this.#world.trace.note(`${nodeProcess.id} is ${status.role} in term ${status.term}`);
    const observation = this.#observationOf(nodeProcess, status);
    this.checkers.observe(observation);
    const { placed } = member!;
    this.membersInForce.applied(placed.index, showMembers(placed.configuration));
    if (isSettled(log, status))
      this.membersInForce.usesConfiguration(observation, showMembers(configuration));
    if (status.role === "leader") this.#measure(nodeProcess, status);
  }

  #led(nodeProcess: NodeProcess, seen: Seen, status: NodeStatus): void {
    this.raftObserver.led(nodeProcess, status);
    const { id: node, term, peers, configuration } = status;
    const atMs = nodeProcess.node.machine.time.monotonicMs();
    for (const { id: peer, match, state } of peers) {
      this.snapshotWaits.led(nodeProcess, { node, term, to: peer, isWaiting: state === "snapshot", atMs });
      const incarnation = configuration.members.find(({ id }) => id === peer)?.about ?? "";
      const name = `${term} ${incarnation} ${match}`;
      if (seen.counted.get(peer) === name) continue;
      seen.counted.set(peer, name);
      const matchTerm = match >= status.firstIndex ? nodeProcess.log!.termOf(match) : undefined;
      const peerTerm = this.#nodes.find(({ id }) => id === peer)?.nodeProcess?.member?.status.term ?? term;
      this.#counted.push({ counted: { node, term, peer, incarnation, match, matchTerm, peerTerm }, seen });
    }
  }

  #changedMembers(nodeProcess: NodeProcess, status: NodeStatus, before: LogIndex): void {
    const { id: node, term, commitIndex, configurationIndex: index } = status;
    const commitTerm = nodeProcess.log!.termOf(commitIndex);
    this.memberChanges.appended({ node, term, index, before, commitIndex, commitTerm });
  }

  /** Checks the size of a leader's uncommitted entries. A single proposal may exceed the limit. */
  #measure(nodeProcess: NodeProcess, { term, commitIndex, lastIndex }: NodeStatus): void {
    let count = 0;
    let bytes = 0;
    const batches: Buffer[] = [];
    for (let index = lastIndex; index > commitIndex; index--) {
      const entry = nodeProcess.log!.cached(index, 0)?.[0];
      if (entry === undefined || entry.term !== term) break;
      if (entry.kind === entryKinds.configuration) continue;
      if (entry.payload.length > 0) count++;
      if (entry.kind === entryKinds.commands) batches.push(entry.payload);
      bytes += entry.payload.length;
    }
    if (count > 1) this.bounds.measured(nodeProcess.id, uncommittedBytes, bytes);
    this.bounds.measured(nodeProcess.id, uncommittedEntries, count);
    if (batches.length > repeatedEntriesMax)
      this.bounds.measured(nodeProcess.id, repeatedEntries, countRepeated(batches));
  }

  #observationOf(nodeProcess: NodeProcess, { role, term, vote, applyIndex }: NodeStatus): Observation {
    const { log, member, saved, node } = nodeProcess;
    const { firstIndex, stableIndex, lastIndex } = log!;
    return {
      node: node.id,
      incarnation: String(node.incarnation),
      boot: nodeProcess.directory!.identity.boot,
      ...{ role, term, vote, durableTerm: saved.term, durableVote: saved.vote },
      ...{ firstIndex, stableIndex, lastIndex, commitIndex: applyIndex, appliedIndex: member!.appliedIndex },
      termOf: (index) => (index >= firstIndex ? log!.termOf(index) : undefined),
      hashOf: (index) => this.#hashOf(nodeProcess, index),
    };
  }

  /**
   * Returns an entry's hash. For an entry that is no longer in memory, it uses the hash recorded on arrival.
   */
  #hashOf(nodeProcess: NodeProcess, index: number): string | undefined {
    const entry = nodeProcess.log!.cached(index, 0)?.[0];
    const name = `${nodeProcess.log!.termOf(index)} ${index}`;
    if (entry === undefined) return this.#hashes.get(name);
    const hash = entryHash(entry as Entry);
    if (entry.kind === entryKinds.configuration && !this.#hashes.has(name))
      this.membersInForce.stored(index, entry.term, showMembers(decodeConfiguration(entry.payload)));
    this.#hashes.set(name, hash);
    return hash;
  }

  #acknowledge({
    index,
    nodeProcess,
    quorum,
  }: {
    index: number;
    nodeProcess: NodeProcess;
    quorum: number;
  }): void {
    if (index === 0) return;
    const { placed } = nodeProcess.member!;
    this.#knowMembers(placed);
    const inForce = [...this.#members.values()].filter((known) => known.index >= placed.index);
    const quorums = inForce.map(({ voters }) => {
      const majority = Math.floor(voters.length / 2) + 1;
      return { voters, quorum: Math.max(Math.min(quorum, voters.length), majority) };
    });
    this.checkers.acknowledged.acknowledged({ index, quorums });
  }

  /**
   * Records a voter set that some leader may have used for a quorum, with the highest index that configured
   * it.
   */
  #knowMembers({ index, configuration }: PlacedConfiguration): void {
    const voters = votersOf(configuration);
    const name = voters.join(" ");
    const known = this.#members.get(name);
    if (known === undefined || known.index < index) this.#members.set(name, { index, voters });
  }

  /** The members in the configuration of the leader with the highest term. Empty while there is no leader. */
  get members(): readonly NodeId[] {
    let latest: NodeStatus | undefined;
    for (const [node, { role, numbers }] of this.#seen) {
      if (role !== "leader" || node.alive === undefined || numbers[0]! <= (latest?.term ?? 0)) continue;
      const status = node.alive.member?.status;
      if (status?.role === "leader") latest = status;
    }
    return latest?.configuration.members.map(({ id }) => id) ?? [];
  }
}

/**
 * Models the boot number check of the handshake. Each start has a higher boot number, which peers store
 * durably, and another start with a lower or equal number is rejected.
 */
function hasMet({ met: known }: NodeProcess, other: NodeProcess): boolean {
  const { incarnation } = other;
  const boot = other.directory?.identity.boot ?? 0;
  const met = known.get(other.id);
  if (met?.incarnation === incarnation && met.nodeProcess !== other && boot <= met.boot) return false;
  if (met?.nodeProcess !== other) known.set(other.id, { incarnation, boot, nodeProcess: other });
  return true;
}

function endOf({ id, incarnation, member }: NodeProcess): End {
  return { id, incarnation: String(incarnation), placed: member?.inForce };
}

/** Whether the node's whole log is on its disk. */
function isSettled(log: Wal, { firstIndex, stableIndex, lastIndex }: NodeStatus): boolean {
  const isWritten = log.lastIndex === lastIndex && log.stableIndex === lastIndex;
  return isWritten && stableIndex === lastIndex && log.firstIndex === firstIndex;
}

function showMembers({ members }: Configuration): string {
  return members.map(({ id, isVoter, about }) => `${id}${isVoter ? "" : " (learner)"} ${about}`).join(", ");
}

function entryHash({ kind, payload }: Entry): string {
  return `${kind}:${crc32(payload, 0, payload.length).toString(16)}:${payload.length}`;
}

/**
 * Counts the leading batches that have the same commands, ignoring their times and sequence numbers. They must begin with
 * an internal command, because a client may repeat its own without waiting for a reply.
 */
function countRepeated(batches: readonly Buffer[]): number {
  const reader = new BatchReader();
  const commandsOf = (batch: Buffer): Buffer | undefined => {
    reader.begin(batch);
    const isInternal = reader.next() && reader.command.fullName.startsWith("kvorum|");
    return isInternal ? batch.subarray(reader.args.from) : undefined;
  };
  const first = commandsOf(batches[0]!);
  if (first === undefined) return 0;
  const end = batches.findIndex((batch) => commandsOf(batch)?.equals(first) !== true);
  return end < 0 ? batches.length : end;
}
