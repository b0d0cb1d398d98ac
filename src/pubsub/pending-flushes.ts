import type { Clock, Timer } from "../platform/clock.ts";

/** How long a flush waits for those of the other shards. It allows for a slow commit, and bounds how long a cache is stale. */
const waitMsMax = 250;

type Report = (isComplete: boolean, dbs: ReadonlySet<number>) => void;

/** Combines the flushes that one FLUSHALL or FLUSHDB causes in all shards. */
export class PendingFlushes {
  readonly #clock: Clock;
  readonly #report: Report;
  /** The number of unreported flushes, by shard. */
  readonly #counts = new Map<number, number>();
  /** The databases of those flushes. */
  readonly #dbs = new Set<number>();
  #timer: Timer | undefined;

  /** `report` is called when all shards have flushed, or after `waitMsMax` if only some have. */
  constructor(clock: Clock, report: Report) {
    this.#clock = clock;
    this.#report = report;
  }

  add(shard: number, shardCount: number, dbs: ReadonlySet<number>): void {
    for (const db of dbs) this.#dbs.add(db);
    const counts = this.#counts;
    counts.set(shard, (counts.get(shard) ?? 0) + 1);
    if (counts.size >= shardCount) this.#finish(1);
    if (counts.size > 0) this.#timer ??= this.#clock.after(waitMsMax, () => this.stopWaiting());
  }

  stopWaiting(): void {
    if (this.#counts.size > 0) this.#finish(Number.POSITIVE_INFINITY);
  }

  #finish(flushesPerShard: number): void {
    for (const [shard, count] of this.#counts)
      if (count > flushesPerShard) this.#counts.set(shard, count - flushesPerShard);
      else this.#counts.delete(shard);
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#report(flushesPerShard === 1, this.#dbs);
    if (this.#counts.size === 0) this.#dbs.clear();
  }
}
