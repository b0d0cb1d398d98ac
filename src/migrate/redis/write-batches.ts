import { limits } from "../../base/limits.ts";
import { KvClientError } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { importScript } from "../../protocol/commands/import-script.ts";
import { keySlot } from "../../protocol/key-slot.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import { RefusedRetry } from "../../remote/cluster-client.ts";
import type { ClusterKeys } from "../cluster-keys.ts";
import type { InFlightWrites } from "../in-flight-writes.ts";

/** The replacement of one key with a string (SET) or a DUMP payload (RESTORE). */
export interface KeyWrite {
  readonly command: "SET" | "RESTORE";
  readonly key: Buffer;
  readonly value: Buffer;
  /** The expiry time in Unix milliseconds, or 0 for no TTL. */
  readonly deadline: number;
  /**
   * Called once, unless the outcome of the batch is unknown. If the key was not written, it must write the key
   * separately and report any error.
   */
  readonly settle: (isWritten: boolean) => Promise<void> | void;
}

interface Batch {
  readonly db: number;
  /** The shards by which the keys were grouped. */
  readonly shards: readonly ShardInfo[];
  readonly writes: KeyWrite[];
  bytes: number;
}

/** The limits of a batch, which keep the destination busy for a few milliseconds at most. */
const keysMax = { SET: 1_024, RESTORE: 128 } as const;
const payloadBytesMax = 16_384; // 16 KiB
/** Longer values are written separately, which saves copying them into the script. */
const valueBytesMax = { SET: 16_384, RESTORE: 4_096 } as const;
/** If a batch of this size fails completely, the cause is not in its keys. */
const conclusiveKeys = 16;

/**
 * Combines the writes of small keys. A batch is one call of `importScript`, so it is applied exactly once like any other
 * write. The keys that it has not written are returned to the caller. If its outcome is unknown, `inFlight` fails.
 */
export class WriteBatches {
  readonly #cluster: ClusterKeys;
  readonly #inFlight: InFlightWrites;
  /** The unsent batches, by `#groupOf`. */
  readonly #open = new Map<number, Batch>();
  /** Empty until the destination rejects a batch that spans shards. */
  #shards: readonly ShardInfo[] = [];
  /** The commands for which the destination rejects batches, for example because it requires keys of one slot. */
  readonly #rejected = new Set<KeyWrite["command"]>();
  #isFlushScheduled = false;

  /** Writes are tracked in `inFlight` from the time they are added. */
  constructor(cluster: ClusterKeys, inFlight: InFlightWrites) {
    this.#cluster = cluster;
    this.#inFlight = inFlight;
  }

  accepts(command: KeyWrite["command"], valueBytes: number): boolean {
    return valueBytes <= valueBytesMax[command] && !this.#rejected.has(command);
  }

  /** Adds a write, which is sent within one event loop iteration. Writes may be reordered. */
  add(db: number, write: KeyWrite): void {
    const { command, key, value } = write;
    if (!this.accepts(command, value.length)) {
      this.#inFlight.add(value.length, Promise.resolve(write.settle(false)));
      return;
    }
    const group = this.#groupOf(db, write);
    let batch = this.#open.get(group);
    if (batch === undefined) {
      batch = { db, shards: this.#shards, writes: [], bytes: 0 };
      this.#open.set(group, batch);
      if (!this.#isFlushScheduled) this.#inFlight.add(0, this.#flushSoon());
    }
    batch.writes.push(write);
    batch.bytes += key.length + value.length;
    const bytesMax = command === "SET" ? limits.importPartBytes : payloadBytesMax;
    if (batch.writes.length === keysMax[command] || batch.bytes >= bytesMax) this.#flush(group, batch);
  }

  /** Returns a number that is equal for writes that may be in one batch. Only database 0 is split into shards. */
  #groupOf(db: number, { command, key, deadline }: KeyWrite): number {
    const slot = db === 0 && this.#shards.length > 0 ? ownerOf(this.#shards, keySlot(key))!.first : 0;
    return (slot * limits.databasesMax + db) * 4 + (command === "SET" ? 0 : 2) + (deadline === 0 ? 0 : 1);
  }

  async #flushSoon(): Promise<void> {
    this.#isFlushScheduled = true;
    await new Promise<void>((resolve) => systemClock.nextTurn(resolve));
    this.#isFlushScheduled = false;
    for (const [group, batch] of this.#open) this.#flush(group, batch);
  }

  #flush(group: number, batch: Batch): void {
    this.#open.delete(group);
    this.#inFlight.add(batch.bytes, this.#write(batch), batch.writes.length);
  }

  async #write(batch: Batch): Promise<void> {
    const { writes } = batch;
    const failed = new Set(writes.length === 1 ? [0] : await this.#send(batch));
    const retries: Promise<void>[] = [];
    for (let i = 0; i < writes.length; i++) {
      const retry = writes[i]!.settle(failed.size === 0 || !failed.has(i));
      if (retry !== undefined) retries.push(retry);
    }
    await Promise.all(retries);
  }

  /** Resolves with the indexes of the writes that were not applied. */
  async #send({ db, shards, writes }: Batch): Promise<Iterable<number>> {
    const { command, deadline } = writes[0]!;
    const words: RequestArgument[] = ["EVAL", importScript, writes.length];
    for (const { key } of writes) words.push(key);
    words.push(command);
    for (const { value } of writes) words.push(value);
    if (deadline !== 0) for (const write of writes) words.push(write.deadline);
    this.#cluster.writtenDatabases.add(db);
    const reply = await this.#cluster.call(db, words);
    // Separate writes would have new sequence numbers, so the server could not detect them as duplicates.
    if (reply instanceof RefusedRetry || (reply instanceof ReplyError && reply.code === "UNKNOWN_OUTCOME"))
      throw new KvClientError(
        "UNKNOWN_OUTCOME",
        `${this.#cluster.name} did not confirm a batch of keys (${reply.message}): run the import again`,
        "maybe",
      );
    const failed = reply instanceof ReplyError ? [...writes.keys()] : (reply as readonly number[]);
    const wasMisrouted = reply instanceof ReplyError && (await this.#refreshShards(shards, reply));
    if (!wasMisrouted && failed.length === writes.length && failed.length >= conclusiveKeys)
      this.#rejected.add(command);
    return failed;
  }

  /** Resolves with true if a batch has failed because the shards by which it was grouped are outdated. */
  async #refreshShards(used: readonly ShardInfo[], { code }: ReplyError): Promise<boolean> {
    if (code !== "CROSSSLOT") return false;
    if (used === this.#shards) this.#shards = await this.#cluster.shards();
    return this.#shards.map(({ first }) => first).join() !== used.map(({ first }) => first).join();
  }
}
