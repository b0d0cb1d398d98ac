import { limits } from "../base/limits.ts";
import type { Log } from "./log.ts";
import type { Message } from "./message.ts";

/**
 * A voter's promise that its vote elects no leader while a read lease may be valid. The election itself
 * proceeds, and only the granted vote is delayed. Nothing but the clock ends a promise.
 */
export class VotePromise {
  readonly #clock: () => number;
  #untilMs = Number.NEGATIVE_INFINITY;
  #vote: Message | undefined;

  constructor(clock: () => number) {
    this.#clock = clock;
  }

  renew(): void {
    this.#untilMs = this.#clock() + limits.readLeasePromiseMs;
  }

  /** Promises are not stored, so a restarted member assumes that it made one just before it stopped. */
  restore(log: Log): void {
    const { members, index } = log.membership;
    // A removed member may hold a lease until its removal is committed, or a later leader is elected.
    const isSettled = index <= log.snapshot.index || log.termOf(index) !== log.lastTerm;
    if (members.length > 1 || !isSettled) this.renew();
  }

  /** Keeps `message`, and returns true, if it is a granted vote that must wait. */
  holds(message: Message): boolean {
    if (message.type !== "voteReply" || this.#clock() >= this.#untilMs) return false;
    this.#vote = message;
    return true;
  }

  /** When the delayed vote may be sent; Infinity if there is none. */
  get dueMs(): number {
    return this.#vote === undefined ? Number.POSITIVE_INFINITY : this.#untilMs;
  }

  /** Returns the delayed vote once the promise has expired. */
  release(): Message | undefined {
    const vote = this.#vote;
    if (vote === undefined || this.#clock() < this.#untilMs) return undefined;
    this.#vote = undefined;
    return vote;
  }
}
