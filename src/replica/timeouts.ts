import type { Clock } from "../platform/clock.ts";
import type { LogIndex } from "../raft/types.ts";
import type { Availability } from "./availability.ts";
import type { Consensus } from "./consensus/consensus.ts";
import type { ReadQueue } from "./read/read-queue.ts";
import type { WriteQueue } from "./write/write-queue.ts";

export interface TimeoutSettings {
  /** Time after which a pending command fails with UNKNOWN_OUTCOME or CLUSTERDOWN. Pauses do not count. */
  readonly writeTimeoutMs: number;
  /** Time without a known leader after which commands that need one are rejected immediately. */
  readonly leaderWaitMs: number;
}

export interface TimeoutsParts {
  readonly availability: Availability;
  readonly clock: Clock;
  readonly settings: TimeoutSettings;
  readonly consensus: Consensus;
  readonly writes: WriteQueue;
  readonly reads: ReadQueue;
}

/** Decides when the commands in the read and write queues have waited too long. */
export class Timeouts {
  /** Whether the node is shutting down. Commands then do not wait for a quorum that has exited. */
  isStopping = false;
  /** The monotonic time of the last tick. */
  tickedMs = 0;
  readonly #parts: TimeoutsParts;
  /** The index of the entry that was partly applied at the last tick, or 0. */
  #partlyApplied = 0;

  constructor(parts: TimeoutsParts) {
    this.#parts = parts;
  }

  /** The age at which a request times out. Long commands extend it, unless the request waits for a hung disk. */
  get ms(): number {
    const { writeTimeoutMs } = this.#parts.settings;
    const { diskWaitMs, pauses } = this.#parts.consensus;
    return diskWaitMs >= writeTimeoutMs ? writeTimeoutMs : pauses.extend(writeTimeoutMs);
  }

  /** Whether a command has waited so long that it may need a retry or a timeout, and therefore regular ticks. */
  get hasOverdue(): boolean {
    const { writes, reads } = this.#parts;
    return Math.min(writes.oldest?.sinceMs ?? this.tickedMs, reads.oldestMs) < this.tickedMs - overdueMs;
  }

  /**
   * Begins a tick. The time since the last one counts as a pause if the same entry was being applied throughout.
   * `partlyApplied` is the index of that entry, or 0.
   */
  beginTick(partlyApplied: LogIndex): void {
    const nowMs = this.#parts.clock.monotonicMs();
    if (partlyApplied > 0 && partlyApplied === this.#partlyApplied)
      this.#parts.consensus.pauses.waited(nowMs - this.tickedMs + 1);
    this.#partlyApplied = partlyApplied;
    this.tickedMs = nowMs;
  }

  /** Marks the commands that have timed out. Returns whether there are writes among them. */
  expire(): boolean {
    const { availability, settings, consensus, writes, reads } = this.#parts;
    const { leaderlessMs } = availability;
    const isLeaderless = leaderlessMs > 0 && leaderlessMs > consensus.pauses.extend(settings.leaderWaitMs);
    const isHopeless = this.isStopping && leaderlessMs > 0 && consensus.roster.hasQuorumExited;
    const timeoutMs = isHopeless ? 0 : this.ms;
    const hasLateWrites = writes.expire(timeoutMs, isLeaderless, availability.hasLeader);
    reads.expire(this.tickedMs - timeoutMs, isLeaderless);
    return hasLateWrites;
  }
}

const overdueMs = 30;
