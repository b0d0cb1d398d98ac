import type { Replica } from "../../replica/contract.ts";
import { foreignSizeOf } from "../../replica/own-keys.ts";

/**
 * The memory that a member is about to release after a split: the other shard's keys, and then the gaps that they
 * leave. Its share of the container is already the smaller one, so counting this would reject writes or evict keys.
 */
export class SplitSurplus {
  readonly #replica: Replica;
  #bytes = 0;
  /** The highest slot of the shard at the last measurement; -1 if it had no keys to delete. */
  #measuredLast = -1;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  /** Returns the surplus at the last tick, or now if a split has happened since. */
  measure(): number {
    const { sweepAt, last } = this.#replica.store.shard.ownership;
    // A new shard gets its first writes before the next tick, so measure now.
    if (sweepAt !== undefined && last !== this.#measuredLast) this.tick();
    return this.#bytes;
  }

  tick(): void {
    const { store } = this.#replica;
    const { sweepAt, last } = store.shard.ownership;
    this.#measuredLast = sweepAt === undefined ? -1 : last;
    if (sweepAt === undefined && this.#bytes === 0) return;
    const bytes = foreignSizeOf(this.#replica).bytes + store.gapBytes;
    // Defragmentation pauses during snapshots and leaves some gaps, so these stay exempt until they are freed or filled.
    this.#bytes = sweepAt === undefined ? Math.min(bytes, this.#bytes) : bytes;
  }
}
