import type { LogIndex } from "../../raft/types.ts";

/** The average time between the entries of a busy member. With less, the fixed cost of entries lowers the throughput. */
const intervalMs = 4;
/** The number of entries that a member may propose at once after a quiet time. Writes that arrive at random seldom exceed it. */
const burstEntries = 3;
/** A member counts as the only writer once this many consecutive entries are its own. */
const onlyWriterEntries = 6;
/** The time within which a batch is normally committed, even under load, if the leader is in the same region. */
const nearbyCommitMs = 50;
/** The number of entries that a member proposes in the time of one commit, if commits are slow. */
const entriesPerSlowCommit = 16;

/**
 * Decides whether a member's next entry waits while its previous one is in flight. Each log collects the entries that arrive
 * during a disk write, so an entry that is proposed later may miss the next write. There are three reasons to wait nevertheless:
 *
 * - If no other member writes, all disks are busy with the previous entry, and the next one cannot miss a write.
 *   Waiting then lets group commit join the two groups of clients (group-commit.ts).
 * - Every entry costs messages and CPU time on all members, so a busy member collects its writes for up to `intervalMs`.
 * - Batches stay in flight after their clients have timed out, and an interruption repeats them all. So the interval grows with
 *   the age of the oldest one, or a slow log would fall further and further behind.
 */
export class EntryPace {
  /** When the next entry may be proposed, in monotonic ms. The further this lies in the past, the more entries may follow it. */
  #nextMs = Number.NEGATIVE_INFINITY;
  /** The time and the end of the log when the previous entry was proposed. */
  #proposedMs = 0;
  #lastIndex: LogIndex = 0;
  /** The number of entries that this member has proposed since the log received any other. */
  #ownEntries = 0;

  /** Whether the next entry should wait until the previous one is done, because no other member writes. */
  awaitsPrevious(nowMs: number, lastIndex: LogIndex): boolean {
    const isOnlyWriter = this.#ownEntries >= onlyWriterEntries && !this.#hasOthers(lastIndex);
    return isOnlyWriter && nowMs - this.#proposedMs < nearbyCommitMs;
  }

  /** Whether the next entry should wait because commits are slow. `oldestMs` is when the oldest batch in flight was begun. */
  awaitsBacklog(nowMs: number, oldestMs: number): boolean {
    const ms = (nowMs - oldestMs) / entriesPerSlowCommit;
    return ms > intervalMs && nowMs - this.#proposedMs < ms;
  }

  /** Returns how long the next entry should wait because the member is busy, or undefined if it is not. */
  delayMs(nowMs: number): number | undefined {
    return nowMs < this.#nextMs ? Math.ceil(this.#nextMs - nowMs) : undefined;
  }

  /** Records that an entry is about to be proposed. */
  proposed(nowMs: number, lastIndex: LogIndex): void {
    const earliestMs = nowMs - (burstEntries - 1) * intervalMs;
    // An entry that is proposed early, because the previous one is done, does not extend the next delay.
    this.#nextMs = Math.min(Math.max(this.#nextMs, earliestMs), nowMs) + intervalMs;
    this.#ownEntries = this.#hasOthers(lastIndex) ? 1 : this.#ownEntries + 1;
    this.#proposedMs = nowMs;
    this.#lastIndex = lastIndex;
  }

  /** Whether the log has received more than the previous entry since that was proposed. */
  #hasOthers(lastIndex: LogIndex): boolean {
    return lastIndex > this.#lastIndex + 1;
  }
}
