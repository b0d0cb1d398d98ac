import type { Applied } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { LogIndex, NodeId } from "../../raft/types.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Consensus } from "../consensus/consensus.ts";

export interface AppliedReportsParts {
  readonly id: NodeId;
  readonly clock: Clock;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
  /** Whether a client is blocked, or is notified of changes. */
  readonly hasListeners: () => boolean;
}

/** The shortest interval between two reports, which makes their cost independent of the write rate. */
const intervalMs = 50;
/** An unchanged index is reported again after this time, because a message may be lost. */
const repeatMs = 3_000;
/** More reads are expected for this long after one. Rarer readers cannot notice a delay of 5 ms. */
const readsExpectedMs = 250;

/**
 * Tells the leader how far this member has applied the log, and whether its clients would notice a delay. Raft
 * itself only tracks what is stored.
 */
export class AppliedReports {
  /** Must be set for each read. A flag is cheaper than reading the clock. */
  hasNewReads = false;
  readonly #parts: AppliedReportsParts;
  readonly #received = new Map<NodeId, LogIndex>();
  #sent = { term: 0, index: 0, atMs: 0, hasObservers: false };
  #lastReadMs = Number.NEGATIVE_INFINITY;

  constructor(parts: AppliedReportsParts) {
    this.#parts = parts;
  }

  /** Sends a report if one is due. */
  send(): void {
    const { id, clock, consensus, progress } = this.#parts;
    const { leaderId: to, term } = consensus;
    if (to === undefined || to === id) return;
    const { index } = progress.applied;
    const sent = this.#sent;
    const atMs = clock.monotonicMs();
    if (this.hasNewReads) this.#lastReadMs = atMs;
    this.hasNewReads = false;
    const hasObservers = atMs - this.#lastReadMs < readsExpectedMs || this.#parts.hasListeners();
    const isUrgent = term !== sent.term || (hasObservers && !sent.hasObservers);
    if (!isUrgent && atMs - sent.atMs < (index === sent.index ? repeatMs : intervalMs)) return;
    this.#sent = { term, index, atMs, hasObservers };
    consensus.send({ type: "applied", from: id, to, index, hasObservers });
  }

  received({ from, index, hasObservers }: Applied): void {
    this.#parts.consensus.notices.setObservers(from, hasObservers);
    this.#received.set(from, index);
  }

  /** Returns the last entry that a member has applied. Without a report, that is taken to be the last one it stores. */
  indexOf(id: NodeId, stored: LogIndex): LogIndex {
    return Math.min(stored, this.#received.get(id) ?? stored);
  }
}
