import type { ShardFeeds } from "../../../pubsub/contract.ts";
import type { ShardParts, ShardTask } from "../../parts.ts";
import { type FeedConsumer, FeedReader } from "./reader.ts";

/** How long a feed stays open after its last client has left, or its shard was merged away with records in transit. */
const lingerMs = 10_000;

/** Reads one feed of every other shard, while clients of this member need it. */
export class FeedReaders implements ShardFeeds, ShardTask {
  readonly #parts: ShardParts;
  readonly #consumer: FeedConsumer;
  readonly #readers = new Map<number, FeedReader>();
  /** The readers of shards that were merged away, and when to close each. */
  readonly #ending = new Map<FeedReader, number>();
  /** Since when the feeds have been read; undefined while they are not. */
  #sinceMs: number | undefined;
  #wantedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor(parts: ShardParts, consumer: FeedConsumer) {
    this.#parts = parts;
    this.#consumer = consumer;
    parts.directory.onChange(() => this.tick());
  }

  get isComplete(): boolean {
    for (const { isStarting, isInterrupted } of this.#readers.values())
      if (isStarting || isInterrupted) return false;
    return this.#sinceMs !== undefined;
  }

  get size(): number {
    return this.#readers.size;
  }

  open(): Promise<void> | undefined {
    this.#wantedUntilMs = this.#parts.server.coarseMs + lingerMs;
    if (this.#sinceMs === undefined) this.tick();
    return this.#isStarting ? new Promise((resolve) => this.#waiting.push(resolve)) : undefined;
  }

  tick(): void {
    const { own, server } = this.#parts;
    if (this.#consumer.isWanted()) this.#wantedUntilMs = server.coarseMs + lingerMs;
    if (server.coarseMs > this.#wantedUntilMs || this.#isClosed) this.#stop();
    else if (own.isCurrent) this.#followMap();
    else for (const reader of this.#readers.values()) reader.tick(undefined);
    for (const [reader, endMs] of this.#ending) {
      if (server.coarseMs < endMs && !this.#isClosed) reader.tick(undefined);
      else {
        reader.close();
        this.#ending.delete(reader);
      }
    }
    this.#wake();
  }

  close(): void {
    this.#isClosed = true;
    this.tick();
  }

  get #isStarting(): boolean {
    for (const { isStarting } of this.#readers.values()) if (isStarting) return true;
    return false;
  }

  #followMap(): void {
    const { own, directory, server } = this.#parts;
    const isNewShard = this.#sinceMs !== undefined;
    this.#sinceMs ??= server.clock.monotonicMs();
    const { first, last } = own.state.ownership;
    // A shard that was split from this one is read only after this member has applied the release of its slots.
    const others = own.state.isSharded
      ? directory.map.filter((one) => one.shard !== own.number && (one.first < first || one.first > last))
      : [];
    for (const [number, reader] of this.#readers) {
      if (others.some(({ shard }) => shard === number)) continue;
      this.#readers.delete(number);
      this.#ending.set(reader, server.coarseMs + lingerMs);
      this.#consumer.interrupted?.();
    }
    const options = {
      consumer: this.#consumer,
      sinceMs: this.#sinceMs,
      isNewShard,
      onStarted: () => this.#wake(),
    };
    for (const { shard, members } of others) {
      if (!this.#readers.has(shard))
        this.#readers.set(shard, new FeedReader(this.#parts, { ...options, shard }));
      this.#readers.get(shard)!.tick(members);
    }
  }

  #stop(): void {
    if (this.#sinceMs === undefined) return;
    for (const reader of this.#readers.values()) reader.close();
    this.#readers.clear();
    this.#sinceMs = undefined;
  }

  #wake(): void {
    if (!this.#isStarting) for (const resolve of this.#waiting.splice(0)) resolve();
  }
}
