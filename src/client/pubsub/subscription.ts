import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Bulk } from "../api/commands.ts";
import { type Prefix, patternUnder, prefixed, unprefixed } from "../api/prefix.ts";
import type { As } from "../api/runner.ts";
import { either } from "../coordination/keys.ts";
import { KvClientError } from "../errors.ts";
import { commandError, readiness } from "../operations/failed-call.ts";
import { waitAwake } from "../operations/timeout.ts";
import { keepListening, type Listening, subscribe } from "./listening.ts";

export interface SubscribeOptions extends As {
  /** Treats the channel names as patterns, such as "news.*". */
  readonly pattern?: boolean;
  /** Aborting this signal ends the subscription and its iteration without an error. */
  readonly signal?: AbortSignal;
}

/** A Pub/Sub message. */
export interface Message<V = string> {
  readonly channel: string;
  readonly message: V;
}

type Next<V> = IteratorResult<Message<V>, undefined>;

interface Taker<V> {
  readonly resolve: (next: Next<V>) => void;
  readonly reject: (error: Error) => void;
}

/**
 * An async iterator over the messages of one or more channels. It subscribes when constructed, and
 * resubscribes on another member if the connection breaks; messages published in between are lost. Messages
 * are buffered until they are consumed.
 */
export class Subscription<V extends Bulk = string> implements AsyncIterableIterator<Message<V>, undefined> {
  /**
   * Resolves when the subscription is active, so that later messages are received. Rejects if the server
   * rejects it.
   */
  readonly ready: Promise<void>;
  readonly #client: Listening;
  readonly #prefix: Prefix;
  readonly #words: readonly RequestArgument[];
  readonly #as: "text" | "bytes";
  readonly #end = new AbortController();
  readonly #signal: AbortSignal;
  readonly #waiting = new Fifo<Message<V>>();
  #waitingBytes = 0;
  readonly #takers = new Fifo<Taker<V>>();
  #error: Error | undefined;

  constructor(
    client: Listening & { readonly signal: AbortSignal },
    prefix: Prefix,
    names: readonly string[],
    options: SubscribeOptions,
  ) {
    if (names.length === 0) throw new KvClientError("ERR", "subscribe() takes at least one channel");
    const { as = "text", pattern = false, signal } = options;
    this.#client = client;
    this.#as = as;
    this.#prefix = prefix;
    this.#words = pattern
      ? ["PSUBSCRIBE", ...names.map((name) => patternUnder(prefix, name))]
      : ["SUBSCRIBE", ...names.map((name) => prefixed(prefix, name))];
    this.#signal = either(client.signal, signal, this.#end.signal);
    const begun = new Promise<void>((resolve, reject) => {
      this.#run(resolve).then(resolve, (error: Error) => {
        this.#error = commandError(error, this.#words);
        reject(this.#error);
        this.#settle();
      });
    });
    this.ready = readiness(begun);
  }

  next(): Promise<Next<V>> {
    return new Promise((resolve, reject) => {
      this.#takers.push({ resolve, reject });
      this.#settle();
    });
  }

  /** Ends the subscription. Exiting a `for await` loop calls this automatically. */
  return(): Promise<Next<V>> {
    this.#end.abort();
    return Promise.resolve({ done: true, value: undefined });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  async #run(begun: () => void): Promise<void> {
    const listening = keepListening(this.#client, this.#signal, {
      bulkForm: this.#as,
      pushed: (items) => this.#pushed(items),
      begin: async (connection) => {
        await subscribe(connection, this.#words, this.#as);
        begun();
      },
    });
    await waitAwake(listening, this.#signal);
    this.#settle();
  }

  #pushed(items: readonly Reply[]): void {
    const kind = String(items[0]);
    if (kind !== "message" && kind !== "pmessage") return;
    const [channel, message] = items.slice(-2) as [Bulk, V];
    this.#waiting.push({ channel: String(unprefixed(this.#prefix, channel)), message });
    this.#waitingBytes += message.length;
    if (
      this.#waitingBytes > limits.messageOutputBytesMax ||
      this.#waiting.size > limits.clientOperationsMax
    ) {
      this.#error = commandError(
        new KvClientError(
          "BUSY",
          "messages arrive faster than the loop consumes them: do less work per message, or use a stream",
        ),
        this.#words,
      );
      this.#end.abort();
    }
    this.#settle();
  }

  /**
   * Resolves pending `next` calls with buffered messages, and then with the error or the end of the
   * iteration.
   */
  #settle(): void {
    while (this.#takers.size > 0) {
      const value = this.#waiting.shift();
      if (value !== undefined) {
        this.#waitingBytes -= value.message.length;
        this.#takers.shift()!.resolve({ done: false, value });
      } else if (this.#error !== undefined) this.#takers.shift()!.reject(this.#error);
      else if (this.#signal.aborted) this.#takers.shift()!.resolve({ done: true, value: undefined });
      else return;
    }
  }
}
