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

/** Whether reads in this mode need a leader, and never see an expired key. */
export function isLinearizable(mode: ReadMode): boolean {
  return mode === "linearizable" || mode === "lease";
}

/**
 * The reads of one event loop iteration that have the same consistency, and so share a read index:
 *
 *     open ─► sealed ─► confirmed        any of them ─► abandoned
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
  /** The cluster time at the end of the iteration. Linearizable reads must not see keys that had expired by then. */
  timeMs = 0;
  /** The reply to the reads that cannot be executed when their turn comes. */
  error: string | undefined = undefined;
  /** Whether a log entry was requested that removes the keys which had expired by `timeMs`. */
  awaitsExpiry = false;
  isIndexRequested = false;
  #state: "open" | "sealed" | "confirmed" | "abandoned" = "open";
  #nextBatch: Batch | undefined = undefined;

  constructor({ mode, quorum, isCurrent }: Consistency, sinceMs: number) {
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

  /** Closes the group to further reads. `nextBatch` is a batch of this member that has not been proposed yet. */
  seal(timeMs: number, nextBatch: Batch): void {
    assert(this.#state === "open", "a group of reads is sealed once");
    this.#state = "sealed";
    this.timeMs = timeMs;
    this.#nextBatch = nextBatch;
    if (this.isCurrent) this.readIndex = 0;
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
