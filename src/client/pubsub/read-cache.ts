import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Command } from "../api/commands.ts";
import type { OperationOptions } from "../api/keyspace.ts";
import type { Connection } from "../connection/connection.ts";
import { ConnectionError } from "../errors.ts";
import { keepListening, type Listening } from "./listening.ts";

/** The replies to reads of one key, by their words. */
type Copies = Map<string, string | number | null>;

/**
 * Keeps copies of what the client reads, until the server tells that a key has changed (CLIENT TRACKING). All reads that are kept go over
 * one connection, which also brings those messages, so a message always comes behind the reply that it concerns. Without that
 * connection nothing is kept, and reads go their usual way.
 *
 * A read may only leave its reply in the `Copies` that were there when it began. Whatever changes a key takes them away, so a reply
 * that was on its way meanwhile is not kept.
 */
export class ReadCache {
  readonly #client: Listening;
  readonly #signal: AbortSignal;
  /** By key. The one that was made first comes first. */
  readonly #keys: Map<string, Copies> = new Map();
  #bytes = 0;
  #connection: Connection | undefined;
  #isRunning = false;
  readonly #clock: Pick<Clock, "nextTurn">;
  /** Reads that were answered from copies in this turn of the event loop. */
  #answered = 0;

  constructor(client: Listening, signal: AbortSignal, clock: Pick<Clock, "nextTurn">) {
    this.#client = client;
    this.#signal = signal;
    this.#clock = clock;
  }

  /** The reply to a read from a copy, or from the server; undefined if the read has to go its usual way. */
  async read(command: Command<unknown>, options: OperationOptions = {}): Promise<Reply | undefined> {
    const { words, bulkForm } = command;
    const { consistency, r, maxLag, signal, timeout } = options;
    this.#start();
    const [name, key, ...others] = words;
    const isPlain = consistency === undefined && r === undefined && maxLag === undefined && !signal?.aborted;
    // Bytes that are not UTF-8 would be told as other text than they were asked for.
    const isText = typeof key === "string" && !/\p{Surrogate}/u.test(key) && bulkForm !== "bytes";
    const connection = this.#connection;
    if (connection === undefined || !isPlain || !isText || !kept.has(String(name).toUpperCase()))
      return undefined;
    if (others.some((word) => typeof word === "object")) return undefined;
    const asked = [name, ...others].join("\0");
    const copies = this.#copiesOf(key);
    const copy = copies.get(asked);
    if (copy !== undefined) {
      // A loop that reads a copy until it changes would never let the event loop bring the message of the change. So after many
      // copies in one turn, reads wait for the next one.
      if (this.#answered++ === 0)
        this.#clock.nextTurn(() => {
          this.#answered = 0;
        });
      if (this.#answered < limits.clientCopiesPerTurn) return copy;
      await new Promise<void>((resolve) => this.#clock.nextTurn(resolve));
      return this.read(command, options);
    }
    try {
      const reply = await connection.call(words, {
        signal,
        ...(timeout !== undefined && { deadlineMs: timeout }),
      });
      // The usual way knows what to do about an error.
      if (reply instanceof ReplyError) return undefined;
      if (this.#keys.get(key) === copies && isSimple(reply)) this.#keep(copies, asked, reply);
      return reply;
    } catch (error) {
      if (!(error instanceof ConnectionError)) throw error;
      return undefined;
    }
  }

  /** The client has sent a write, which may have been carried out: its next read sees that. */
  wrote({ kind, words }: Command<unknown>): void {
    const name = String(words[0]);
    if (/^s?publish$/i.test(name)) return;
    if (kind !== "write" || words.length < 2 || changesOthers.test(name)) this.clear();
    else for (const word of words) this.#drop(textOf(word));
  }

  clear(): void {
    this.#keys.clear();
    this.#bytes = 0;
  }

  /** Begins to listen at the first read. */
  #start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    keepListening(this.#client, this.#signal, {
      bulkForm: "text",
      pushed: ([kind, keys]) => {
        if (kind !== "invalidate") return;
        if (keys === null) this.clear();
        else for (const key of keys as readonly string[]) this.#drop(key);
      },
      begin: async (connection) => {
        const reply = await connection.call(["CLIENT", "TRACKING", "ON"]);
        // A server without tracking: nothing is kept.
        if (!(reply instanceof ReplyError) && connection.protocol === 3) this.#connection = connection;
      },
      broken: () => {
        this.#connection = undefined;
        this.clear();
      },
    }).catch(() => {
      // The server refuses this client, which the usual reads tell their callers. The next read tries again.
      this.#isRunning = false;
    });
  }

  #copiesOf(key: string): Copies {
    const known = this.#keys.get(key);
    if (known !== undefined) return known;
    const copies: Copies = new Map();
    this.#keys.set(key, copies);
    this.#bytes += copyBytes + key.length;
    return copies;
  }

  #keep(copies: Copies, asked: string, reply: string | number | null): void {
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

/** Reads of one key whose replies are short and change only with the key. */
const kept: ReadonlySet<string> = new Set(
  "GET EXISTS STRLEN HGET HEXISTS HLEN LLEN LINDEX SCARD SISMEMBER ZCARD ZSCORE ZRANK".split(" "),
);

/** Writes that may change keys which they do not name. */
const changesOthers = /^(?:eval|fcall|flush|swapdb|lease|lock|etcd|if)/i;

function isSimple(reply: Reply): reply is string | number | null {
  return reply === null || typeof reply === "string" || typeof reply === "number";
}

function sizeOf(asked: string, reply: string | number | null): number {
  return copyBytes + asked.length + (typeof reply === "string" ? reply.length : 0);
}

function textOf(word: RequestArgument): string {
  return word instanceof Uint8Array ? Buffer.from(word).toString() : String(word);
}

/** Memory of a copy beside its text. */
const copyBytes = 200;
