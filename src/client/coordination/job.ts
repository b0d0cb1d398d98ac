import { type Command, evaluate, isSome, type Key, list } from "../api/commands.ts";
import type { Decision } from "../api/conditional.ts";
import { Keyspace } from "../api/keyspace.ts";
import { prefixed } from "../api/prefix.ts";
import type { Runner } from "../api/runner.ts";
import { siblingSuffix } from "../api/sibling-key.ts";
import type { Transaction } from "../api/transaction.ts";
import { acknowledgeJob } from "./group-scripts.ts";
import type { Coordinator } from "./keys.ts";

/** Adds the application's commands to the transaction that finishes a job. */
export type JobWrites<R extends readonly unknown[]> = (tx: Transaction) => Transaction<R>;

/** One attempt at a background job. */
export interface Job<T> {
  /** The ID that `add` returned. It is the same in every attempt. */
  readonly id: string;
  readonly payload: T;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /** Aborted if this worker loses its claim, so that another worker may be running the job. */
  readonly signal: AbortSignal;
  /**
   * Finishes the job and executes `writes` in the same transaction:
   *
   *     const { held } = await job.done((tx) => tx.increment("sent"));
   *
   * Only the first worker that finishes a job executes its writes. For any other, `held` is false and nothing
   * is applied. Rejects with `KvClientError` like `Transaction.commit`. If one command fails and the others
   * are executed, the job cannot be retried, and becomes a dead letter.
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

  /** See `Job.done`. */
  async finish<R extends readonly unknown[]>(
    id: string,
    writes?: JobWrites<R>,
  ): Promise<Decision<R, readonly []>> {
    if (writes === undefined) return { held: await this.#acknowledge(id), results: [] as never };
    const keys = new Keyspace(this.#acknowledging(id), this.#client.prefix);
    return keys.transaction().if(this.#marker, "present").do(writes).commit();
  }

  #acknowledge(id: string): Promise<boolean> {
    const words = ["XACKDEL", this.#stream, this.#group, "ACKED", "IDS", 1, id];
    return this.#client.run({ kind: "write", words, convert: (reply) => isSome(list(reply)[0]!) }, undefined);
  }

  /** Returns a runner whose transactions first acknowledge the job, and finally delete the marker. */
  #acknowledging(id: string): Runner {
    const client = this.#client;
    const marker = prefixed(client.prefix, this.#marker);
    const first = evaluate(acknowledgeJob, [this.#stream, marker], [this.#group, id]);
    const last: Command<void> = { kind: "write", words: ["DEL", marker], convert: () => {} };
    return {
      run: client.run,
      runAll: async (commands, options) =>
        (await client.runAll([first, ...commands, last], options)).slice(1, -1),
    };
  }
}
