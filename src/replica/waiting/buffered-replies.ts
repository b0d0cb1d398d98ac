import type { LogIndex } from "../../raft/types.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Origin } from "../contract.ts";
import { underReplicated } from "../errors.ts";
import type { Quorums } from "../read/quorums.ts";
import type { Batch } from "../write/batch.ts";

interface BufferedReply {
  readonly origin: Origin;
  readonly batch: Batch;
  /** Index of the log entry that unblocked the client. */
  readonly index: LogIndex;
  /** The encoded reply, or the error for `reportRefusal`. */
  readonly reply: Buffer | string;
  readonly sinceMs: number;
}

/**
 * Buffers the replies of unblocked commands while they wait for a write quorum above the majority, or for the
 * replies to the client's earlier commands.
 */
export class BufferedReplies {
  readonly #progress: ApplyProgress;
  readonly #quorums: Quorums;
  #kept: BufferedReply[] = [];

  constructor(progress: ApplyProgress, quorums: Quorums) {
    this.#quorums = quorums;
    this.#progress = progress;
  }

  get hasReplies(): boolean {
    return this.#kept.length > 0;
  }

  /**
   * Whether the reply to a command that the entry being applied has unblocked may be sent immediately.
   * `batch` contains that command.
   */
  mayAnswer(batch: Batch): boolean {
    return (
      areEarlierRepliesSent(batch) &&
      (batch.writeQuorum === 0 ||
        !this.#quorums.isBeyond(batch.writeQuorum) ||
        this.#isStored(batch, this.#applyingIndex))
    );
  }

  get #applyingIndex(): LogIndex {
    return this.#progress.applied.index + 1;
  }

  #isStored({ writeQuorum }: Batch, index: LogIndex): boolean {
    return writeQuorum === 0 || this.#quorums.isStoredBy(writeQuorum, index);
  }

  keep(origin: Origin, batch: Batch, reply: Buffer | string, sinceMs: number): void {
    this.#kept.push({ origin, batch, reply, index: this.#applyingIndex, sinceMs });
  }

  /** Writes the replies that are ready. Those buffered before `cutoffMs`, in monotonic ms, become errors. */
  release(cutoffMs: number): void {
    if (this.#kept.length === 0) return;
    const kept = this.#kept;
    this.#kept = [];
    for (const each of kept) {
      const { origin, batch, index, reply, sinceMs } = each;
      const isLate = sinceMs < cutoffMs;
      if (origin.isGone) continue;
      if (!isLate && !(areEarlierRepliesSent(batch) && this.#isStored(batch, index))) {
        this.#kept.push(each);
        continue;
      }
      if (typeof reply === "string" && areEarlierRepliesSent(batch)) {
        reportRefusal(origin, reply);
        continue;
      }
      if (isLate || typeof reply === "string") origin.out.error(underReplicated);
      else origin.out.raw(reply);
      origin.answered();
    }
  }
}

/** Tells an origin that this shard does not serve the slots of its blocking command. */
export function reportRefusal(origin: Origin, error: string): void {
  if (origin.refused !== undefined) origin.refused(error);
  else {
    origin.out.error(error);
    origin.answered();
  }
}

/** Whether the commands before the blocked one have been answered. */
function areEarlierRepliesSent({ replies }: Batch): boolean {
  return replies !== "buffered";
}
