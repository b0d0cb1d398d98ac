import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { EntryId, LogIndex, Term } from "../../raft/types.ts";

/** A commit index, and the monotonic time at which it arrived from the leader. */
interface Sample {
  readonly index: LogIndex;
  readonly atMs: number;
  /** The cluster time at that moment, if this member has missed the entries because it was down or disconnected. */
  readonly reconnectTimeMs: number | undefined;
}

/**
 * Estimates when the entries that a follower applies late were committed, so that their Pub/Sub messages do not reach
 * clients that subscribed afterward.
 *
 * An entry's timestamp precedes its commit. A client may subscribe in between, read the old value and wait for the
 * message. So the timestamp is used only for entries that were committed while this member had no contact with a leader.
 */
export class CommitTimes {
  readonly #clock: Clock;
  readonly #samples = new Fifo<Sample>();
  #sampledIndex: LogIndex = 0;
  /** The term of the first leader that this process has known. */
  #firstTerm: Term = 0;
  #contactMs = Number.NEGATIVE_INFINITY;
  #wasDisconnected = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  leaderKnown(term: Term): void {
    this.#firstTerm ||= term;
  }

  /**
   * Records a message from the leader, with its cluster time and its commit index, or 0 if it has none. `lastIndex` is
   * the end of this member's log before the message.
   */
  received(timeMs: number, commitIndex: LogIndex, lastIndex: LogIndex): void {
    const atMs = this.#clock.monotonicMs();
    this.#wasDisconnected ||= atMs - this.#contactMs > silenceMsMax;
    this.#contactMs = atMs;
    if (commitIndex === 0) return;
    const reconnectTimeMs = this.#wasDisconnected && commitIndex > lastIndex ? timeMs : undefined;
    this.#wasDisconnected = false;
    if (commitIndex <= this.#sampledIndex || this.#samples.size >= limits.commitTimesMax) return;
    this.#sampledIndex = commitIndex;
    this.#samples.push({ index: commitIndex, atMs, reconnectTimeMs });
  }

  applied(index: LogIndex): void {
    while (this.#samples.size > 0 && this.#samples.peek()!.index <= index) this.#samples.shift();
  }

  /** Returns the monotonic commit time of the entry being applied, whose timestamp is `timeMs`. Undefined if it is recent. */
  of({ index, term }: EntryId, timeMs: number): number | undefined {
    // The whole cluster may have been down since then, which cluster time does not count.
    if (term < this.#firstTerm) return Number.NEGATIVE_INFINITY;
    this.applied(index - 1);
    const sample = this.#samples.peek();
    if (sample === undefined) return undefined;
    const { atMs, reconnectTimeMs } = sample;
    if (reconnectTimeMs === undefined) return this.#clock.monotonicMs() - atMs > recentMs ? atMs : undefined;
    // Cluster time is rounded and may run fast. Overestimating the age would lose messages.
    return atMs - Math.max(0, reconnectTimeMs - timeMs - 1) / (1 + limits.clusterTimeSlew);
  }
}

/** A longer time without a message from the leader counts as a disconnection. */
const silenceMsMax = 1_000;
/** The usual delay of a healthy follower is below this. Its clients may use stale reads, and need all messages. */
const recentMs = 100;
