import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { StateCheckRequest, StateHashReport } from "../../peers/message.ts";
import type { Member as Configured } from "../../raft/configuration.ts";
import type { LogIndex, NodeId } from "../../raft/types.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { Member } from "../member.ts";
import { BackgroundHash, type BackgroundHashParts } from "./background-hash.ts";
import { majorityHash } from "./majority.ts";

export interface StateCheckParts extends BackgroundHashParts {
  readonly id: NodeId;
  readonly member: Member;
  /**
   * Minimum interval between two checks. With 0, this member neither starts checks nor takes part in them.
   */
  readonly intervalMs: number;
  /** Called when this member's state at this index differs from the majority's. */
  readonly onCorrupt: (index: LogIndex) => void;
}

interface Round extends Pick<StateCheckRequest, "term" | "round" | "index"> {
  /** The members as of `index`. */
  members: readonly Configured[];
  isDecided: boolean;
}

/**
 * Compares the state of all members at the same log index, without writing to the log. The leader announces
 * its last index. Each member hashes its state when it has applied exactly that entry, and reports the hash
 * to all others.
 *
 * Each member evaluates the reports independently. A member that is already past the index, or is taking a
 * snapshot then, reports no hash and is checked in a later round.
 */
export class StateCheck {
  /**
   * Number of checks in which this member agreed with the majority, and the index and wall time of the last
   * one.
   */
  passed = 0;
  passedIndex: LogIndex = 0;
  passedWallMs = 0;
  /** Number of checks that raised an alarm on this member. */
  failed = 0;
  /** Total time spent on hashing. */
  costMs = 0;
  readonly #parts: StateCheckParts;
  #round: Round | undefined;
  /** When the last round began, or this member started, in monotonic ms. */
  #beganMs: number;
  #roundsLed = 0;
  #hash: BackgroundHash | undefined;
  /** The latest report of each member, this one included. A report can arrive before the request of its round. */
  readonly #reports = new Map<NodeId, StateHashReport>();
  /** Members whose hash differs from this member's, with no majority on either side. */
  readonly #disputed = new Set<NodeId>();
  /** Members that were logged as differing from the majority, and have not agreed with it since. */
  readonly #outvoted = new Set<NodeId>();
  #isUnconfirmed = false;
  /**
   * Number of consecutive failed hashes, and the latest reason. Rounds skipped because of a snapshot do not
   * count.
   */
  #failedHashes = 0;
  #hashFailure: string | undefined;
  /**
   * Whether a member sent its state to another as a snapshot during an unresolved hash mismatch. A copy is
   * not an independent vote, so no member is declared corrupt until all members agree again. Every report
   * carries this flag, so it survives the restart of any one member.
   */
  #hasCopies = false;

  constructor(parts: StateCheckParts) {
    this.#parts = parts;
    this.#beganMs = parts.clock.monotonicMs();
  }

  /** Whether this member's state differs from another's, with no majority to say which one is right. */
  get isDisputed(): boolean {
    return this.#disputed.size > 0;
  }

  /**
   * Whether this member may supply snapshots for repairs: it has no unresolved mismatch, and it agreed with
   * the last majority that it saw.
   */
  get isTrusted(): boolean {
    return !this.isDisputed && !this.#isUnconfirmed;
  }

  /** Why this member's state is not being checked; undefined unless several consecutive hashes have failed. */
  get hashFailure(): string | undefined {
    return this.#failedHashes >= failedHashesForAlarm ? this.#hashFailure : undefined;
  }

  /** Starts a round if this member leads and one is due. Call it periodically. */
  tick(): void {
    const { id, intervalMs } = this.#parts;
    const consensus = this.#consensus;
    const { members } = consensus.configuration;
    for (const known of [this.#disputed, this.#outvoted, this.#reports])
      for (const other of known.keys()) if (!members.some((one) => one.id === other)) known.delete(other);
    const isOn = intervalMs > 0 && members.length > 1;
    if (!isOn || !consensus.leads || !this.#canHash || !this.#isDue) return;
    const request: StateCheckRequest = {
      type: "stateCheckRequest",
      from: id,
      to: id,
      term: consensus.term,
      round: ++this.#roundsLed,
      index: consensus.status().lastIndex,
    };
    this.#broadcast(request);
    this.requested(request);
  }

  requested({ term, round, index }: StateCheckRequest): void {
    const { member, clock } = this.#parts;
    const last = this.#round;
    if (last !== undefined && (term < last.term || (term === last.term && round <= last.round))) return;
    this.#evaluate(true);
    this.cancel();
    const begun: Round = {
      term,
      round,
      index,
      members: member.placed.configuration.members,
      isDecided: false,
    };
    this.#round = begun;
    this.#beganMs = clock.monotonicMs();
    member.whenApplied(index, (isExact) => {
      // Compare the term too, because another leader may have overwritten the entry at this index.
      const mayHash = isExact && member.appliedTerm === term && this.#canHash && this.#parts.intervalMs > 0;
      if (mayHash) this.#beginHash(begun);
      // Defer the report, because sending a message now could re-enter the running apply loop.
      else clock.nextTurn(() => this.#report(begun, "", 0));
    });
  }

  reported(report: StateHashReport): void {
    this.#reports.set(report.from, report);
    this.#evaluate(false);
  }

  /**
   * Records that this member is sending a snapshot to another one. During an unresolved mismatch, this sets
   * `#hasCopies`.
   */
  stateCopied(): void {
    this.#hasCopies ||= this.isDisputed;
  }

  /**
   * Finishes the running hash without pauses, because a snapshot needs the engine's single point-in-time
   * view. Returns the hash's promise, or undefined if none is running.
   */
  hurry(): Promise<unknown> | undefined {
    this.#hash?.hurry();
    return this.#hash?.result;
  }

  /**
   * Withdraws this member from the current round, for example because its state is being replaced or it is
   * stopping.
   */
  cancel(): void {
    if (this.#round !== undefined) this.#round.isDecided = true;
    this.#hash?.cancel();
  }

  get #consensus(): Consensus {
    return this.#parts.member.consensus;
  }

  get #canHash(): boolean {
    const { member, engine } = this.#parts;
    const { unavailability, persistence } = member;
    const isBusy = engine.image !== undefined || persistence.isSaving;
    return !isBusy && unavailability?.everything === undefined;
  }

  /**
   * Whether the next round is due. The interval grows with the slowest member's hashing time, and a member
   * that is still hashing gets extra time.
   */
  get #isDue(): boolean {
    const { clock, intervalMs } = this.#parts;
    const costMs = Math.max(0, ...[...this.#reports.values()].map((report) => report.costMs));
    const intervals =
      (clock.monotonicMs() - this.#beganMs) / Math.max(intervalMs, costMs * limits.stateCheckIntervalPerCost);
    if (intervals < 1) return false;
    const isAwaited = ({ id }: Configured): boolean =>
      !this.#consensus.roster.isAbsent(id) && this.#reportOf(id) === undefined;
    return intervals >= intervalsAwaitedMax || !(this.#round?.members.some(isAwaited) ?? false);
  }

  #beginHash(round: Round): void {
    round.members = this.#parts.member.placed.configuration.members;
    const hash = new BackgroundHash(this.#parts);
    this.#hash = hash;
    void hash.result.then((result) => {
      if (this.#hash === hash) this.#hash = undefined;
      this.costMs += hash.costMs;
      if (result !== "") this.#failedHashes = 0;
      else if (hash.failure !== undefined) {
        this.#failedHashes++;
        this.#hashFailure = hash.failure;
      }
      this.#report(round, result, hash.costMs);
    });
  }

  #report({ term, round }: Round, hash: string, costMs: number): void {
    const { id } = this.#parts;
    // A cancelled hash understates the cost, so report at least the previous cost.
    const knownMs = hash === "" ? Math.max(costMs, this.#reports.get(id)?.costMs ?? 0) : costMs;
    const report: StateHashReport = {
      type: "stateHashReport",
      from: id,
      to: id,
      term,
      round,
      hash,
      costMs: Math.ceil(knownMs),
      hasCopies: this.#hasCopies,
    };
    this.#broadcast(report);
    this.reported(report);
  }

  #broadcast(message: StateCheckRequest | StateHashReport): void {
    const consensus = this.#consensus;
    for (const { id: to } of consensus.configuration.members)
      if (to !== message.from) consensus.send({ ...message, to });
  }

  #reportOf(id: NodeId): StateHashReport | undefined {
    const report = this.#reports.get(id);
    return report?.term === this.#round?.term && report?.round === this.#round?.round ? report : undefined;
  }

  /** Evaluates the reports of the current round. `isOver` means that no more reports will be considered. */
  #evaluate(isOver: boolean): void {
    const round = this.#round;
    if (round === undefined) return;
    const reports = round.members.flatMap(({ id }) => this.#reportOf(id) ?? []);
    const hashes = new Map(reports.filter(({ hash }) => hash !== "").map(({ from, hash }) => [from, hash]));
    const isUnanimous = hashes.size === round.members.length && new Set(hashes.values()).size === 1;
    this.#hasCopies = !isUnanimous && (this.#hasCopies || reports.some(({ hasCopies }) => hasCopies));
    const majority = this.#hasCopies ? undefined : majorityHash(round.members, hashes);
    const own = hashes.get(this.#parts.id);
    if (majority !== undefined) {
      this.#isUnconfirmed = own !== majority;
      this.#logOutvoted(round, hashes, majority);
    }
    if (round.isDecided || own === undefined) return;
    if (majority !== undefined) this.#decide(round, own, majority);
    else if (isOver || reports.length === round.members.length) this.#dispute(round, own, hashes);
  }

  #decide(round: Round, own: string, majority: string): void {
    const { logger, clock, onCorrupt } = this.#parts;
    round.isDecided = true;
    if (own === majority) {
      reached("state-check-passed");
      if (this.isDisputed) logger.info("state check: this member agrees with the majority again");
      this.passed++;
      this.passedIndex = round.index;
      this.passedWallMs = clock.wallMs();
    } else {
      this.failed++;
      logger.error(
        `state check: this member's data differs from the majority's at entry ${round.index} (hash ${own}, expected ${majority}): it stops serving and fetches a snapshot`,
      );
      onCorrupt(round.index);
    }
    this.#disputed.clear();
  }

  #dispute(round: Round, own: string, hashes: ReadonlyMap<NodeId, string>): void {
    round.isDecided = true;
    const known = this.#disputed.size;
    for (const [id, hash] of hashes)
      if (hash === own) this.#disputed.delete(id);
      else this.#disputed.add(id);
    if ([...hashes.values()].every((hash) => hash === own)) return;
    this.failed++;
    if (this.#disputed.size <= known) return;
    const list = [...hashes].map(([id, hash]) => `${id} ${hash}`).join(", ");
    this.#parts.logger.error(
      `state check: members have different data at entry ${round.index} and there is no ${this.#hasCopies ? "independent " : ""}majority (${list}): nothing is repaired automatically; see docs/operations/troubleshooting.md, "Members have different data"`,
    );
  }

  #logOutvoted({ index }: Round, hashes: ReadonlyMap<NodeId, string>, majority: string): void {
    for (const [id, hash] of hashes) {
      if (hash === majority) this.#outvoted.delete(id);
      else if (id !== this.#parts.id && !this.#outvoted.has(id)) {
        this.#outvoted.add(id);
        this.#parts.logger.error(
          `state check: the data of ${id} differs from the majority's at entry ${index}`,
        );
      }
    }
  }
}

/**
 * Number of check intervals after which the next round begins even if a reachable member has not reported.
 */
const intervalsAwaitedMax = 4;
/**
 * Number of consecutive failed hashes that raises an alarm. A single failure may just be a burst of writes.
 */
const failedHashesForAlarm = 3;
