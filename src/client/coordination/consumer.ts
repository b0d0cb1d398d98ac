import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { pairs } from "../api/collection.ts";
import { type Key, list } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import { readEntries, type StreamEntry } from "../api/stream.ts";
import { isTransientError, type KvClientError } from "../errors.ts";
import { type Coordinator, either, pauseAfter } from "./keys.ts";

export interface ConsumeOptions {
  /**
   * The number of entries fetched at a time. Defaults to 10. Other consumers cannot receive fetched entries.
   */
  readonly count?: number;
  /**
   * The milliseconds after which an unacknowledged entry is reassigned to another consumer in the group,
   * because its consumer may have died. Defaults to 60_000. Set it higher than the time needed to process
   * `count` entries.
   */
  readonly takeOver?: number;
  /** Aborting this signal ends the iteration without an error. */
  readonly signal?: AbortSignal;
}

/** A stream entry that has been delivered to this consumer for processing. */
export interface Task<T> extends StreamEntry<T> {
  /**
   * Acknowledges the entry. If that does not happen within `takeOver` milliseconds, it is reassigned to
   * another consumer.
   */
  done(): Promise<void>;
}

/** One consumer in a stream's consumer group. See `KvClient.consume`. */
export class Consumer<T> {
  readonly #client: Coordinator;
  readonly #stream: Key;
  readonly #group: string;
  readonly #name: string;
  readonly #count: number;
  readonly #takeOverMs: number;
  readonly #signal: AbortSignal;
  /** Whether the group may still have to be created. */
  #lacksGroup = true;
  /**
   * When to next scan for other consumers' overdue entries. `#cursor` is the ID at which that scan resumes.
   */
  #nextClaimMs = 0;
  #cursor = "0-0";

  /** `name` must be unique among the group's consumers. */
  constructor(client: Coordinator, stream: Key, group: string, name: string, options: ConsumeOptions) {
    const { count = 10, takeOver = 60_000, signal } = options;
    this.#client = client;
    this.#stream = prefixed(client.prefix, stream);
    this.#group = group;
    this.#name = name;
    this.#count = count;
    this.#takeOverMs = takeOver;
    this.#signal = either(client.signal, signal);
  }

  async *tasks(): AsyncGenerator<Task<T>, void, undefined> {
    try {
      while (!this.#signal.aborted)
        for (const entry of await this.#fetch()) {
          if (this.#signal.aborted) return;
          yield { ...entry, done: () => this.#write("XACK", this.#stream, this.#group, entry.id) };
        }
    } finally {
      await this.#leave().catch(() => {});
    }
  }

  /** Fetches the next entries, retrying transient errors until a member responds. */
  async #fetch(): Promise<readonly StreamEntry<T>[]> {
    for (let failures = 0; !this.#signal.aborted; failures++) {
      try {
        if (this.#lacksGroup) await this.#makeGroup();
        const late = this.#client.monotonicMs() < this.#nextClaimMs ? [] : await this.#lateEntries();
        return late.length > 0 ? late : await this.#newEntries();
      } catch (error) {
        if (this.#signal.aborted) break;
        if ((error as KvClientError).code === "NOGROUP") this.#lacksGroup = true;
        else if (!isTransientError(error)) throw error;
        await pauseAfter(this.#client, failures, this.#signal);
      }
    }
    return [];
  }

  /** Creates the group, starting at the stream's first entry, unless it already exists. */
  async #makeGroup(): Promise<void> {
    await this.#write("XGROUP", "CREATE", this.#stream, this.#group, "0", "MKSTREAM").catch(
      (error: KvClientError) => {
        if (error.code !== "BUSYGROUP") throw error;
      },
    );
    this.#lacksGroup = false;
  }

  /** Claims up to `count` entries that have been pending for longer than `takeOver` (XAUTOCLAIM). */
  async #lateEntries(): Promise<readonly StreamEntry<T>[]> {
    const late = [this.#stream, this.#group, this.#name, this.#takeOverMs, this.#cursor];
    const [cursor, entries] = await this.#client.run(
      { kind: "write", words: ["XAUTOCLAIM", ...late, "COUNT", this.#count], convert: list },
      undefined,
    );
    this.#cursor = String(cursor);
    // The scan is complete. Schedule the next one.
    if (this.#cursor === "0-0") this.#nextClaimMs = this.#client.monotonicMs() + this.#takeOverMs / 2;
    return readEntries<T, "text">(entries!);
  }

  /** Blocks for new entries on a dedicated connection. */
  async #newEntries(): Promise<readonly StreamEntry<T>[]> {
    const signal = this.#signal;
    const connection = await this.#client.acquire({ signal });
    try {
      const untilClaim = Math.ceil(this.#nextClaimMs - this.#client.monotonicMs());
      const waitMs = Math.max(1, Math.min(blockMs, untilClaim));
      const wait = ["COUNT", this.#count, "BLOCK", waitMs, "STREAMS", this.#stream, ">"];
      const words = ["XREADGROUP", "GROUP", this.#group, this.#name, ...wait];
      const reply = await connection.send(words, { timeout: waitMs + graceMs, signal });
      return reply === null ? [] : readEntries<T, "text">(pairs(reply)[0]![1]!);
    } finally {
      connection.release();
    }
  }

  /**
   * Removes this consumer from its group, unless it has pending entries for another consumer to claim. A
   * script makes this atomic, because an abandoned read may still assign it an entry.
   */
  async #leave(): Promise<void> {
    const words = ["EVAL", removal, 1, this.#stream, this.#group, this.#name];
    await this.#client.run({ kind: "harmless", words, convert: () => {} }, undefined);
  }

  #write(...words: readonly RequestArgument[]): Promise<void> {
    return this.#client.run({ kind: "write", words, convert: () => {} }, undefined);
  }
}

const removal = `
if #redis.call('XPENDING', KEYS[1], ARGV[1], '-', '+', 1, ARGV[2]) > 0 then return 0 end
return redis.call('XGROUP', 'DELCONSUMER', KEYS[1], ARGV[1], ARGV[2])`;

/** The BLOCK timeout of each read. It bounds how long an unresponsive member goes unnoticed. */
const blockMs = 5_000;
const graceMs = 2_000;
