import { assert } from "../../base/assert.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { Call, encodeCall } from "../../replica/caller.ts";
import { FULL, LATER, type Replica } from "../../replica/contract.ts";

/**
 * Submits the evictor's commands to the replica, and tracks how much memory the commands in flight will allocate and free. A member's
 * writes are applied in order, so the reply to an eviction command confirms that all earlier writes are applied:
 *
 *     applied ◄─ write write EVICT write write write EVICT write write ◄─ submitted
 *                                                          └ unmarked ┘
 */
export class EvictionQueue {
  /** Bytes of the writes submitted after the last eviction command. The evictor adds to this. */
  unmarkedBytes = 0;
  /** Bytes of the keys whose eviction is in flight. */
  goingBytes = 0;
  /** The replica has no capacity for another command. `onProgress` is called when it has. */
  isFull = false;
  /** The result of the last command. "refused": a member of an older release cannot evict. "lost": the cluster has a fault. */
  outcome: "applied" | "refused" | "lost" = "applied";
  readonly #replica: Replica;
  readonly #onProgress: () => void;
  #inFlight = 0;
  /** Bytes of the writes that precede a command in flight. */
  #markedBytes = 0;

  /** `onProgress` is called when a command in flight gets its reply, or the replica has capacity again. */
  constructor(replica: Replica, onProgress: () => void) {
    this.#replica = replica;
    this.#onProgress = onProgress;
  }

  /** Bytes of the writes that are not known to be applied. */
  get comingBytes(): number {
    return this.#markedBytes + this.unmarkedBytes;
  }

  get isWaiting(): boolean {
    return this.#inFlight > 0;
  }

  /** Submits a subcommand of KVORUM that frees about `goingBytes`. The command is dropped if the replica is full. */
  offer(name: "evict" | "used" | "forget", db: number, args: readonly Buffer[], goingBytes: number): void {
    if (this.isFull) return;
    const comingBytes = this.unmarkedBytes;
    let isInFlight = false;
    const options = { db, writeQuorum: majority };
    const call = new Call(this.#replica, encodeCall(["kvorum", name, ...args]), options, (reply) => {
      const { trouble } = this.#replica;
      // A failed disk refuses the client's write as well, and with a more accurate error than OOM.
      const isLost = isInFlight || (trouble?.everything ?? trouble?.everyWrite) !== undefined;
      if (reply instanceof ReplyError) this.outcome = isLost ? "lost" : "refused";
      else this.outcome = "applied";
      if (!isInFlight) return;
      this.#account(-1, comingBytes, goingBytes);
      this.#onProgress();
    });
    call.onDrain = () => {
      this.isFull = false;
      this.#onProgress();
    };
    const verdict = call.submit();
    this.isFull = verdict === FULL;
    isInFlight = verdict === LATER;
    if (isInFlight) {
      if (this.outcome === "refused") this.outcome = "applied";
      this.#account(1, comingBytes, goingBytes);
    }
    if (!this.isFull) this.unmarkedBytes = 0;
  }

  /** Adds a command to those in flight (`sign` 1), or removes it (-1). */
  #account(sign: 1 | -1, comingBytes: number, goingBytes: number): void {
    this.#inFlight += sign;
    this.#markedBytes += sign * comingBytes;
    this.goingBytes += sign * goingBytes;
    assert(this.#inFlight > 0 || this.#markedBytes === 0, "no write is marked without a command in flight");
  }
}

/** Eviction needs only the majority that commits it. The configured write quorum may be out of reach while clients still write. */
const majority = 1;
