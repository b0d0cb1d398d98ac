import { cancelSource, countJobs, countSource, type JobCounts, retrySource } from "../jobs/queue-scripts.ts";
import { commandError } from "../operations/failed-call.ts";
import { optionsOfJob } from "../options/operation-options.ts";
import { wrongOption } from "../options/option-names.ts";
import { Collection } from "./collection.ts";
import { evaluate, isSome, type Key, whole } from "./commands.ts";
import { stringifyJson } from "./json-text.ts";
import type { OperationOptions, Runner } from "./runner.ts";
import { Script } from "./script.ts";
import { siblingKey } from "./sibling-key.ts";
import { Stream } from "./stream.ts";

export interface AddJobOptions extends OperationOptions {
  /** The milliseconds before the job may start, by the cluster's clock. Defaults to 0. */
  readonly delay?: number;
}

/** The fields of an entry in a dead-letter stream. */
export interface DeadLetter {
  /** The ID that the job had. */
  readonly job: string;
  /** The consumer group in which the job failed. */
  readonly group: string;
  /** The job's payload as JSON text. */
  readonly payload: string;
  readonly attempts: number;
  /** Why the last attempt failed. */
  readonly error: string;
  /** The stack trace of the error, if it has one. */
  readonly stack?: string;
  /** The `cause` of the error and its further causes, each with its stack trace, if it has any. */
  readonly cause?: string;
}

/**
 * A stream of background jobs, which `KvClient.consume` passes to a handler. Each entry has the field `payload`
 * with JSON text, and optionally the field `delay`.
 */
export class JobStream<T> extends Collection {
  readonly #runner: Runner;
  readonly #key: Key;

  constructor(runner: Runner, key: Key) {
    super(runner, key);
    this.#runner = runner;
    this.#key = key;
  }

  /** Adds a job whose payload is stored as JSON. Resolves with its ID. */
  add(payload: T, options: AddJobOptions = {}): Promise<string> {
    let fields: readonly (string | number)[];
    try {
      fields = ["payload", stringifyJson(payload), ...delayField(options.delay ?? 0)];
    } catch (error) {
      const named = commandError(error, ["XADD", this.#key]);
      if (this.#runner.isQueuing) throw named;
      return Promise.reject(named);
    }
    return this.run("write", "XADD", ["*", ...fields], String, options, optionsOfJob);
  }

  /** The number of jobs in the stream, which includes those that are delayed or running. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "XLEN", [], whole, options);
  }

  /**
   * Counts the jobs of a consumer group by state. The time grows with the number of jobs that the group has not received
   * yet and of dead letters, which are read in pages of 1,000. `timeout` applies to each page.
   */
  async counts(group: string, options?: OperationOptions): Promise<JobCounts> {
    const key = this.#key;
    if (typeof group !== "string") throw wrongOption("group", "the name of a consumer group", group);
    const keys = [key, scheduleKey(key, group), deadLetterKey(key)];
    const census = await countJobs((cursors) =>
      this.#runner.run(evaluate(countScript, keys, [group, ...cursors]), options),
    );
    return census.counts;
  }

  /**
   * Removes a job that has not started, by the ID that `add` has returned. Resolves with false if there is no such job,
   * or if any group has begun an attempt.
   */
  cancel(id: string, options?: OperationOptions): Promise<boolean> {
    return this.#runner.run(evaluate(cancelScript, [this.#key, deadLetterKey(this.#key)], [id]), options);
  }

  /**
   * Takes the ID of a dead letter, and atomically deletes it and returns its job to the group that has failed. The job
   * keeps its ID and starts again at attempt 1. Resolves with false if there is no such dead letter.
   */
  retry(id: string, options?: OperationOptions): Promise<boolean> {
    return this.#runner.run(evaluate(retryScript, [this.#key, deadLetterKey(this.#key)], [id]), options);
  }

  /** The stream of the jobs whose last attempt has failed. They stay there until you retry or delete them. */
  get deadLetters(): Stream<DeadLetter> {
    return new Stream(this.#runner, deadLetterKey(this.#key));
  }
}

const countScript = new Script(countSource, { readOnly: true });
const cancelScript = new Script(cancelSource, { parse: isSome });
const retryScript = new Script(retrySource, { parse: isSome });

/** Returns the key of the sorted set with the due times of a group's delayed jobs. */
export function scheduleKey(stream: Key, group: string): Key {
  return siblingKey(stream, `delayed:${group}`);
}

export function deadLetterKey(stream: Key): Key {
  return siblingKey(stream, "dead");
}

/** A negative delay counts as 0, since it may be the time until a moment that has just passed. */
function delayField(delay: number): readonly (string | number)[] {
  if (typeof delay !== "number" || !Number.isSafeInteger(Math.ceil(delay)))
    throw wrongOption("delay", "a number of milliseconds", delay);
  return delay > 0 ? ["delay", Math.ceil(delay)] : [];
}
