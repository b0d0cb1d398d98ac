import { encodeArguments } from "../../engine/executor/transaction.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { DONE, FULL, LATER, type Origin, type Replica } from "../../replica/contract.ts";

/**
 * Offers the evictor's commands to the replica, and knows how much memory is about to come and to go. A member's writes are applied
 * in their order, so the reply to such a command tells that the writes in front of it are applied:
 *
 *     applied ◄─ write write EVICT write write write EVICT write write ◄─ offered
 *                                                          └ unmarked ┘
 */
export class EvictionLine implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  /** Bytes of the writes behind the last command. The evictor adds to this. */
  unmarkedBytes = 0;
  /** Bytes of the keys whose eviction is on its way. */
  goingBytes = 0;
  /** The replica takes no command until it calls `drain`. */
  isFull = false;
  /** The result of the last command. "refused": a member of an older release cannot evict. "lost": the cluster has a fault. */
  outcome: "applied" | "refused" | "lost" = "applied";
  readonly #replica: Replica;
  readonly #onProgress: () => void;
  readonly #offered: { readonly comingBytes: number; readonly goingBytes: number }[] = [];
  #markedBytes = 0;

  /** `onProgress` is called when a command is answered later, or the replica has room again. */
  constructor(replica: Replica, onProgress: () => void) {
    this.#replica = replica;
    this.#onProgress = onProgress;
  }

  /** Bytes of the writes that are not known to be applied. */
  get comingBytes(): number {
    return this.#markedBytes + this.unmarkedBytes;
  }

  get isWaiting(): boolean {
    return this.#offered.length > 0;
  }

  /** Offers a subcommand of KVORUM that frees about `goingBytes`. A full replica drops it. */
  offer(name: "evict" | "used" | "forget", db: number, words: readonly Buffer[], goingBytes: number): void {
    if (this.isFull) return;
    const args = encodeArguments([Buffer.from("kvorum"), Buffer.from(name), ...words]);
    const verdict = this.#replica.submit({
      command: commandOf(args),
      args,
      db,
      origin: this,
      readMode: "linearizable",
      readQuorum: 0,
      readLagMs: 0,
      writeQuorum: majority,
    });
    this.isFull = verdict === FULL;
    // A failed disk refuses the client's write as well, and with a more accurate error than OOM.
    if (verdict === DONE)
      this.#readReply(this.#replica.trouble?.everyWrite === undefined ? "refused" : "lost");
    if (verdict === LATER) {
      if (this.outcome === "refused") this.outcome = "applied";
      this.#offered.push({ comingBytes: this.unmarkedBytes, goingBytes });
      this.#markedBytes += this.unmarkedBytes;
      this.goingBytes += goingBytes;
    }
    if (!this.isFull) this.unmarkedBytes = 0;
  }

  answered(): void {
    const { comingBytes, goingBytes } = this.#offered.shift()!;
    this.#markedBytes -= comingBytes;
    this.goingBytes -= goingBytes;
    this.#readReply("lost");
    this.#onProgress();
  }

  drain(): void {
    this.isFull = false;
    this.#onProgress();
  }

  perform(): void {}

  progressed(): void {}

  #readReply(onError: "refused" | "lost"): void {
    this.outcome = this.out.buffer.toString("latin1", 0, 1) === "-" ? onError : "applied";
    this.out.truncate(0);
  }
}

/** Eviction needs only the majority that commits it. The configured write quorum may be out of reach while clients still write. */
const majority = 1;
