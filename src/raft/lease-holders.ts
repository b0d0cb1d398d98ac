import { limits } from "../base/limits.ts";
import type { Peers } from "./peers.ts";
import type { Progress } from "./progress.ts";
import type { Raft } from "./raft.ts";
import type { LogIndex, NodeId } from "./types.ts";

/**
 * From its second late acknowledgment on, a member gets no lease for `penaltyMs`, doubled for each further one.
 * After `recoveryMs` without a late acknowledgment, each timely one cancels a late one.
 * The longest penalty is about 5 s.
 */
const penaltyMs = 40;
const recoveryMs = 250;
const lateCountMax = 9;
/** A member is forgotten when it has not asked for this long, which exceeds the longest penalty. */
const forgetMs = 6_000;

/** A member that has asked for a lease. Its lag is also measured while it holds none. */
class Holder {
  /** The holder's replication state. Removing or replacing the member freezes it, but does not end the lease. */
  readonly peer: Progress;
  requestedMs = 0;
  /** Until this time, nothing is committed without this member. */
  untilMs = Number.NEGATIVE_INFINITY;
  /** An index that a majority has held since `#awaitedMs` and this member has not acknowledged; otherwise 0. */
  #awaitedIndex: LogIndex = 0;
  #awaitedMs = 0;
  #lateCount = 0;
  #lateMs = 0;

  constructor(peer: Progress) {
    this.peer = peer;
  }

  observe(majorityIndex: LogIndex, hasAdvanced: boolean, nowMs: number): void {
    const { match } = this.peer;
    if (match < this.#awaitedIndex) return;
    const isTimely = this.#awaitedIndex > 0 || (hasAdvanced && match >= majorityIndex);
    if (this.#isOverdue(nowMs)) {
      this.#lateCount = Math.min(this.#lateCount + 1, lateCountMax);
      this.#lateMs = nowMs;
    } else if (isTimely && nowMs >= this.#lateMs + recoveryMs)
      this.#lateCount = Math.max(this.#lateCount - 1, 0);
    this.#awaitedIndex = match < majorityIndex ? majorityIndex : 0;
    this.#awaitedMs = nowMs;
  }

  isLagging(nowMs: number): boolean {
    if (this.#isOverdue(nowMs)) return true;
    return this.#lateCount >= 2 && nowMs < this.#lateMs + penaltyMs * 2 ** (this.#lateCount - 2);
  }

  #isOverdue(nowMs: number): boolean {
    return this.#awaitedIndex > 0 && nowMs - this.#awaitedMs > limits.readLeaseLagMsMax;
  }
}

/** The read leases that a leader has granted, and the limit that they put on its commits. */
export class ReadLeaseHolders {
  /** When the first lease that delays a commit expires; Infinity if none does. */
  dueMs: number = Number.POSITIVE_INFINITY;
  readonly #raft: Raft;
  readonly #peers: Peers;
  readonly #holders = new Map<NodeId, Holder>();
  /** When the last lease expires, including the leader's own. */
  #untilMs = Number.NEGATIVE_INFINITY;
  #majorityIndex: LogIndex = 0;

  constructor(raft: Raft, peers: Peers) {
    this.#raft = raft;
    this.#peers = peers;
  }

  /** Whether a member has recently asked for a lease. It must then get entries and commits without delay. */
  has(id: NodeId): boolean {
    return this.#holders.has(id);
  }

  /** Grants or renews a lease, unless the member lags or a change of members is pending. */
  grant(id: NodeId): boolean {
    const { membership, commitIndex } = this.#raft.log;
    if (membership.index > commitIndex) return false;
    const nowMs = this.#raft.leaseClock();
    if (id !== this.#raft.id && !this.#admit(id, nowMs)) return false;
    this.#untilMs = nowMs + limits.readLeasePromiseMs;
    return true;
  }

  #admit(id: NodeId, nowMs: number): boolean {
    const { membership, commitIndex } = this.#raft.log;
    const peer = this.#peers.get(id);
    // The holder counts promises by the configuration in its own log.
    if (peer?.state !== "replicate" || peer.match < membership.index) return false;
    const isNew = this.#holders.get(id)?.peer !== peer;
    if (isNew) this.#holders.set(id, new Holder(peer));
    const holder = this.#holders.get(id)!;
    holder.requestedMs = nowMs;
    holder.observe(commitIndex, false, nowMs);
    if (isNew ? peer.match < commitIndex : holder.isLagging(nowMs)) return false;
    holder.untilMs = nowMs + limits.readLeasePromiseMs;
    return true;
  }

  /** Records that a majority holds the entries up to `majorityIndex`, and returns how far they may be committed. */
  committable(majorityIndex: LogIndex): LogIndex {
    this.dueMs = Number.POSITIVE_INFINITY;
    if (this.#holders.size > 0) this.#observe(majorityIndex);
    return this.limit(majorityIndex, undefined);
  }

  /** Lowers `index` to what the leases allow to be committed. That of member `except` does not count. */
  limit(index: LogIndex, except: NodeId | undefined): LogIndex {
    if (this.#untilMs === Number.NEGATIVE_INFINITY) return index;
    const nowMs = this.#raft.leaseClock();
    if (nowMs >= this.#untilMs) {
      this.#untilMs = Number.NEGATIVE_INFINITY;
      return index;
    }
    const { membership, commitIndex } = this.#raft.log;
    let allowed = index;
    if (membership.index > commitIndex && membership.index <= index) {
      allowed = membership.index - 1;
      this.dueMs = Math.min(this.dueMs, this.#untilMs);
    }
    for (const [id, { untilMs, peer }] of this.#holders) {
      const { match } = peer;
      if (id === except || nowMs >= untilMs || match >= index) continue;
      allowed = Math.min(allowed, match);
      this.dueMs = Math.min(this.dueMs, untilMs);
    }
    return allowed;
  }

  #observe(majorityIndex: LogIndex): void {
    const nowMs = this.#raft.leaseClock();
    for (const [id, holder] of this.#holders) {
      if (nowMs - holder.requestedMs > forgetMs) this.#holders.delete(id);
      else holder.observe(majorityIndex, majorityIndex > this.#majorityIndex, nowMs);
    }
    this.#majorityIndex = majorityIndex;
  }
}
