import type { ClientShard } from "../cluster/shards.ts";
import { KvClientError } from "../errors.ts";
import type { Operation } from "./operation.ts";
import { type Opening, WriteNumbering } from "./session.ts";

/** The write sessions of a client, one for each shard that it writes to. A number returns to the one that issued it. */
export class ShardSessions {
  readonly #open: (shard: ClientShard) => Opening;
  readonly #nowMs: () => number;
  readonly #ready: (write: Operation) => void;
  readonly #byShard = new Map<ClientShard, WriteNumbering<Operation>>();
  /** The value of `ClientShard.merges` at the last write. */
  readonly #merges = new WeakMap<ClientShard, number>();

  /** `ready` is called when a write has been assigned a sequence number, or does not need one. */
  constructor(open: (shard: ClientShard) => Opening, nowMs: () => number, ready: (write: Operation) => void) {
    this.#open = open;
    this.#nowMs = nowMs;
    this.#ready = ready;
  }

  idIn(shard: ClientShard): number | bigint | undefined {
    return this.#byShard.get(shard)?.current?.id;
  }

  /** Assigns a sequence number in the shard's session, and calls `ready`. Fails the write if none can be opened. */
  number(write: Operation, shard: ClientShard): void {
    const numbering = this.#byShard.get(shard) ?? this.#create(shard);
    // Another shard has opened the session, because this one was not reachable yet.
    if (numbering.isGuest && shard.cluster.healthy.length > 0) numbering.lost(numbering.current!);
    // A session from before a merge may end at its first write to the new slots, even with other writes in doubt.
    if (shard.merges > 0 && shard.merges !== this.#merges.get(shard)) {
      this.#merges.set(shard, shard.merges);
      if (numbering.current !== undefined) numbering.lost(numbering.current);
    }
    write.numberedIn = shard;
    numbering.number(write);
  }

  /** The error that explains why a write is still queued for a number. */
  lastErrorFor(write: Operation): Error | undefined {
    return this.#of(write).lastError;
  }

  /** Removes a write from the queue for a number, if it is queued. */
  leave(write: Operation): void {
    if (write.isQueued) this.#of(write).leave(write);
  }

  /** Releases the number of a write that has finished or was definitely not applied, if it has one. */
  release(write: Operation): void {
    const { number } = write;
    if (number === undefined) return;
    write.number = undefined;
    this.#of(write).release(number);
  }

  /** Discards a write's number and its session, which the server no longer knows. */
  lost(write: Operation): void {
    const { session } = write.number!;
    write.number = undefined;
    this.#of(write).lost(session);
  }

  #of(write: Operation): WriteNumbering<Operation> {
    return this.#byShard.get(write.numberedIn!)!;
  }

  #create(shard: ClientShard): WriteNumbering<Operation> {
    const failed = (write: Operation, error: Error): void =>
      write.fail(
        error instanceof KvClientError
          ? error
          : new KvClientError("ERR", error.message, "no", { cause: error }),
      );
    const numbering = new WriteNumbering(() => this.#open(shard), this.#nowMs, this.#ready, failed);
    this.#byShard.set(shard, numbering);
    return numbering;
  }
}
