import { assert } from "../../base/assert.ts";
import { reached } from "../../base/reached.ts";
import type { LogIndex } from "../../raft/types.ts";
import type { ReadMode } from "../contract.ts";
import { noLeader, notCaughtUp, tooFewAnswers } from "../errors.ts";
import { RequestBuffer } from "../request-buffer.ts";
import type { Batch } from "../write/batch.ts";

/** What a read must see. */
export interface Consistency {
  readonly mode: ReadMode;
  /** Number of voters that must reply in mode "quorum"; 0 means a majority. */
  readonly quorum: number;
  /** Whether the applied state was already recent enough when the read arrived, so that it needs no read index. */
  readonly isCurrent: boolean;
}

/** Whether reads in this mode need a leader, and wait until the log has removed the expired keys that they find. */
export function isLinearizable(mode: ReadMode): boolean {
  return mode === "linearizable" || mode === "lease";
}

/**
 * Reads that have the same consistency and arrived before the same batch or read index request, which confirms them all:
 *
 *     open ◄─► sealed ─► confirmed        any of them ─► abandoned
 */
export class ReadGroup implements Consistency {
  readonly mode: ReadMode;
  readonly quorum: number;
  readonly isCurrent: boolean;
  /** When the first read arrived, in monotonic ms. */
  sinceMs: number;
  readonly requests: RequestBuffer = new RequestBuffer();
  /** The callbacks of `ReadQueue.barrier`. */
  readonly barriers: ((error: string) => void)[] = [];
  /** Number of reads and barriers that are not answered yet. */
  pending = 0;
  /** The memory of the reads. */
  bytes = 0;
  /** The entry that must be applied before the reads; Infinity until that is known. */
  readIndex: LogIndex = Number.POSITIVE_INFINITY;
  /** The cluster time at the end of the iteration of the last read. The reads must not see keys that had expired by then. */
  timeMs = 0;
  /** The reply to the reads that cannot be executed when their turn comes. */
  error: string | undefined = undefined;
  /** Whether a log entry was requested that removes the keys which had expired by `timeMs`. */
  awaitsExpiry = false;
  isIndexRequested = false;
  #state: "open" | "sealed" | "confirmed" | "abandoned" = "open";
  /** The batch of this member that was open when all the reads arrived; undefined once they are confirmed. */
  #nextBatch: Batch | undefined;

  constructor({ mode, quorum, isCurrent }: Consistency, sinceMs: number, openBatch: Batch) {
    this.#nextBatch = openBatch;
    this.mode = mode;
    this.quorum = quorum;
    this.isCurrent = isCurrent;
    this.sinceMs = sinceMs;
  }

  /** Whether the applied state is recent enough for the reads. */
  get isConfirmed(): boolean {
    return this.#state === "confirmed";
  }

  /** Whether asking for the read index can still serve a read. */
  get needsIndex(): boolean {
    return this.#state === "sealed" && this.pending > 0 && this.error === undefined;
  }

  /** Whether the group needs a read index that has not been requested. */
  get isDeferred(): boolean {
    return this.needsIndex && !this.isCurrent && !this.isIndexRequested;
  }

  /** Closes the group at the end of an event loop iteration. */
  seal(timeMs: number): void {
    assert(this.#state === "open", "only an open group of reads is sealed");
    this.#state = "sealed";
    this.timeMs = timeMs;
    if (this.isCurrent) this.readIndex = 0;
  }

  /** Whether a read that arrives while `openBatch` is open belongs in this group. */
  matches({ mode, quorum, isCurrent }: Consistency, openBatch: Batch): boolean {
    if (openBatch !== this.#nextBatch) return false;
    return mode === this.mode && quorum === this.quorum && isCurrent === this.isCurrent;
  }

  /** Opens a deferred group to further reads. */
  reopen(): void {
    assert(this.isDeferred, "a read index must be requested after all its reads have arrived");
    this.#state = "open";
  }

  /**
   * Confirms the group, and returns true, if its read index has just been applied. A batch that was proposed after the
   * reads arrived gives the same guarantee, because everything that was committed before them precedes it in the log.
   */
  confirm(appliedIndex: LogIndex): boolean {
    if (this.#state !== "sealed") return false;
    if (this.readIndex > appliedIndex && this.#nextBatch!.entry !== "applied") {
      if (this.readIndex !== Number.POSITIVE_INFINITY) reached("read-waits-for-entries");
      return false;
    }
    this.#state = "confirmed";
    this.#nextBatch = undefined;
    return true;
  }

  /** Whether only a leader can let the reads continue. */
  get needsLeader(): boolean {
    return this.needsIndex && isLinearizable(this.mode) && this.readIndex === Number.POSITIVE_INFINITY;
  }

  timeOut(): void {
    if (this.isConfirmed || Number.isFinite(this.readIndex)) this.error ??= notCaughtUp;
    else this.error ??= this.mode === "quorum" ? tooFewAnswers : noLeader;
  }

  /** Fails all reads that have not begun, because the member no longer has a state to execute them on. */
  abandon(error: string): void {
    this.#state = "abandoned";
    this.error ??= error;
  }
}
