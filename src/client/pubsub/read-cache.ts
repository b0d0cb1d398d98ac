import { isUint8Array } from "node:util/types";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Command } from "../api/commands.ts";
import { emitWarning } from "../api/events.ts";
import type { OperationOptions } from "../api/runner.ts";
import type { Connection } from "../connection/connection.ts";
import { ConnectionError } from "../errors.ts";
import { definitionOf } from "../operations/definitions.ts";
import { keepListening, type Listening } from "./listening.ts";

/** The cached replies for one key, indexed by command name and remaining arguments. */
type CachedReplies = Map<string, string | number | null>;

/** What the cache needs to know about shards. A member sends invalidations only for the keys of its own. */
export interface CacheShards {
  /** Returns the first slot of the shard that owns a command's key. */
  firstSlotOf(words: readonly RequestArgument[]): number;
  /** Called when a member has invalidated all keys, which it does after a split. */
  flushed(firstSlot: number): void;
}

const oneShard: CacheShards = { firstSlotOf: () => 0, flushed() {} };

/**
 * A client-side read cache that the server invalidates (CLIENT TRACKING). The cached reads of a shard use the connection
 * that also receives the invalidations, so an invalidation always arrives after the reply that it affects.
 * While that connection is down, nothing is cached and reads take the normal path.
 *
 * A read may store its reply only in the `CachedReplies` map that existed when it started. Any change to the
 * key discards that map, so a reply that was in flight during the change is not cached.
 */
export class ReadCache {
  readonly #client: Listening;
  readonly #signal: AbortSignal;
  /** The cached replies by key, oldest first. */
  readonly #keys: Map<string, CachedReplies> = new Map();
  #bytes = 0;
  /** The tracking connection of each shard that has been read, by first slot; undefined while it is down. */
  readonly #connections = new Map<number, Connection | undefined>();
  readonly #shards: CacheShards;
  readonly #clock: Pick<Clock, "nextTurn">;
  /** The number of cache hits in this event loop iteration. */
  #hitsThisIteration = 0;

  constructor(
    client: Listening,
    signal: AbortSignal,
    clock: Pick<Clock, "nextTurn">,
    shards: CacheShards = oneShard,
  ) {
    this.#shards = shards;
    this.#client = client;
    this.#signal = signal;
    this.#clock = clock;
  }

  /**
   * Serves a read from the cache, or fetches and caches it. Resolves with undefined if the read must take the
   * normal path.
   */
  async read(command: Command<unknown>, options: OperationOptions = {}): Promise<Reply | undefined> {
    const { words, bulkForm } = command;
    const { consistency, r, maxLag, signal, timeout } = options;
    const slot = this.#shards.firstSlotOf(words);
    if (!this.#connections.has(slot)) this.#start(slot);
    const [name, key, ...others] = words;
    const isPlain = consistency === undefined && r === undefined && maxLag === undefined && !signal?.aborted;
    // Do not cache keys that are not valid Unicode: their invalidations would decode to a different string.
    const isText = typeof key === "string" && !/\p{Surrogate}/u.test(key) && bulkForm !== "bytes";
    const connection = this.#connections.get(slot);
    if (connection === undefined || !isPlain || !isText || !definitionOf(words)?.isCacheable)
      return undefined;
    if (others.some((word) => typeof word === "object")) return undefined;
    const asked = [name, ...others].join("\0");
    const copies = this.#copiesOf(key);
    const copy = copies.get(asked);
    if (copy !== undefined) {
      // A loop that polls a cached value would starve the event loop and never receive the invalidation. So
      // after many hits in one iteration, reads wait for the next one.
      if (this.#hitsThisIteration++ === 0)
        this.#clock.nextTurn(() => {
          this.#hitsThisIteration = 0;
        });
      if (this.#hitsThisIteration < limits.clientCopiesPerTurn) return copy;
      await new Promise<void>((resolve) => this.#clock.nextTurn(resolve));
      return this.read(command, options);
    }
    try {
      const reply = await connection.call(words, {
        signal,
        ...(timeout !== undefined && { deadlineMs: timeout }),
      });
      // Leave error handling to the normal path.
      if (reply instanceof ReplyError) return undefined;
      if (this.#keys.get(key) === copies && isSimple(reply)) this.#keep(copies, asked, reply);
      return reply;
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      return undefined;
    } finally {
      // Eviction runs only when a reply is stored, so the entries of failed reads would accumulate.
      if (copies.size === 0 && this.#keys.get(key) === copies) this.#drop(key);
    }
  }

  /**
   * Invalidates the keys that this client's own write may have changed, so that its next read sees the write.
   */
  wrote({ kind, words }: Command<unknown>): void {
    const definition = definitionOf(words);
    if (definition?.publishes !== undefined) return;
    const namesAllKeys = definition?.isWrite && (definition.script ?? definition.reaches) === undefined;
    if (kind === "write" && namesAllKeys) for (const word of words) this.#drop(textOf(word));
    else this.clear();
  }

  clear(): void {
    this.#keys.clear();
    this.#bytes = 0;
  }

  /** Opens the tracking connection to the shard that begins at `slot`. */
  #start(slot: number): void {
    this.#connections.set(slot, undefined);
    keepListening(this.#client, this.#signal, {
      slot,
      // A busy member sends no invalidations while other members may accept writes, so do not wait for it.
      isTimeCritical: true,
      bulkForm: "text",
      pushed: ([kind, keys]) => {
        if (kind !== "invalidate") return;
        if (keys === null) {
          this.clear();
          this.#shards.flushed(slot);
        } else for (const key of keys as readonly string[]) this.#drop(key);
      },
      begin: async (connection) => {
        const reply = await connection.call(["CLIENT", "TRACKING", "ON"]);
        if (reply instanceof ReplyError)
          emitWarning(
            `reads are not cached: allow CLIENT TRACKING, or remove the option cache: ${reply.message}`,
          );
        else if (connection.protocol === 3) this.#connections.set(slot, connection);
      },
      broken: () => {
        this.#connections.set(slot, undefined);
        this.clear();
      },
    }).catch(() => {
      // The server has rejected this client. Normal reads report that to their callers, and the next read
      // retries.
      this.#connections.delete(slot);
    });
  }

  #copiesOf(key: string): CachedReplies {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    const copies: CachedReplies = new Map();
    this.#keys.set(key, copies);
    this.#bytes += copyBytes + key.length;
    return copies;
  }

  #keep(copies: CachedReplies, asked: string, reply: string | number | null): void {
    if (!copies.has(asked)) this.#bytes += sizeOf(asked, reply);
    copies.set(asked, reply);
    for (const oldest of this.#keys.keys()) {
      if (this.#bytes <= limits.clientCacheBytesMax) return;
      this.#drop(oldest);
    }
  }

  #drop(key: string): void {
    const copies = this.#keys.get(key);
    if (copies === undefined) return;
    this.#keys.delete(key);
    this.#bytes -= copyBytes + key.length;
    for (const [asked, reply] of copies) this.#bytes -= sizeOf(asked, reply);
  }
}

function isSimple(reply: Reply): reply is string | number | null {
  return reply === null || typeof reply === "string" || typeof reply === "number";
}

function sizeOf(asked: string, reply: string | number | null): number {
  return copyBytes + asked.length + (typeof reply === "string" ? reply.length : 0);
}

function textOf(word: RequestArgument): string {
  return isUint8Array(word) ? Buffer.from(word).toString() : String(word);
}

/** The estimated memory overhead of a cache entry. */
const copyBytes = 200;
