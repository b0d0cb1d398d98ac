import { type ErrorCode, KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import { type Change, type Configuration, changed } from "../../raft/configuration.ts";
import type { EntryId, LogIndex, NodeId, Refusal } from "../../raft/types.ts";
import type { Condition } from "../condition.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { AppliedReports } from "./applied-reports.ts";

export interface MembershipChangesParts {
  readonly id: NodeId;
  readonly clock: Clock;
  /** The configured number of voters that must hold a write (W); 0 means a majority. */
  readonly writeQuorum: number;
  readonly consensus: Consensus;
  readonly condition: Condition;
  readonly reports: AppliedReports;
}

interface Waiting {
  readonly sinceMs: number;
  readonly resolve: () => void;
  readonly reject: (error: KvorumError) => void;
}

interface Transfer extends Waiting {
  readonly to: NodeId;
  /** False while the target node still has to catch up with the log. */
  hasStarted: boolean;
}

/** A membership change that waits for its entry to be committed. */
type Proposed = Waiting & EntryId;

/** An entry that may contain a member's writes, and when this leader appended or inherited it (monotonic ms). */
interface Appended {
  readonly index: LogIndex;
  readonly atMs: number;
}

/** A removal waits this long even for a write that is older than the write timeout, since a committed one does not fail. */
const drainMsMin = 1_000;

/**
 * Tracks the membership changes and leadership transfers that an operator requests, until their outcome is
 * known. Only the leader accepts them. Each change concerns one member (src/raft/README.md, "Members").
 */
export class MembershipChanges {
  readonly #parts: MembershipChangesParts;
  #proposed: Proposed[] = [];
  #transfers: Transfer[] = [];
  /** The last entry that this node has appended for each other member. */
  readonly #lastForwarded = new Map<NodeId, Appended>();
  /** The last entry of earlier leaders. Any member may have forwarded it. */
  #lastInherited: Appended = { index: 0, atMs: 0 };
  /** The member whose removal waits for its writes. A removed member gets no entries, so their replies would be lost. */
  #draining: (Waiting & { readonly id: NodeId }) | undefined;

  constructor(parts: MembershipChangesParts) {
    this.#parts = parts;
  }

  /**
   * Resolves when the change is committed and applied here. Rejects with KvorumError if nothing has changed, and with
   * UNKNOWN_OUTCOME if the result is not known within the write timeout.
   */
  change(change: Change): Promise<void> {
    const { type, id } = change;
    if (this.#draining !== undefined) return Promise.reject(refused("changePending", id));
    if (type !== "remove" || this.#isDrained(id)) return this.#propose(change);
    return new Promise((resolve, reject) => {
      this.#draining = { id, sinceMs: this.#nowMs, resolve, reject };
    });
  }

  /** Whether a node would learn the outcome of a batch that this leader appends for it now. */
  mayForward(from: NodeId): boolean {
    return (
      from !== this.#draining?.id && this.#parts.consensus.configuration.members.some(({ id }) => id === from)
    );
  }

  /** Records that this leader has appended a member's batch. */
  forwarded(from: NodeId, index: LogIndex): void {
    this.#lastForwarded.set(from, { index, atMs: this.#nowMs });
  }

  /** Called when this node has become the leader and appended the first entry of its term. */
  elected(): void {
    this.#lastForwarded.clear();
    const index = this.#parts.consensus.status().lastIndex - 1;
    // Entry 1 is the initial configuration.
    this.#lastInherited = { index: index > 1 ? index : 0, atMs: this.#nowMs };
  }

  #isDrained(id: NodeId): boolean {
    const { consensus, reports } = this.#parts;
    const stored = consensus.status().peers.find((peer) => peer.id === id)?.match;
    if (stored === undefined || consensus.roster.hasExited(id)) return true;
    return Math.min(reports.indexOf(id, stored), consensus.commitIndex) >= this.#lastOf(id).index;
  }

  #lastOf(id: NodeId): Appended {
    return this.#lastForwarded.get(id) ?? this.#lastInherited;
  }

  #removeIfDrained(timeoutMs: number): void {
    if (this.#draining === undefined) return;
    const { id, sinceMs, resolve, reject } = this.#draining;
    // A silent member may only be waiting for its disk, so its recent writes count too.
    const graceMs = this.#parts.consensus.roster.isAbsent(id) ? 0 : drainMsMin;
    const endMs = Math.max(sinceMs + graceMs, this.#lastOf(id).atMs + timeoutMs);
    if (!this.#isDrained(id) && this.#nowMs < endMs) return;
    this.#draining = undefined;
    this.#propose({ type: "remove", id }).then(resolve, reject);
  }

  #propose(change: Change): Promise<void> {
    const consensus = this.#leading();
    if (consensus instanceof KvorumError) return Promise.reject(consensus);
    const problem = this.#tooFewFor(change, consensus.configuration) ?? syncsTooLate(change, consensus);
    if (problem !== undefined) return Promise.reject(problem);
    // Read the term first, because proposing also runs pending Raft output, which may end the term.
    const { term } = consensus;
    const index = consensus.proposeChange(change);
    if (typeof index === "string") return Promise.reject(refused(index, change.id));
    return new Promise((resolve, reject) => {
      this.#proposed.push({ term, index, sinceMs: this.#nowMs, resolve, reject });
    });
  }

  /**
   * Transfers leadership to `to`, or to the voter with the longest log. A lagging voter gets
   * `limits.transferCatchUpMs` to catch up. Resolves when another node is the leader, and rejects with
   * KvorumError if this one still is.
   */
  transfer(to?: NodeId): Promise<void> {
    const consensus = this.#leading();
    if (consensus instanceof KvorumError) return Promise.reject(consensus);
    const target = to ?? consensus.roster.bestSuccessor;
    if (target === undefined)
      return Promise.reject(new KvorumError("ERR", "there is no other voter to transfer leadership to"));
    const refusal = consensus.transfer(target);
    if (refusal !== undefined && refusal !== "notCaughtUp") return Promise.reject(refused(refusal, target));
    const hasStarted = refusal === undefined;
    return new Promise((resolve, reject) => {
      this.#transfers.push({ to: target, hasStarted, sinceMs: this.#nowMs, resolve, reject });
    });
  }

  /** Resolves the change whose configuration entry has been applied. */
  placed(entry: EntryId): void {
    for (const one of this.#proposed) if (isSameEntry(one, entry)) one.resolve();
    this.#proposed = this.#proposed.filter((one) => !isSameEntry(one, entry));
  }

  /**
   * Rejects the changes that can no longer be committed now that `entry` is applied: those of an earlier
   * term, and those at its index or a lower one.
   */
  applied(entry: EntryId): void {
    if (this.#proposed.length === 0) return;
    const isLost = ({ term, index }: Proposed): boolean => term < entry.term || index <= entry.index;
    for (const one of this.#proposed) if (isLost(one)) one.reject(displaced());
    this.#proposed = this.#proposed.filter((one) => !isLost(one));
  }

  /** Rejects changes older than `timeoutMs` with UNKNOWN_OUTCOME, and advances transfers. Called at each tick. */
  tick(timeoutMs: number): void {
    this.#removeIfDrained(timeoutMs);
    if (this.#proposed.length === 0 && this.#transfers.length === 0) return;
    const before = this.#nowMs - timeoutMs;
    for (const one of this.#proposed) if (one.sinceMs < before) one.reject(unknown("the membership change"));
    this.#proposed = this.#proposed.filter(({ sinceMs }) => sinceMs >= before);
    this.#checkTransfers(before);
  }

  /** Rejects all pending changes with UNKNOWN_OUTCOME, because this node will not learn their result. */
  failAll(): void {
    this.#draining?.reject(notAvailable());
    this.#draining = undefined;
    for (const { reject } of this.#proposed.splice(0)) reject(unknown("the membership change"));
    for (const { reject } of this.#transfers.splice(0)) reject(unknown("the transfer of leadership"));
  }

  get #nowMs(): number {
    return this.#parts.clock.monotonicMs();
  }

  #checkTransfers(before: number): void {
    if (this.#transfers.length === 0) return;
    const { consensus } = this.#parts;
    const { leaderId } = consensus;
    if (consensus.leads) this.#transfers = this.#transfers.filter((one) => !this.#isRefused(one, consensus));
    else if (leaderId !== undefined && leaderId !== this.#parts.id)
      for (const { resolve } of this.#transfers.splice(0)) resolve();
    for (const { sinceMs, reject } of this.#transfers)
      if (sinceMs < before) reject(unknown("the transfer of leadership"));
    this.#transfers = this.#transfers.filter(({ sinceMs }) => sinceMs >= before);
  }

  /**
   * Rejects a transfer that has failed, and returns whether it did. Retries starting a transfer whose target
   * had to catch up first.
   */
  #isRefused(one: Transfer, consensus: Consensus): boolean {
    if (one.hasStarted) {
      if (consensus.successor !== undefined) return false;
      one.reject(stillLeader());
      return true;
    }
    const refusal = consensus.transfer(one.to);
    one.hasStarted = refusal === undefined;
    const waits = refusal === "notCaughtUp" && this.#nowMs - one.sinceMs < limits.transferCatchUpMs;
    if (refusal === undefined || waits) return false;
    one.reject(refused(refusal, one.to));
    return true;
  }

  #leading(): Consensus | KvorumError {
    const { consensus, condition } = this.#parts;
    if (condition.isLoading || condition.hasFailed) return notAvailable();
    return consensus.leads ? consensus : notLeader(consensus.leaderId);
  }

  /** Returns an error if the change would leave fewer voters than the write quorum (W). */
  #tooFewFor(change: Change, configuration: Configuration): KvorumError | undefined {
    const { writeQuorum } = this.#parts;
    if (writeQuorum === 0 || (change.type !== "remove" && change.type !== "demote")) return undefined;
    const after = changed(configuration, change);
    if (typeof after === "string") return undefined;
    const [before, left] = [votersIn(configuration), votersIn(after)];
    if (left >= before || left >= writeQuorum) return undefined;
    return new KvorumError(
      "ERR",
      `without ${change.id} there are ${left} voters, and each write wants ${writeQuorum} (W)`,
    );
  }
}

/**
 * Returns an error if a member with `fsync interval` would become a voter, because it could forget its vote
 * in a crash.
 */
function syncsTooLate({ type, id }: Change, consensus: Consensus): KvorumError | undefined {
  if (type !== "promote" || !consensus.roster.syncsLate(id)) return undefined;
  return new KvorumError(
    "ERR",
    `${id} syncs now and then (fsync interval): start it with --fsync always first`,
  );
}

function isSameEntry(one: EntryId, entry: EntryId): boolean {
  return one.index === entry.index && one.term === entry.term;
}

function votersIn({ members }: Configuration): number {
  return members.filter(({ isVoter }) => isVoter).length;
}

/** Returns the error for a membership change on a node that is loading or has failed. */
export function notAvailable(): KvorumError {
  return new KvorumError("CLUSTERDOWN", "this node is loading or its disk failed: ask another member");
}

function notLeader(leaderId: NodeId | undefined): KvorumError {
  if (leaderId === undefined) return new KvorumError("CLUSTERDOWN", "no leader is known, try again");
  return new KvorumError("NOT_LEADER", `leader=${leaderId}`);
}

function refused(refusal: Refusal, id: NodeId): KvorumError {
  const [code, message] = refusals[refusal];
  return new KvorumError(code, message.replace("ID", id));
}

const refusals: Readonly<Record<Refusal, readonly [ErrorCode, string]>> = {
  notLeader: ["CLUSTERDOWN", "this node no longer leads, try again"],
  transferring: ["BUSY", "leadership is being transferred, try again"],
  tooMuchUncommitted: ["BUSY", "too many writes wait to be committed, try again"],
  termNotCommitted: ["BUSY", "this leader was just elected and is not ready yet, try again"],
  changePending: ["BUSY", "another membership change is not committed yet, try again"],
  noSuchMember: ["ERR", "there is no member ID"],
  alreadySo: ["ERR", "ID already has that role"],
  lastVoter: ["ERR", "ID is the last voter"],
  notCaughtUp: ["BUSY", "ID lags behind or cannot be reached, try again"],
  notVoter: ["ERR", "ID is not a voter"],
};

function displaced(): KvorumError {
  return new KvorumError(
    "CLUSTERDOWN",
    "leadership changed first; the membership change was not applied, try again",
  );
}

function stillLeader(): KvorumError {
  return new KvorumError("CLUSTERDOWN", "the other node did not take over in time: this node still leads");
}

function unknown(what: string): KvorumError {
  return new KvorumError(
    "UNKNOWN_OUTCOME",
    `${what} was not confirmed within the write timeout: check the result with kvorum status`,
  );
}
