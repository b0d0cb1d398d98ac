import type { Origin } from "../contract.ts";
import { notStarted } from "../errors.ts";
import { noOrigin } from "../execute.ts";
import type { Batch } from "../write/batch.ts";

/** A read that has left the read queue for the batch of its origin's next write. */
export interface MovedRead {
  readonly origin: Origin;
  /** When the read arrived, in monotonic ms. */
  readonly sinceMs: number;
  /** The batch with the origin's earlier commands, if any. */
  readonly after: Batch | undefined;
  readonly batch: Batch;
  readonly item: number;
}

/** Keeps the timeout of reads that had already waited for long when they joined a batch, whose own timeout is later. */
export class MovedReads {
  readonly #reads: MovedRead[] = [];

  add(read: MovedRead): void {
    this.#reads.push(read);
  }

  /** Answers the reads that arrived before `beforeMs`: with their buffered reply if they have one, or else with an error. */
  expire(beforeMs: number): void {
    if (this.#reads.length === 0) return;
    const late: MovedRead[] = [];
    for (const read of this.#reads.splice(0)) {
      const { sinceMs, after, batch, item } = read;
      if (batch.isDone || (batch.replies === "owed" && item < batch.next)) continue;
      const isLate = sinceMs <= beforeMs && after?.isDone !== false && batch.entry !== "applying";
      (isLate ? late : this.#reads).push(read);
    }
    for (const { origin, batch, item } of late) {
      const reply = batch.buffered[item];
      batch.origins[item] = noOrigin;
      if (origin.isGone) continue;
      if (reply === undefined) origin.out.error(notStarted);
      else origin.out.raw(reply);
      origin.answered();
    }
  }
}
