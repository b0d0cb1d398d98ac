import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeEntry } from "../../engine/executor/batch.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { broughtBy, encodeEngineVersion, engineVersionMax } from "../../engine/version.ts";
import { entryKinds } from "../../log/entry.ts";
import type { EntryKind, NodeId } from "../../raft/types.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { ClusterTime } from "./cluster-time.ts";
import type { ApplyProgress } from "./progress.ts";
import { encodeWallTimeEntry } from "./wall-time-entry.ts";

export interface OwnEntriesParts {
  readonly engine: Engine;
  readonly time: ClusterTime;
  readonly consensus: Consensus;
  readonly progress: ApplyProgress;
}

/**
 * Entries that a leader writes without a client's command, since all members have to change at the same place of the log:
 *
 *     all members know a higher engine version      ──► the engine's version is raised       engine/version.ts
 *     the wall clocks of most voters show another time ──► wall time is corrected            engine/deadline.ts
 *     a member seems to be gone                        ──► its clients wait no longer       engine/waiting/
 *
 * The first two are written only when the one before is applied. The last one is the first entry of each leader, before any
 * client's: else elements could go to clients of the dead leader.
 */
export class OwnEntries {
  readonly #parts: OwnEntriesParts;
  /** The highest engine version that this node has proposed. */
  proposedVersion = 1;
  /** Index and term of the last entry that was proposed here. */
  #index = 0;
  #term = 0;
  /** The term in which this node has told who is present, and those who were. */
  #toldTerm = 0;
  #present: readonly NodeId[] = [];

  constructor(parts: OwnEntriesParts) {
    this.#parts = parts;
  }

  /** Writes such an entry if it is time for one. Called at each tick. */
  look(): void {
    // The entry of a leader that has lost office may never be committed.
    if (this.#term !== this.#parts.consensus.term) this.proposedVersion = 1;
    if (this.raisesVersion()) return;
    const { engine, time, consensus } = this.#parts;
    if (engine.waiters.count > 0 && this.#leads) this.#lookForAbsent();
    const wallAheadMs = time.correctedWallAheadMs(consensus.otherVoters);
    if (wallAheadMs === undefined || !this.#mayWrite) return;
    reached(wallAheadMs < engine.wallAheadMs ? "wall-time-set-back" : "wall-time-set-forward");
    this.#write(entryKinds.wallTime, encodeWallTimeEntry(time.estimate(), wallAheadMs));
  }

  /** To be called before this node appends an entry of a client: in a new term, tells first which members are there. */
  beginTerm(): void {
    const { engine, consensus, progress } = this.#parts;
    if (this.#toldTerm === consensus.term || !consensus.leads) return;
    // Commands may wait that are in the log and not applied here. The last entry is the one with which the term began.
    const mayWait = engine.waiters.count > 0 || consensus.status().lastIndex - progress.applied.index > 1;
    if (engine.version < broughtBy.applications || !mayWait || this.#tellPresent())
      this.#toldTerm = consensus.term;
  }

  /** Ends the waiting of clients at members that are gone since they were told to be present. */
  #lookForAbsent(): void {
    const { consensus } = this.#parts;
    if (this.#present.some((id) => consensus.roster.isAbsent(id))) this.#tellPresent();
    else this.#present = this.#presentMembers;
  }

  get #presentMembers(): NodeId[] {
    const { consensus } = this.#parts;
    return consensus.configuration.members.map(({ id }) => id).filter((id) => !consensus.roster.isAbsent(id));
  }

  #tellPresent(): boolean {
    const { time, consensus } = this.#parts;
    const present = this.#presentMembers;
    const words = ["KVORUM", "PRESENT", ...present].map((word) => Buffer.from(word));
    const entry = encodeEntry(time.estimate(), encodeArguments(words));
    if (typeof consensus.propose(entryKinds.commands, entry) === "string") return false;
    this.#present = present;
    return true;
  }

  /** Raises the engine version if all members know a higher one. Returns whether an entry that does so is under way. */
  raisesVersion(): boolean {
    const { engine } = this.#parts;
    if (engine.version === engineVersionMax || !this.#leads) return false;
    const version = this.#versionOfAll;
    if (version <= engine.version) return false;
    if (this.#mayWrite) {
      const isTaken = this.#write(entryKinds.engineVersion, encodeEngineVersion(version));
      if (isTaken) {
        reached("engine-version-raised");
        this.proposedVersion = version;
      }
    }
    return true;
  }

  /** This node leads, and has applied all entries of leaders before it. */
  get #leads(): boolean {
    const { consensus, progress } = this.#parts;
    return consensus.leads && progress.applied.term === consensus.term;
  }

  get #mayWrite(): boolean {
    const { consensus, progress } = this.#parts;
    return this.#leads && (this.#term !== consensus.term || this.#index <= progress.applied.index);
  }

  /** The highest engine version that all members know, learners included. All know version 1. */
  get #versionOfAll(): number {
    const { consensus } = this.#parts;
    return consensus.configuration.members.reduce(
      (lowest, { id }) => Math.min(lowest, consensus.roster.engineVersionOf(id) ?? 1),
      engineVersionMax,
    );
  }

  /** Proposes an entry. Returns whether it was appended. */
  #write(kind: EntryKind, payload: Buffer): boolean {
    const { consensus } = this.#parts;
    const { term } = consensus;
    const index = consensus.propose(kind, payload);
    if (typeof index === "string") return false;
    this.#index = index;
    this.#term = term;
    return true;
  }
}
