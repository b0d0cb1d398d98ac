import { systemRandom } from "../../platform/random.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { pairs } from "../api/collection.ts";
import { evaluate, type Key, type Value } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import type { OperationOptions } from "../api/runner.ts";
import type { Script } from "../api/script.ts";
import { readEntries, type StreamEntry } from "../api/stream.ts";
import { isTransientError, type KvClientError } from "../errors.ts";
import { Claims } from "./claims.ts";
import { release } from "./group-scripts.ts";
import { type Coordinator, either, pauseAfter } from "./keys.ts";

/** The options that both forms of `consume` have. */
export interface MemberOptions {
  readonly takeOver?: number;
  /** Aborting this signal stops the consumer without an error. */
  readonly signal?: AbortSignal;
  /** Called once per interruption, when a request for entries has failed. The consumer resumes automatically. */
  readonly onInterrupted?: ((error: KvClientError) => void) | undefined;
}

/** The longest time for which a consumer does not look for entries that were returned or have become due. */
export const pollMs = 1_000;
/** How long a blocked read may exceed its BLOCK timeout before its node counts as unresponsive. */
const graceMs = 5_000;

/**
 * One consumer's membership in a consumer group. When the consumer stops, it returns the entries that were
 * assigned to the consumer but have not reached the application.
 */
export class GroupMember {
  /** The stream's key, including the prefix. */
  readonly stream: Key;
  readonly group: string;
  readonly name: string = systemRandom.bytes(8).toString("hex");
  readonly takeOverMs: number;
  readonly claims: Claims;
  readonly #client: Coordinator;
  readonly #stop: AbortSignal;
  readonly #onInterrupted: MemberOptions["onInterrupted"];
  /** Whether the group may still have to be created. */
  #lacksGroup = true;
  /** Whether a failed or canceled request may have assigned entries to this consumer. */
  #mayHaveUnseen = false;
  #readCanceler = new AbortController();
  /** Aborted by `cancelRead`, and when the consumer stops. */
  #readSignal: AbortSignal;

  constructor(client: Coordinator, stream: Key, group: string, options: MemberOptions) {
    const { takeOver = 60_000, signal, onInterrupted } = options;
    this.#onInterrupted = onInterrupted;
    this.#client = client;
    this.stream = prefixed(client.prefix, stream);
    this.group = group;
    this.takeOverMs = takeOver;
    this.claims = new Claims(client, takeOver);
    this.#stop = either(client.signal, signal);
    this.#readSignal = either(this.#stop, this.#readCanceler.signal);
  }

  get isStopped(): boolean {
    return this.#stop.aborted;
  }

  join(): void {
    this.#stop.addEventListener("abort", this.#onStop);
  }

  async leave(): Promise<void> {
    this.#stop.removeEventListener("abort", this.#onStop);
    await this.release().catch(() => {});
  }

  /** Returns this consumer's entries to the group, except for those that the application has received. */
  release(): Promise<unknown> {
    return this.evaluate(release, [], this.claims.started);
  }

  /**
   * Returns entries without waiting for the application's current one. It must send the request synchronously,
   * because a client that is closing accepts no more operations after its abort listeners.
   */
  readonly #onStop = (): void => void this.release().catch(() => {});

  /**
   * Executes `request`, which assigns entries to this consumer, and retries it after transient errors. Resolves
   * with no entries if the consumer is stopped.
   */
  async fetch<T>(request: () => Promise<readonly T[]>): Promise<readonly T[]> {
    let isInterrupted = false;
    for (let failures = 0; !this.isStopped; failures++) {
      try {
        if (this.#lacksGroup) await this.#createGroup();
        if (this.#mayHaveUnseen) await this.release().catch(rethrowIfRetryable);
        this.#mayHaveUnseen = false;
        return await request();
      } catch (error) {
        if (this.isStopped) break;
        if ((error as KvClientError).code === "NOGROUP") this.#lacksGroup = true;
        else if (isRetryable(error)) {
          this.#mayHaveUnseen = true;
          if (!isInterrupted) this.#onInterrupted?.(error as KvClientError);
          isInterrupted = true;
        } else throw error;
        await pauseAfter(this.#client, failures, this.#stop);
      }
    }
    return [];
  }

  /** Executes an idempotent request, and retries it after transient errors until the consumer is stopped. */
  async retry(request: () => Promise<unknown>): Promise<void> {
    for (let failures = 0; ; failures++) {
      try {
        return void (await request());
      } catch (error) {
        if (this.isStopped || !isRetryable(error)) throw error;
        await pauseAfter(this.#client, failures, this.#stop);
      }
    }
  }

  /** Blocks for up to `count` new entries on a dedicated connection, until `monotonicMs()` reaches `untilMs`. */
  async read<T>(count: number, untilMs: number): Promise<readonly StreamEntry<T>[]> {
    const signal = this.#readSignal;
    const connection = await this.#client.acquire({ signal });
    try {
      const waitMs = Math.max(1, Math.ceil(untilMs - this.#client.monotonicMs()));
      const wait = ["COUNT", count, "BLOCK", waitMs, "STREAMS", this.stream, ">"];
      const words = ["XREADGROUP", "GROUP", this.group, this.name, ...wait];
      const reply = await connection.send(words, { timeout: waitMs + graceMs, signal });
      return reply === null ? [] : readEntries<T, "text">(pairs(reply)[0]![1]!);
    } finally {
      connection.release();
    }
  }

  /** Makes a pending `read` reject. The next `fetch` returns the entries that were assigned but not received. */
  cancelRead(): void {
    this.#mayHaveUnseen = true;
    this.#readCanceler.abort();
    this.#readCanceler = new AbortController();
    this.#readSignal = either(this.#stop, this.#readCanceler.signal);
  }

  /** Executes a script of group-scripts.ts. `keys` and `args` follow those that identify this consumer. */
  evaluate<T>(
    script: Script<T>,
    keys: readonly Key[],
    args: readonly Value[],
    options?: OperationOptions,
  ): Promise<T> {
    const consumer = [this.group, this.name, this.takeOverMs];
    return this.#client.run(evaluate(script, [this.stream, ...keys], [...consumer, ...args]), options);
  }

  write(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.#client.run({ kind: "write", words, convert: (reply) => reply }, undefined);
  }

  /** Creates the group, starting at the stream's first entry, unless it already exists. */
  async #createGroup(): Promise<void> {
    await this.write("XGROUP", "CREATE", this.stream, this.group, "0", "MKSTREAM").catch(
      (error: KvClientError) => {
        // A full store rejects the command even if the group exists, and needs consumers to drain it.
        if (error.code !== "BUSYGROUP" && error.code !== "OOM") throw error;
      },
    );
    this.#lacksGroup = false;
  }
}

export function isRetryable(error: unknown): boolean {
  const { code } = error as KvClientError;
  return isTransientError(error) || code === "UNKNOWN_OUTCOME" || code === "REPLY_NOT_KEPT";
}

function rethrowIfRetryable(error: unknown): void {
  if (isRetryable(error)) throw error;
}
