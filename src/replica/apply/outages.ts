import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { batchHeaderBytes, encodeEntry, writeBatchTime } from "../../engine/executor/batch.ts";
import { entryKinds } from "../../log/entry.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { EntryKind, Refusal } from "../../raft/types.ts";
import type { Condition } from "../condition.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { ClusterTime } from "./cluster-time.ts";
import { downtimeCommand, outageCommand } from "./extension.ts";
import type { ApplyProgress } from "./progress.ts";
import { encodeWallTimeEntry } from "./wall-time-entry.ts";

export interface OutagesParts {
  readonly engine: Engine;
  readonly time: ClusterTime;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
  readonly log: Pick<Wal, "termOf">;
  readonly condition: Pick<Condition, "isIndexing">;
}

/**
 * Keeps leases from expiring because of an outage, a period without a leader. Every member tracks when the
 * cluster last had one. A new leader logs a lease extension for the time since then, before any entry of its
 * term advances cluster time:
 *
 *     last contact ──── outage ──── elected, no-op applied ─► KVORUM EXTEND ─► time ─► clients' entries
 *
 * Only the outage is added, and not a full TTL as in etcd, so frequent elections cannot keep a lease alive.
 *
 * The outage continues while the leader builds its search indexes, because it would hand over to a member that serves clients.
 *
 * If cluster time stood still during the outage, because all members were down, the leader first adds the downtime to it.
 * TTLs then count the outage, while sessions keep their remaining time. A smaller difference corrects the offset to wall time.
 */
export class Outages {
  readonly #parts: OutagesParts;
  /** The cluster time until which leases could be renewed; undefined if that was before this process started. */
  #servedUntilMs: number | undefined;
  /** The last term in which this node, as the leader, proposed the extension or found it unnecessary. */
  #compensatedTerm = 0;
  /** The same for the wall time entry. */
  #correctedTerm = 0;
  /** Whether the engine version had an offset to wall time then. If not, the entry is due once it has one. */
  #hadOffset = false;
  /** The cluster time since which this leader has rejected clients without extending the leases; undefined if it serves. */
  #indexingSinceMs: number | undefined;
  /** The entries that must follow the lease extension because downtime was added, in order. */
  #downtimeEntries: (readonly [kind: EntryKind, payload: Buffer])[] = [];

  constructor(parts: OutagesParts) {
    this.#parts = parts;
  }

  /**
   * Whether this node is a new leader that must apply the entries of earlier terms before it appends others.
   * Until then it does not know the leases, and the outage has not ended because a quorum may be missing.
   * After downtime, the leader also waits for the voters' clocks.
   */
  get isTakingOver(): boolean {
    const { engine, time, consensus, progress } = this.#parts;
    const { applied } = progress;
    if (this.#compensatedTerm === consensus.term || !consensus.leads) return false;
    // Unapplied entries may grant leases too. One of them does not count: the no-op that began this term.
    const mayHaveLeases = hasLeases(engine) || consensus.status().lastIndex - applied.index > 1;
    if (mayHaveLeases && applied.term !== consensus.term) return true;
    return time.countedMs === 0 && time.downtimeMs(consensus.otherVoters) === undefined;
  }

  /** Records that the cluster has a leader, if it does. Called at each tick. */
  observe(timeMs: number): void {
    const { engine, time, consensus, progress, log } = this.#parts;
    // A term counts only once the entry after its no-op, which is the extension, is applied. If the leader
    // fails before it has replicated that entry, its successor must compensate for the earlier outage too.
    if (consensus.leaderId === undefined || log.termOf(progress.applied.index - 1) !== consensus.term) return;
    if (consensus.leads)
      this.#servedUntilMs = hasLeases(engine) ? timeMs - consensus.roster.quorumSilentMs : timeMs;
    else this.#servedUntilMs = time.knownMs;
  }

  /**
   * Proposes the entries for an outage that ended at cluster time `timeMs`, once in each term that this node
   * leads. Returns a refusal if no entry that advances cluster time may be appended yet.
   */
  compensate(timeMs: number): Refusal | undefined {
    if (!this.#parts.consensus.leads) {
      this.#indexingSinceMs = undefined;
      return undefined;
    }
    return (
      this.#extendLeases(timeMs) ??
      this.#logDowntime() ??
      this.#correctWallTime(timeMs) ??
      this.#extendWhileIndexing()
    );
  }

  /** Adds the time of the build to the leases: periodically, before one would expire, and at its end. */
  #extendWhileIndexing(): Refusal | undefined {
    const { engine, time, consensus, condition } = this.#parts;
    if (!condition.isIndexing && this.#indexingSinceMs === undefined) return undefined;
    const timeMs = time.estimate();
    this.#indexingSinceMs ??= timeMs;
    const sinceMs = this.#indexingSinceMs;
    const outageMs = timeMs - sinceMs;
    const isDue = outageMs >= limits.renewalGraceMs || (outageMs > 0 && engine.leases.earliest <= timeMs);
    if (condition.isIndexing && !isDue) return undefined;
    // Proposing runs pending Raft output, which may call this method again.
    this.#indexingSinceMs = condition.isIndexing ? timeMs : undefined;
    if (!hasLeases(engine) || !engine.rules.leasesSurviveOutages) return undefined;
    const command = outageCommand(timeMs, outageMs, limits.outageGraceMsMax);
    const index = consensus.propose(entryKinds.commands, encodeEntry(engine.now, command));
    if (typeof index !== "string") return undefined;
    this.#indexingSinceMs = sinceMs;
    return index;
  }

  /** Adds the downtime to cluster time, if there was any, and returns the time that replaces `timeMs`. */
  #countDowntime(timeMs: number): number {
    const { engine, time, consensus } = this.#parts;
    if (time.countedMs > 0) return time.estimate();
    this.#downtimeEntries = [];
    const downtimeMs = time.downtimeMs(consensus.otherVoters) ?? 0;
    if (!engine.rules.leasesSurviveOutages || !time.countDowntime(downtimeMs)) return timeMs;
    const endMs = time.estimate();
    const timeEntry = Buffer.alloc(batchHeaderBytes);
    writeBatchTime(timeEntry, endMs);
    this.#downtimeEntries = [
      [entryKinds.commands, encodeEntry(Math.max(0, engine.now), downtimeCommand(endMs, downtimeMs))],
      [entryKinds.time, timeEntry],
    ];
    return endMs;
  }

  #logDowntime(): Refusal | undefined {
    // Proposing runs pending Raft output, which may call this method again.
    for (let entry = this.#downtimeEntries.shift(); entry; entry = this.#downtimeEntries.shift()) {
      const index = this.#parts.consensus.propose(...entry);
      if (typeof index !== "string") continue;
      this.#downtimeEntries.unshift(entry);
      return index;
    }
    return undefined;
  }

  #correctWallTime(timeMs: number): Refusal | undefined {
    const { engine, time, consensus } = this.#parts;
    const hasOffset = engine.rules.calendarDeadlines;
    if (this.#correctedTerm === consensus.term && this.#hadOffset === hasOffset) return undefined;
    const downtimeMs = time.downtimeMs(consensus.otherVoters);
    if (downtimeMs === undefined) return "notLeader";
    const wallAheadMs = downtimeMs > 0 ? engine.wallAheadMs + downtimeMs : undefined;
    this.#correctedTerm = consensus.term;
    this.#hadOffset = hasOffset;
    if (wallAheadMs !== undefined) {
      const index = consensus.propose(entryKinds.wallTime, encodeWallTimeEntry(timeMs, wallAheadMs));
      if (typeof index === "string") {
        this.#correctedTerm = 0;
        return index;
      }
    }
    time.downtimeLogged(wallAheadMs);
    return undefined;
  }

  #extendLeases(estimateMs: number): Refusal | undefined {
    const { engine, consensus } = this.#parts;
    const { term, pauses } = consensus;
    // A leader that does not hear from a quorum may already be in an outage. An entry appended now could be
    // committed afterwards, and would expire leases that could not be renewed.
    if (this.#compensatedTerm === term)
      return engine.leases.earliest <= estimateMs && consensus.roster.quorumSilentMs > 0
        ? "notLeader"
        : undefined;
    if (this.isTakingOver) return "notLeader";
    const timeMs = this.#countDowntime(estimateMs);
    if (hasLeases(engine) && engine.rules.leasesSurviveOutages) {
      const outageMs = Math.max(0, timeMs - Math.max(engine.now, this.#servedUntilMs ?? 0));
      // Clients back off for longer the longer an outage lasts. After a restart, its real length is unknown.
      const backoffMs = this.#servedUntilMs === undefined ? limits.outageGraceMsMax : outageMs;
      const graceMs = Math.min(Math.max(backoffMs, limits.renewalGraceMs), limits.outageGraceMsMax);
      // The entry must not advance cluster time, which would expire the leases before they are extended.
      const entry = encodeEntry(engine.now, outageCommand(timeMs, outageMs, graceMs));
      // Proposing runs pending Raft output, which may call this method again.
      this.#compensatedTerm = term;
      const index = consensus.propose(entryKinds.commands, entry);
      if (typeof index === "string") {
        this.#compensatedTerm = 0;
        return index;
      }
      reached("outage-compensated");
      // The outage includes any pause of this member.
      pauses.compensated(pauses.uncompensatedMs());
    }
    this.#compensatedTerm = term;
    return undefined;
  }
}

function hasLeases({ leases }: Engine): boolean {
  return leases.earliest !== Number.POSITIVE_INFINITY;
}
