import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { withoutCommands, writeBatchTime } from "../../engine/executor/batch.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Forward, ForwardReply } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { EntryKind, LogIndex, Refusal } from "../../raft/types.ts";
import type { ClusterTime } from "../apply/cluster-time.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Batch } from "./batch.ts";
import { Gathering } from "./gathering.ts";
import { Numbering, type NumberingParts } from "./numbering.ts";
import { encodeSessionEntry } from "./session-entry.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface ProposerParts extends NumberingParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly queue: WriteQueue;
  /** Undefined while this node is loading. */
  readonly consensus: () => Consensus | undefined;
  /** Called when a batch of reads alone was sealed: it needs to know which entry it has to see. */
  readonly onReads: (batch: Batch) => void;
  /** Whether this node knows that so many voters cannot be reached. */
  readonly isOutOfReach: (voters: number) => boolean;
  /** Called before this leader appends an entry of a client: its own first entry of a term comes before. */
  readonly onTerm: () => void;
  /** Called at the end of a turn in which something may have been proposed. */
  readonly onTurn: () => void;
}

/** An entry for the leader to append. If this node leads, it appends the entry itself; else the entry is sent in a message. */
type Proposal = Omit<Forward, "type" | "from" | "to">;

/**
 * Brings batches from the queue into the log of the leader, which may be this node or another one:
 *
 *     queue.open ──seal, at the end of a turn──► queue's line ──number──► consensus here, or Forward to the leader
 *
 * The open batch gathers writes while the disk is busy, and while the batch before it cannot be proposed. It waits a few turns
 * longer if that makes larger entries (gathering.ts). So there is no timer, and at most one entry of this node is on its way to
 * its disk.
 */
export class Proposer {
  /** Consensus has stopped: nothing is proposed any more. */
  isStopped = false;
  readonly numbering: Numbering;
  readonly #parts: ProposerParts;
  readonly #gathering = new Gathering();
  #runsSoon = false;
  #isProposing = false;
  /** A turn was scheduled for which the open batch waits. */
  #passesTurn = false;

  constructor(parts: ProposerParts) {
    this.#parts = parts;
    this.numbering = new Numbering(parts);
  }

  /** Calls `run` at the end of this turn, for all that was offered until then. */
  runSoon(): void {
    if (this.#runsSoon) return;
    this.#runsSoon = true;
    this.#parts.clock.nextTurn(() => {
      this.#runsSoon = false;
      this.run();
      this.#parts.onTurn();
    });
  }

  /** Proposes the sealed batches. Then seals the open batch, unless it should gather more writes. */
  run(): void {
    const { queue, consensus } = this.#parts;
    const node = consensus();
    if (this.isStopped || node === undefined) return;
    this.#propose(node);
    const { open } = queue;
    if (open.isEmpty || queue.unproposed !== undefined) return;
    // A key has expired by the clock, but not yet by an entry. Reads must not see it, so they need an entry with the present
    // time.
    if (node.leads && this.#isOverdue) {
      reached("deadline-passed");
      open.isTick = true;
    }
    if (open.isReadOnly) this.#parts.onReads(this.#seal(node));
    else if (!node.leads || (node.isLogAtRest && !this.#gathers(open))) this.#seal(node);
  }

  /** A batch with so many writes was answered. */
  answered(writes: number): void {
    this.#gathering.answered(writes, this.#parts.queue.open.writes);
  }

  /** Appends an entry that another member has forwarded, if this node leads. */
  forwarded({ from, session, sequence, kind, voters, payload }: Forward): ForwardReply {
    const node = this.#parts.consensus();
    // The payload is part of the connection's buffer, which is reused; the log keeps its payloads. So it is copied.
    const answer =
      node?.leads === true ? this.#append(node, kind, Buffer.from(payload), voters) : "notLeader";
    const refusal = typeof answer === "string" ? answer : undefined;
    return { type: "forwardReply", from: this.#parts.id, to: from, session, sequence, refusal };
  }

  get #isOverdue(): boolean {
    return this.#parts.engine.isDue(this.#parts.time.estimate());
  }

  /** Whether the open batch should wait for another turn. If so, `run` is called again then. */
  #gathers({ writes, isTick }: Batch): boolean {
    if (isTick || this.#gathering.isOver(writes)) return false;
    if (this.#passesTurn) return true;
    this.#passesTurn = true;
    this.#parts.clock.nextTurn(() => {
      this.#passesTurn = false;
      this.#gathering.passTurn();
      this.run();
      this.#parts.onTurn();
    });
    return true;
  }

  #seal(node: Consensus): Batch {
    const { queue, time } = this.#parts;
    this.#gathering.left(queue.open.writes);
    const batch = queue.seal(time.estimate());
    this.#propose(node);
    queue.drain();
    return batch;
  }

  /**
   * Proposes the sealed batches in order, as far as the leader takes them. Appending an entry carries out everything that
   * consensus has decided, which may call this method again. The inner call does nothing: a batch waits until the result of the
   * one before it is known.
   */
  #propose(node: Consensus): void {
    if (this.#isProposing) return;
    this.#isProposing = true;
    this.#proposeAll(node);
    this.#isProposing = false;
  }

  #proposeAll(node: Consensus): void {
    const { queue } = this.#parts;
    // The other members may have left since batches were numbered. Those go first, under their numbers.
    const isDirect = node.isAlone && this.numbering.isAtRest;
    if (!isDirect && !this.#bringAll(node)) return;
    for (let batch = queue.unproposed; batch !== undefined; batch = queue.unproposed)
      if (isDirect ? !this.#appendAlone(node, batch) : !this.#bringFirst(node, batch)) return;
  }

  /**
   * Appends a batch without a number: no other node can take leadership from the only voter, so the batch is never sent twice.
   */
  #appendAlone(node: Consensus, batch: Batch): boolean {
    if (!node.leads) return false;
    const { term } = node;
    this.#parts.onTerm();
    writeBatchTime(batch.payload, this.#parts.time.estimate());
    const index = node.propose(kindOf(batch), batch.payload);
    if (typeof index === "string") return false;
    batch.isLogged = true;
    batch.term = term;
    batch.index = index;
    return true;
  }

  /** Brings those numbered batches to the leader that it does not have in this term. Returns whether it has them all. */
  #bringAll(node: Consensus): boolean {
    const { numbering } = this;
    numbering.beginTerm(node.term);
    for (let batch = numbering.next; batch !== undefined; batch = numbering.next) {
      if (numbering.isWaiting || !this.#bring(node, batch)) return false;
      if (!node.leads) return false;
      numbering.brought();
    }
    return true;
  }

  /** Gives a batch a number and brings it to the leader. Returns false if that is not possible now. */
  #bringFirst(node: Consensus, batch: Batch): boolean {
    const { numbering } = this;
    numbering.beginTerm(node.term);
    if (numbering.needsSession) {
      this.#openSession(node);
      return false;
    }
    if (numbering.next !== undefined || (!node.leads && node.leaderId === undefined)) return false;
    numbering.number(batch);
    if (!this.#bring(node, batch)) {
      reached("number-used-again");
      batch.forgetNumber();
      return false;
    }
    numbering.begin(batch);
    if (node.leads) numbering.brought();
    return true;
  }

  #bring(node: Consensus, batch: Batch): boolean {
    const { session, sequence, writeQuorum: voters } = batch;
    const payload = node.leads ? batch.takePayload() : batch.payload;
    if (!this.#bringProposal(node, { kind: kindOf(batch), payload, session, sequence, voters })) return false;
    batch.isLogged = true;
    return true;
  }

  #openSession(node: Consensus): void {
    if (this.numbering.isWaiting) return;
    const payload = encodeSessionEntry({ ttlMs: this.#parts.nodeSessionMs, label: this.numbering.label });
    const proposal = { kind: entryKinds.session, payload, session: 0, sequence: 0, voters: 0 };
    // The session is known when its entry is applied. Until then no other session is asked for.
    if (this.#bringProposal(node, proposal)) this.numbering.asked();
  }

  /** Appends an entry here, or sends it to the leader. Returns false if no leader is known or this node refused the entry. */
  #bringProposal(node: Consensus, proposal: Proposal): boolean {
    if (node.leads)
      return typeof this.#append(node, proposal.kind, proposal.payload, proposal.voters) === "number";
    const to = node.leaderId;
    if (to === undefined) return false;
    node.send({ type: "forward", from: this.#parts.id, to, ...proposal });
    this.numbering.asked();
    return true;
  }

  /**
   * Appends an entry that has a number, with the present time. If fewer voters can be reached than it wants, only its number is
   * appended, and its writes are refused. An error reply alone would not do: another copy of the entry may be in a log already
   * or on its way to one. The copy that comes first uses up the number.
   */
  #append(node: Consensus, kind: EntryKind, payload: Buffer, voters: number): LogIndex | Refusal {
    const isRefused = this.#parts.isOutOfReach(voters);
    if (isRefused) reached("refused-by-number");
    this.#parts.onTerm();
    const taken = isRefused ? Buffer.from(withoutCommands(payload)) : payload;
    writeBatchTime(taken, this.#parts.time.estimate());
    return node.propose(isRefused ? entryKinds.time : kind, taken);
  }
}

function kindOf({ writes }: Batch): EntryKind {
  return writes > 0 ? entryKinds.commands : entryKinds.time;
}
