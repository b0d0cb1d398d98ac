import { assert } from "../../base/assert.ts";
import type { Victims } from "../../engine/state/eviction/eviction.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { Call, encodeCall } from "../../replica/caller.ts";
import { LATER, type Replica } from "../../replica/contract.ts";
import { HOLD } from "../../replica/hold.ts";
import { argumentsOf, type Compaction } from "../../watches/history-limit.ts";

/**
 * Submits the evictor's commands to the replica, and tracks how much memory the commands in flight will
 * allocate and free. A member's writes are applied in order, so each eviction command acts as a marker: its
 * reply confirms that all earlier writes are applied. Writes after the last marker are "unmarked":
 *
 *     applied ◄─ write write EVICT write write write EVICT write write ◄─ submitted
 *                                                          └ unmarked ┘
 */
export class EvictionQueue {
  /** Bytes of the writes submitted after the last eviction command. The evictor adds to this. */
  unmarkedBytes = 0;
  /** Bytes of the keys whose eviction is in flight. */
  evictingBytes = 0;
  /** The `Victims.ids` of these keys. They must not be chosen again, since their bytes would be counted twice. */
  readonly goingKeys: Set<number> = new Set();
  /** Whether the replication layer is applying backpressure. `onProgress` is called when that ends. */
  isFull = false;
  /**
   * The result of the last command. "refused" means that it was rejected before it was proposed, and "lost" that a
   * cluster or disk fault made it fail.
   */
  outcome: "applied" | "refused" | "lost" = "applied";
  readonly #replica: Replica;
  readonly #onProgress: () => void;
  #inFlight = 0;
  /** The database and arguments of each compaction in flight. */
  readonly #compactions = new Set<string>();
  /** Bytes of the writes that precede an eviction command that is still in flight. */
  #markedBytes = 0;

  /** `onProgress` is called when a command in flight gets its reply, or when backpressure ends. */
  constructor(replica: Replica, onProgress: () => void) {
    this.#replica = replica;
    this.#onProgress = onProgress;
  }

  /** Bytes of the writes that are not known to be applied. */
  get pendingWriteBytes(): number {
    return this.#markedBytes + this.unmarkedBytes;
  }

  get isWaiting(): boolean {
    return this.#inFlight > 0;
  }

  /** Submits the removal of keys. */
  evict({ db, isVolatile, keys, ids, bytes }: Victims): void {
    const release = (): void => {
      for (const id of ids) this.goingKeys.delete(id);
    };
    if (this.#offer(["evict", isVolatile ? "VOLATILE" : "ALLKEYS", ...keys], db, bytes, release))
      for (const id of ids) this.goingKeys.add(id);
  }

  /** Submits a compaction of the change history, unless the same one is in flight. */
  compact(compaction: Compaction): void {
    const args = argumentsOf(compaction);
    const id = `${compaction.db} ${args}`;
    if (this.#compactions.has(id)) return;
    if (this.#offer(["forget", ...args], compaction.db, 0, () => this.#compactions.delete(id)))
      this.#compactions.add(id);
  }

  /** Submits a report of key accesses. An empty one serves only as a marker. */
  report(accesses: Buffer): void {
    this.#offer(["used", accesses], 0, 0);
  }

  /**
   * Submits an internal KVORUM subcommand that frees about `evictingBytes`, or drops it under backpressure. Returns
   * whether it is in flight. If so, `onReply` is called later.
   */
  #offer(
    words: readonly (string | Buffer)[],
    db: number,
    evictingBytes: number,
    onReply?: () => void,
  ): boolean {
    if (this.isFull) return false;
    const pendingWriteBytes = this.unmarkedBytes;
    let isInFlight = false;
    const options = { db, writeQuorum: majority };
    const call = new Call(this.#replica, encodeCall(["kvorum", ...words]), options, (reply) => {
      const { availability } = this.#replica;
      // A disk failure counts as "lost", so that the client's write gets the disk error instead of OOM.
      const isLost = isInFlight || availability.writeError !== undefined;
      if (reply instanceof ReplyError) this.outcome = isLost ? "lost" : "refused";
      else this.outcome = "applied";
      if (!isInFlight) return;
      this.#account(-1, pendingWriteBytes, evictingBytes);
      onReply?.();
      this.#onProgress();
    });
    call.onRetry = () => {
      this.isFull = false;
      this.#onProgress();
    };
    const verdict = call.submit();
    this.isFull = verdict === HOLD;
    isInFlight = verdict === LATER;
    if (isInFlight) {
      if (this.outcome === "refused") this.outcome = "applied";
      this.#account(1, pendingWriteBytes, evictingBytes);
    }
    if (!this.isFull) this.unmarkedBytes = 0;
    return isInFlight;
  }

  /** Adds a command to those in flight (`sign` 1), or removes it (-1). */
  #account(sign: 1 | -1, pendingWriteBytes: number, evictingBytes: number): void {
    this.#inFlight += sign;
    this.#markedBytes += sign * pendingWriteBytes;
    this.evictingBytes += sign * evictingBytes;
    assert(this.#inFlight > 0 || this.#markedBytes === 0, "no write is marked without a command in flight");
  }
}

/**
 * The write quorum for eviction commands. Any quorum below a majority is treated as a majority. The
 * configured quorum is not used, because it may be unreachable while clients with a lower one still write.
 */
const majority = 1;
