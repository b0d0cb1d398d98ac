import { systemRandom } from "../../platform/random.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { pairs } from "../api/collection.ts";
import { type Command, evaluate, type Key, type Value } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import type { OperationOptions } from "../api/runner.ts";
import type { Script } from "../api/script.ts";
import { readEntries, type StreamEntry } from "../api/stream.ts";
import type { KvClientError } from "../errors.ts";
import { consumerNameOf } from "../jobs/consumer-name.ts";
import { Claims } from "./claims.ts";
import { createGroup, release } from "./group-scripts.ts";
import { Interruptions, isRetryable, lacksSpace } from "./interruptions.ts";
import { type Coordinator, either, pauseAfter } from "./keys.ts";
import type { PlainReturns } from "./plain-returns.ts";

/** The options that both forms of `consume` have. */
export interface MemberOptions {
  readonly takeOver?: number;
  /** Aborting this signal stops the consumer without an error. */
  readonly signal?: AbortSignal;
  /**
   * Called once per interruption, when the cluster is unavailable or too full for the consumer to proceed. The consumer
   * resumes automatically. By default, a lack of space, or an outage that delays the end of a job, is a process warning.
   */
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
  readonly name: string;
  readonly takeOverMs: number;
  readonly claims: Claims;
  readonly interruptions: Interruptions;
  /** When a request last resumed after an interruption long enough to prevent a renewal, in monotonic milliseconds. */
  resumedMs: number = Number.NEGATIVE_INFINITY;
  /** Set if the consumer cannot execute scripts. */
  plainReturns: PlainReturns | undefined;
  #prepare: (() => Promise<void>) | undefined;
  readonly #client: Coordinator;
  readonly #stop: AbortSignal;
  /** Whether the group may still have to be created. */
  #lacksGroup = true;
  /** The error with which a full store has refused to create the group, which may exist anyway. */
  #groupRefusal: unknown;
  /** Whether a failed or canceled request may have assigned entries to this consumer. */
  #mayHaveUnseen = false;
  #readCanceler = new AbortController();
  /** Aborted by `cancelRead`, and when the consumer stops. */
  #readSignal: AbortSignal;

  constructor(client: Coordinator, stream: Key, group: string, options: MemberOptions) {
    const { takeOver = 60_000, signal, onInterrupted } = options;
    this.interruptions = new Interruptions(group, onInterrupted);
    this.#client = client;
    this.stream = prefixed(client.prefix, stream);
    this.group = group;
    this.name = consumerNameOf(client.origin, systemRandom.bytes(8).toString("hex"));
    this.takeOverMs = takeOver;
    this.claims = new Claims(client, takeOver);
    this.#stop = either(client.signal, signal);
    this.#readSignal = either(this.#stop, this.#readCanceler.signal);
  }

  get isStopped(): boolean {
    return this.#stop.aborted;
  }

  /** `prepare` is retried like a fetch, and has succeeded before the group is created or any entry is assigned. */
  join(prepare: () => Promise<void>): void {
    this.#prepare = prepare;
    this.#stop.addEventListener("abort", this.#onStop);
  }

  async leave(): Promise<void> {
    this.#stop.removeEventListener("abort", this.#onStop);
    await this.release().catch(() => {});
  }

  /** Returns this consumer's entries to the group, except for those that the application has received. */
  release(): Promise<unknown> {
    if (this.plainReturns !== undefined) return this.plainReturns.release();
    const { started, hasForgotten } = this.claims;
    // An overdue entry is returned too, as after a long outage, unless the application may have received it.
    const idleMsMax = hasForgotten ? this.takeOverMs : Number.MAX_SAFE_INTEGER;
    const args = [this.group, this.name, idleMsMax, ...started];
    return this.#client.run(evaluate(release, [this.stream], args), undefined);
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
    const startMs = this.#client.monotonicMs();
    let isInterrupted = false;
    try {
      for (let failures = 0; !this.isStopped; failures++) {
        try {
          if (this.#prepare !== undefined) await this.#prepare();
          this.#prepare = undefined;
          if (this.#lacksGroup) await this.#createGroup();
          if (this.#mayHaveUnseen) await this.release().catch(rethrowIfRetryable);
          this.#mayHaveUnseen = false;
          if (isInterrupted) this.#resume(startMs);
          return await request();
        } catch (error) {
          if (this.isStopped) break;
          const lacksGroup = (error as KvClientError).code === "NOGROUP";
          if (lacksGroup) this.#lacksGroup = true;
          else if (isRetryable(error)) this.#mayHaveUnseen = true;
          else throw error;
          const cause = lacksGroup ? this.#groupRefusal : error;
          isInterrupted ||= cause !== undefined;
          if (cause !== undefined) this.interruptions.reportFetch(request, cause as KvClientError);
          await pauseAfter(this.#client, failures, this.#stop);
        }
      }
      return [];
    } finally {
      this.interruptions.end(request);
    }
  }

  /**
   * Executes an idempotent request, and retries it until the consumer is stopped if the store is unavailable or full.
   * `request` can use its argument as `Command.extendsTimeout`.
   */
  async retry<T>(request: (continuesAfter: (error: KvClientError) => boolean) => Promise<T>): Promise<T> {
    const startMs = this.#client.monotonicMs();
    let hadOutage = false;
    const continuesAfter = (error: KvClientError): boolean => {
      hadOutage ||= !lacksSpace(error);
      if (!this.isStopped) this.interruptions.reportOutcome(continuesAfter, error);
      return !this.isStopped;
    };
    try {
      for (let failures = 0; ; failures++) {
        try {
          return await request(continuesAfter);
        } catch (error) {
          if (this.isStopped || !isRetryable(error)) throw error;
          continuesAfter(error as KvClientError);
          await pauseAfter(this.#client, failures, this.#stop);
        }
      }
    } finally {
      this.interruptions.end(continuesAfter);
      if (hadOutage) this.#resume(startMs);
    }
  }

  /** Records the end of an interruption that has delayed a request since `startMs`. */
  #resume(startMs: number): void {
    const nowMs = this.#client.monotonicMs();
    if (nowMs - startMs >= this.takeOverMs / 3) this.resumedMs = nowMs;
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
    return this.#client.run(writeOf(words), undefined);
  }

  /** Creates the group, starting at the stream's first entry, unless it already exists. */
  async #createGroup(): Promise<void> {
    const words = ["XGROUP", "CREATE", this.stream, this.group, "0", "MKSTREAM"];
    this.#groupRefusal = undefined;
    await this.write(...words).catch(async (error: KvClientError) => {
      if (error.code === "BUSYGROUP") return;
      if (!lacksSpace(error)) throw error;
      // A full store rejects the command even if the group exists, and needs consumers to drain it.
      if (!(await this.#createGroupInFullStore(words))) this.#groupRefusal = error;
    });
    this.#lacksGroup = false;
  }

  /**
   * Tries a script and then, since scripts may be denied, a transaction in the form that finishes a job. Resolves with
   * whether the group is known to exist.
   */
  async #createGroupInFullStore(create: readonly RequestArgument[]): Promise<boolean> {
    const { stream, group } = this;
    const exists = (creating: Promise<unknown>): Promise<boolean> =>
      creating.then(
        () => true,
        (error: KvClientError) => error.code === "BUSYGROUP",
      );
    if (await exists(this.#client.run(evaluate(createGroup, [stream], [group]), undefined))) return true;
    const transaction = [["XACK", stream, group, "0-0"], ["IF", stream, "VERSION", ">=", 0], create];
    return exists(this.#client.runAll(transaction.map(writeOf), undefined));
  }
}

function writeOf(words: readonly RequestArgument[]): Command<Reply> {
  return { kind: "write", words, convert: (reply) => reply };
}

function rethrowIfRetryable(error: unknown): void {
  if (isRetryable(error)) throw error;
}
