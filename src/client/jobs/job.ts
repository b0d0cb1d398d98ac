import type { Reply } from "../../protocol/reply.ts";
import { type Command, evaluate, isSome, type Key, list } from "../api/commands.ts";
import type { Decision } from "../api/conditional.ts";
import { Keyspace } from "../api/keyspace.ts";
import { prefixed } from "../api/prefix.ts";
import type { Runner } from "../api/runner.ts";
import { siblingSuffix } from "../api/sibling-key.ts";
import type { Transaction } from "../api/transaction.ts";
import { acknowledgeJob, acknowledgeJobIfWritable } from "../coordination/group-scripts.ts";
import { isFailedCommand } from "../coordination/interruptions.ts";
import type { Coordinator } from "../coordination/keys.ts";
import { transactionError } from "../operations/failed-call.ts";

/** Adds the application's commands to the transaction that finishes a job. */
export type JobWrites<R extends readonly unknown[]> = (tx: Transaction) => Transaction<R>;

type ExtendsTimeout = Command<unknown>["extendsTimeout"];
type Finish<R extends readonly unknown[]> = (
  extendsTimeout: ExtendsTimeout,
) => Promise<Decision<R, readonly []>>;

/** One attempt at a background job. */
export interface Job<T> {
  /** The ID that `add` returned. It is the same in every attempt. */
  readonly id: string;
  readonly payload: T;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** Aborted after `timeout`, and if this worker loses its claim, so that another worker may be running the job. */
  readonly signal: AbortSignal;
  /**
   * Finishes the job and executes `writes` in the same transaction:
   *
   *     const { held } = await job.done((tx) => tx.increment("sent"));
   *
   * Only the first worker that finishes a job executes its writes. For any other, and after `timeout`, `held` is false and nothing
   * is applied. While the store is unavailable or too full, it waits until the worker is stopped. Otherwise it rejects
   * like `Transaction.commit`. If one command fails and the others are executed, the job cannot be retried, and
   * becomes a dead letter.
   */
  done<R extends readonly unknown[] = []>(writes?: JobWrites<R>): Promise<Decision<R, readonly []>>;
}

/** Finishes the jobs of one consumer group. A job is deleted when every group has finished it. */
export class JobFinisher {
  readonly #client: Coordinator;
  readonly #stream: Key;
  readonly #group: string;
  /**
   * The key, without the prefix, that tells IF whether the job was still pending. It exists only inside a
   * transaction.
   */
  readonly #marker: Key;

  /** `stream` is the key without the prefix. */
  constructor(client: Coordinator, stream: Key, group: string) {
    this.#client = client;
    this.#stream = prefixed(client.prefix, stream);
    this.#group = group;
    this.#marker = prefixed(stream, siblingSuffix(this.#stream, "finishing"));
  }

  /** Returns a function that makes one attempt at `Job.done`. `writes` is called only once. */
  prepare<R extends readonly unknown[]>(id: string, writes: JobWrites<R> | undefined): Finish<R> {
    if (writes === undefined) {
      const words = ["XACKDEL", this.#stream, this.#group, "ACKED", "IDS", 1, id];
      const convert = (reply: Reply) => ({ held: isSome(list(reply)[0]!), results: [] as never });
      return (extendsTimeout) =>
        this.#client.run({ kind: "write", words, convert, extendsTimeout }, undefined);
    }
    let extendsTimeout: ExtendsTimeout;
    const runner: Runner = {
      run: this.#client.run,
      runAll: (commands) => this.#acknowledgeAndRun(id, commands, extendsTimeout),
    };
    const keys = new Keyspace(runner, this.#client.prefix);
    const transaction = keys.transaction().if(this.#marker, "present").do(writes);
    return (extend) => {
      extendsTimeout = extend;
      return transaction.commit();
    };
  }

  /** Executes a transaction that first acknowledges the job, and finally deletes the marker. */
  async #acknowledgeAndRun(
    id: string,
    commands: readonly Command<unknown>[],
    extendsTimeout: ExtendsTimeout,
  ): Promise<unknown[]> {
    const marker = prefixed(this.#client.prefix, this.#marker);
    const hasScript = commands.some(({ kind, runsScript }) => runsScript && kind === "write");
    const script = hasScript ? acknowledgeJobIfWritable : acknowledgeJob;
    const first = { ...evaluate(script, [this.#stream, marker], [this.#group, id]), extendsTimeout };
    const last: Command<void> = { kind: "write", words: ["DEL", marker], convert: () => {} };
    try {
      return (await this.#client.runAll([first, ...commands, last], undefined)).slice(1, -1);
    } catch (error) {
      // If the acknowledgment fails, IF skips the other commands.
      const isSkipped = isFailedCommand(error) && error.message.startsWith("command 1 of");
      throw isSkipped ? transactionError(error.cause, [first.words]) : error;
    }
  }
}
