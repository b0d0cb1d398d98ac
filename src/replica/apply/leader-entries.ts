import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { batchHeaderBytes, encodeEntry, writeBatchTime } from "../../engine/executor/batch.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { encodeEngineVersion, engineVersionMax, previousRelease } from "../../engine/version.ts";
import { entryKinds } from "../../log/entry.ts";
import type { EntryKind, NodeId, Refusal } from "../../raft/types.ts";
import type { Condition } from "../condition.ts";
import type { Consensus } from "../consensus/consensus.ts";
import { type Confirmations, offerMsMax } from "../waiting/confirmations.ts";
import type { ClusterTime } from "./cluster-time.ts";
import { extensionCommand, needsExtension } from "./extension.ts";
import type { Outages } from "./outages.ts";
import type { ApplyProgress } from "./progress.ts";
import { encodeWallTimeEntry } from "./wall-time-entry.ts";

/** The shortest TTL that etcd grants by default. */
const shortTtlMs = 2_000;

export interface LeaderEntriesParts {
  readonly engine: Engine;
  readonly time: ClusterTime;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
  readonly outages: Outages;
  readonly condition: Pick<Condition, "unavailability">;
  readonly offers: Pick<Confirmations, "findStalled">;
}

/**
 * Proposes the entries that a leader writes without a client command, so that all members make these changes
 * at the same log index:
 *
 * - Raise the engine version, if all members support a newer one and none holds the current one.
 * - Record the time: cluster time while the cluster is idle, and its offset to wall time when most voters'
 *   clocks disagree with the stored one.
 * - Remove the blocked clients of a member that seems to be down.
 * - Extend the leases and sessions that could not be renewed during a pause, and the leases after an outage.
 *
 * At most one entry of the first two kinds is in flight. The third kind precedes all client entries of a new
 * leader, because elements could otherwise be reserved for clients of the dead leader. The fourth precedes all
 * entries with a time after the pause or outage, because those would expire the leases.
 */
export class LeaderEntries {
  readonly #parts: LeaderEntriesParts;
  /** The highest engine version that this node has proposed. */
  proposedVersion = 1;
  /** Index and term of the last engine version or time entry that this node proposed. */
  #index = 0;
  #term = 0;
  /** The last term in which `prepareAppend` proposed the list of live members, or found that unnecessary. */
  #loggedTerm = 0;
  #present: readonly NodeId[] = [];

  constructor(parts: LeaderEntriesParts) {
    this.#parts = parts;
  }

  /** Proposes an entry if one is due. Called at each tick. */
  tick(): void {
    this.#forgetEarlierProposal();
    const { engine, time, consensus, outages } = this.#parts;
    const timeMs = time.estimate();
    outages.observe(timeMs);
    if (outages.compensate(timeMs) !== undefined || this.raisesVersion()) return;
    this.#extendLeases(timeMs);
    if (engine.waiters.count > 0 && this.#leads()) this.#removeAbsent(timeMs);
    const wallAheadMs = time.correctedWallAheadMs(consensus.otherVoters);
    if (wallAheadMs === undefined) this.#logIdleTime(timeMs);
    if (wallAheadMs === undefined || !this.#mayWrite()) return;
    reached(wallAheadMs < engine.wallAheadMs ? "wall-time-set-back" : "wall-time-set-forward");
    this.#write(entryKinds.wallTime, encodeWallTimeEntry(timeMs, wallAheadMs));
  }

  /**
   * Logs the time if no recent entry has. Restarted members continue from the last time in their logs, so the
   * time since that entry would be added to every TTL if their wall clocks disagree. A sole voter uses its wall clock.
   */
  #logIdleTime(timeMs: number): void {
    const { engine, consensus, progress, condition } = this.#parts;
    if (timeMs - engine.now < limits.idleTimeEntryMs || consensus.isAlone || !this.#mayWrite()) return;
    if (!engine.hasTtls || condition.unavailability !== undefined) return;
    if (consensus.status().lastIndex > progress.applied.index) return;
    const payload = Buffer.alloc(batchHeaderBytes);
    writeBatchTime(payload, timeMs);
    this.#write(entryKinds.time, payload);
  }

  /**
   * Returns the time for a client's entry that this node is about to append, or a refusal if the entry has to wait.
   * It first raises an engine version that is older than that of the previous release, and extends leases after a pause
   * or an outage. In a new term, it proposes an entry that lists the live
   * members. Applying that entry removes the blocked clients of all other members.
   */
  prepareAppend(): number | Refusal {
    const { engine, time, consensus, progress, outages } = this.#parts;
    const versionRefusal = this.#raiseToPreviousRelease();
    if (versionRefusal !== undefined) return versionRefusal;
    const { countedMs } = time;
    const estimateMs = time.estimate();
    const refusal = outages.compensate(estimateMs);
    if (refusal !== undefined) return refusal;
    const timeMs = estimateMs + time.countedMs - countedMs;
    this.#extendLeases(timeMs);
    if (this.#loggedTerm === consensus.term || !consensus.leads) return timeMs;
    // Unapplied entries may contain blocking commands too. One of them does not count: the no-op that began
    // this term.
    const mayWait = engine.waiters.count > 0 || consensus.status().lastIndex - progress.applied.index > 1;
    if (!mayWait || this.#logPresent(timeMs)) this.#loggedTerm = consensus.term;
    return timeMs;
  }

  /**
   * Called when a configuration has been applied. If a removed member has blocked clients, their removal precedes
   * the next client entry, which then finds the elements that were held for them.
   */
  membersChanged(): void {
    const { engine, consensus } = this.#parts;
    if (!consensus.leads || engine.waiters.count === 0) return;
    if (engine.waiters.all().some(({ member }) => consensus.roster.isAbsent(member))) this.#loggedTerm = 0;
  }

  /**
   * Proposes KVORUM EXTEND if a long pause may have kept leases or sessions from being renewed. `timeMs` is the
   * current cluster time.
   */
  #extendLeases(timeMs: number): void {
    const { engine, consensus, progress } = this.#parts;
    const pauseMs = consensus.pauses.uncompensatedMs();
    if (pauseMs === 0) return;
    consensus.pauses.compensated(pauseMs);
    if (!consensus.leads || !engine.rules.pauseCompensation) return;
    // Entries that are not applied yet may grant leases too, which matters once a pause is as long as a short TTL.
    const mayGrant =
      consensus.status().lastIndex > progress.applied.index && consensus.pauses.recentMs >= shortTtlMs;
    if (!mayGrant && !needsExtension(engine, timeMs)) return;
    reached("leases-extended");
    // The entry must not advance cluster time, which would expire the leases before they are extended.
    const entry = encodeEntry(Math.max(0, engine.now), extensionCommand(engine, timeMs, pauseMs));
    consensus.propose(entryKinds.commands, entry);
  }

  /** Removes the blocked clients of members that have gone down since the last check, or that confirm no offers. */
  #removeAbsent(timeMs: number): void {
    const { consensus, offers } = this.#parts;
    const stalled = offers.findStalled(consensus.pauses.extend(offerMsMax));
    if (stalled !== undefined || this.#present.some((id) => consensus.roster.isAbsent(id)))
      this.#logPresent(timeMs, stalled);
    else this.#present = this.#presentMembers();
  }

  #presentMembers(): NodeId[] {
    const { consensus } = this.#parts;
    return consensus.configuration.members.map(({ id }) => id).filter((id) => !consensus.roster.isAbsent(id));
  }

  #logPresent(timeMs: number, stalled?: NodeId): boolean {
    const { consensus } = this.#parts;
    const present = this.#presentMembers().filter((id) => id !== stalled);
    const args = ["KVORUM", "PRESENT", ...present].map((word) => Buffer.from(word));
    const entry = encodeEntry(timeMs, encodeArguments(args));
    if (typeof consensus.propose(entryKinds.commands, entry) === "string") return false;
    this.#present = present;
    return true;
  }

  /**
   * Raises the engine version if all members support a higher one. Returns whether such an entry is pending.
   */
  raisesVersion(): boolean {
    const { engine } = this.#parts;
    if (engine.version === engineVersionMax || !this.#leads()) return false;
    const version = this.#commonVersion();
    if (version <= engine.version) return false;
    if (this.#mayWrite()) this.#proposeVersion(version);
    return true;
  }

  /** Unapplied entries may raise the version too. This entry then has no effect, because a version is never lowered. */
  #raiseToPreviousRelease(): Refusal | undefined {
    const { engineVersion } = previousRelease;
    if (this.#parts.engine.version >= engineVersion) return undefined;
    this.#forgetEarlierProposal();
    return this.proposedVersion >= engineVersion ? undefined : this.#proposeVersion(this.#commonVersion());
  }

  #proposeVersion(version: number): Refusal | undefined {
    const refusal = this.#write(entryKinds.engineVersion, encodeEngineVersion(version));
    if (refusal !== undefined) return refusal;
    reached("engine-version-raised");
    this.proposedVersion = version;
    return undefined;
  }

  /** An entry of an earlier term may never be committed. */
  #forgetEarlierProposal(): void {
    if (this.#term !== this.#parts.consensus.term) this.proposedVersion = 1;
  }

  /** Whether this node is the leader and has applied all entries of earlier terms. */
  #leads(): boolean {
    const { consensus, progress } = this.#parts;
    return consensus.leads && progress.applied.term === consensus.term;
  }

  #mayWrite(): boolean {
    const { consensus, progress } = this.#parts;
    return this.#leads() && (this.#term !== consensus.term || this.#index <= progress.applied.index);
  }

  /**
   * The highest engine version that all members support and allow, including learners. One that has not
   * reported its version may run the previous release.
   */
  #commonVersion(): number {
    const { configuration, roster } = this.#parts.consensus;
    return configuration.members.reduce(
      (lowest, { id }) =>
        Math.min(
          lowest,
          roster.engineVersionOf(id) ?? previousRelease.engineVersion,
          roster.engineVersionHoldOf(id),
        ),
      engineVersionMax,
    );
  }

  /** Proposes an entry. Returns undefined if it was appended. */
  #write(kind: EntryKind, payload: Buffer): Refusal | undefined {
    const { consensus } = this.#parts;
    const { term } = consensus;
    const index = consensus.propose(kind, payload);
    if (typeof index === "string") return index;
    this.#index = index;
    this.#term = term;
    return undefined;
  }
}
