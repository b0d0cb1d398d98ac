import { limits } from "../base/limits.ts";
import type { Wal } from "../log/wal/wal.ts";
import type { LogEnd } from "../peers/message.ts";
import type { Clock } from "../platform/clock.ts";
import type { LogIndex, NodeId } from "../raft/types.ts";
import type { ApplyProgress } from "./apply/progress.ts";
import type { Condition } from "./condition.ts";
import type { Consensus } from "./consensus/consensus.ts";
import type { Stall } from "./contract.ts";
import { noRound } from "./members/replica-acks.ts";
import type { Quorums } from "./read/quorums.ts";
import type { ReadQueue } from "./read/read-queue.ts";
import type { BatchSequencer } from "./write/batch-sequencer.ts";
import type { WriteQueue } from "./write/write-queue.ts";

export interface ProgressCheckParts {
  readonly id: NodeId;
  readonly boot: number;
  readonly clock: Clock;
  readonly log: Wal;
  readonly condition: Condition;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
  readonly queue: WriteQueue;
  readonly reads: Pick<ReadQueue, "oldestMs">;
  readonly quorums: Quorums;
  readonly sequencer: Pick<BatchSequencer, "isIdle">;
}

/** The probes of one check under one leader. Times are monotonic. */
interface Probe {
  readonly term: number;
  readonly startMs: number;
  /** The end of the leader's log, which this member must apply; undefined until the leader has replied. */
  index: LogIndex | undefined;
  /** The last committed entry that each member has reported as durable. */
  readonly held: Map<NodeId, LogIndex>;
  repeatMs: number;
  /** The end of this member's log at the previous attempt. Until that is applied, a further entry would show nothing new. */
  lastIndex: LogIndex;
}

/** The time after which unanswered probes are repeated, and followed by a write. */
const retryMs = 500;
/** A disk that has stored an entry within this time needs no probe. */
const recentlyStoredMs = 200;
/** The shortest time between two checks of a write quorum above the majority. */
const quorumCheckMs = 100;

/**
 * Observes whether this member can complete reads and writes. A completed write proves that. If there was none
 * for `limits.progressCheckMs`, a check begins, and the member is stalled if it does not pass within `limits.stallMs`.
 *
 * The first attempt adds nothing to the log of an idle cluster: the disk must complete a write, the leader must
 * reply, and its whole log must be applied here. If that is slow, or a request has failed, the member proposes
 * empty entries until one is applied. So it recovers without clients.
 */
export class ProgressCheck {
  /** See `Replica.catchUpIndex`. */
  catchUpIndex: LogIndex | undefined;
  readonly #parts: ProgressCheckParts;
  /** When the running check began; undefined between checks. */
  #sinceMs: number | undefined;
  #passedMs = Number.NEGATIVE_INFINITY;
  /** The end of the log that the last check covered. */
  #passedIndex: LogIndex = 0;
  #probe: Probe | undefined;
  /** When the running disk probe began. */
  #diskProbeMs: number | undefined;
  #hasDiskProbeFailed = false;
  #stableIndex: LogIndex = -1;
  #storedMs = 0;
  #commitIndex: LogIndex = 0;
  /** When the commit index last advanced, or there was a leader and no entry to commit. */
  #committedMs: number;

  constructor(parts: ProgressCheckParts) {
    this.#parts = parts;
    this.#committedMs = parts.clock.monotonicMs();
  }

  /** Whether this member has been up to date at least once since it started. */
  get hasCaughtUp(): boolean {
    return Number.isFinite(Math.max(this.#passedMs, this.#parts.progress.freshMs));
  }

  get stall(): Stall | undefined {
    if (this.#sinceMs === undefined || this.#hasPassed(this.#sinceMs)) return undefined;
    const ms = this.#parts.clock.monotonicMs() - this.#sinceMs;
    return ms < limits.stallMs ? undefined : { ms, cause: this.#cause };
  }

  /** Must be called periodically. */
  tick(): void {
    const { clock, consensus, condition, queue } = this.#parts;
    const nowMs = clock.monotonicMs();
    this.#observeLog(nowMs);
    if (this.#sinceMs === undefined) {
      if (!this.#isDue(nowMs)) return;
      // A write can complete long after the last commit. Start after it, or it would pass every later check.
      this.#sinceMs = Math.max(this.#committedMs, queue.writtenMs);
    }
    const { unavailability } = condition;
    if (
      consensus.leaderId === undefined ||
      (unavailability?.everything ?? unavailability?.everyWrite) !== undefined
    )
      this.#probe = undefined;
    else if (!this.#hasPassed(this.#sinceMs)) this.#sendProbes(this.#sinceMs, nowMs);
    if (!this.#hasPassed(this.#sinceMs)) return;
    this.#passedMs = nowMs;
    this.#passedIndex = this.#probe?.index ?? 0;
    this.#sinceMs = undefined;
    this.#probe = undefined;
  }

  /** Handles another member's reply to a probe. */
  answered({ from, boot, lastIndex, heldIndex }: LogEnd): void {
    if (this.#probe === undefined || boot !== this.#parts.boot) return;
    if (from === this.#parts.consensus.leaderId) this.#probe.index ??= lastIndex;
    this.catchUpIndex ??= this.#probe.index;
    this.#probe.held.set(from, heldIndex);
  }

  #isDue(nowMs: number): boolean {
    const { queue, log } = this.#parts;
    if (queue.isFailing) return true;
    if (this.#extraQuorum === 0)
      return nowMs - Math.max(this.#passedMs, queue.writtenMs) >= limits.progressCheckMs;
    // A commit does not prove a larger quorum, and only a new entry reveals that another voter's disk hangs.
    return (
      nowMs - this.#passedMs >= (log.lastIndex > this.#passedIndex ? quorumCheckMs : limits.progressCheckMs)
    );
  }

  #observeLog(nowMs: number): void {
    const { stableIndex, lastIndex } = this.#parts.log;
    const { commitIndex, leaderId } = this.#parts.consensus;
    if (stableIndex !== this.#stableIndex) this.#storedMs = nowMs;
    if (commitIndex !== this.#commitIndex || (commitIndex >= lastIndex && leaderId !== undefined))
      this.#committedMs = nowMs;
    this.#stableIndex = stableIndex;
    this.#commitIndex = commitIndex;
  }

  #sendProbes(sinceMs: number, nowMs: number): void {
    const { id, boot, consensus, log, queue, sequencer, progress } = this.#parts;
    const { term, leads, leaderId, otherVoters } = consensus;
    if (this.#probe?.term !== term) {
      const index = leads ? log.lastIndex : undefined;
      this.catchUpIndex ??= index;
      this.#probe = {
        term,
        index,
        held: new Map(),
        startMs: nowMs,
        repeatMs: nowMs,
        lastIndex: log.lastIndex,
      };
      if (nowMs - this.#storedMs > recentlyStoredMs) void this.#probeDisk(nowMs);
    }
    const probe = this.#probe;
    if (nowMs < probe.repeatMs) return;
    probe.repeatMs = nowMs + retryMs;
    // A leader need not ask for a majority, because it steps down without one.
    for (const to of otherVoters)
      if (to === leaderId || this.#extraQuorum > 0)
        consensus.send({ type: "logEndRequest", from: id, to, boot, round: noRound });
    const needsWrite = queue.isFailing || (nowMs > probe.startMs && !this.#isWorking(sinceMs));
    const isWriting = queue.hasWrites || !sequencer.isIdle || progress.applied.index < probe.lastIndex;
    probe.lastIndex = consensus.status().lastIndex;
    if (needsWrite && !isWriting && !queue.isHeld) queue.addTick();
  }

  async #probeDisk(nowMs: number): Promise<void> {
    if (this.#diskProbeMs !== undefined) return;
    this.#diskProbeMs = nowMs;
    this.#hasDiskProbeFailed = !(await this.#parts.log.probeDisk());
    this.#diskProbeMs = undefined;
  }

  #hasPassed(sinceMs: number): boolean {
    return this.#isWorking(sinceMs) && this.#hasWriteQuorum;
  }

  #isWorking(sinceMs: number): boolean {
    const { queue, reads, progress } = this.#parts;
    if (queue.writtenMs > sinceMs) return true;
    if (queue.isFailing || queue.isHeld || Math.min(queue.oldestMs, reads.oldestMs) < sinceMs) return false;
    if (this.#diskProbeMs !== undefined || this.#hasDiskProbeFailed) return false;
    return progress.applied.index >= (this.#probe?.index ?? Number.POSITIVE_INFINITY);
  }

  /** The configured write quorum if it exceeds the majority, and 0 otherwise. */
  get #extraQuorum(): number {
    const { quorums } = this.#parts;
    return quorums.beyondMajority(quorums.wanted(0));
  }

  get #hasWriteQuorum(): boolean {
    if (this.#extraQuorum === 0) return true;
    const { id: own, consensus } = this.#parts;
    const { held, index = Number.POSITIVE_INFINITY } = this.#probe ?? {};
    const holders = consensus.configuration.members.filter(
      ({ id, isVoter }) => isVoter && (id === own || (held?.get(id) ?? 0) >= index),
    );
    return holders.length >= this.#extraQuorum;
  }

  /** The first stage of the write path that makes no progress. It explains a stall, but does not decide on one. */
  get #cause(): Stall["cause"] {
    const { clock, consensus, queue, progress, log } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (Math.max(consensus.diskWaitMs, nowMs - (this.#diskProbeMs ?? nowMs)) > limits.stallMs / 2)
      return "disk";
    if (consensus.leaderId === undefined) return "leader";
    if (queue.isHeld) return "snapshot";
    if (this.#isWorking(this.#sinceMs!) || nowMs - this.#committedMs > retryMs) return "quorum";
    if (progress.applied.index < Math.min(consensus.commitIndex, this.#probe?.index ?? 0)) return "apply";
    return log.lastIndex < (this.#probe?.index ?? Number.POSITIVE_INFINITY) ? "replication" : "requests";
  }
}
