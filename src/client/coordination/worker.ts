import { inspect } from "node:util";
import { isNativeError } from "node:util/types";
import type { Key } from "../api/commands.ts";
import type { Decision } from "../api/conditional.ts";
import { deadLetterKey } from "../api/job-stream.ts";
import { parseJson } from "../api/json-text.ts";
import { siblingKey } from "../api/sibling-key.ts";
import type { KvClientError } from "../errors.ts";
import { wrongOption } from "../options/option-names.ts";
import type { Claim } from "./claims.ts";
import { GroupMember, type MemberOptions, pollMs } from "./group-member.ts";
import { claimJobs, type Delivery, failJob, renew, reportFailedWrite } from "./group-scripts.ts";
import { isFailedCommand, isRetryable } from "./interruptions.ts";
import { type Job, JobFinisher, type JobWrites } from "./job.ts";
import { type Coordinator, either } from "./keys.ts";
import { RefusedJobs } from "./refused-jobs.ts";

/** Processes one job. Returning finishes the job, and throwing fails the attempt. */
export type JobHandler<T> = (job: Job<T>) => unknown;

export interface WorkerOptions<T = unknown> extends MemberOptions {
  /**
   * The milliseconds after which the jobs of a worker that has died are retried. Defaults to 60_000. A live
   * worker renews its claims, so a job may take longer. Use the same value in the whole group.
   */
  readonly takeOver?: number;
  /** The number of jobs that run at the same time. Defaults to 1. */
  readonly concurrency?: number;
  /**
   * The milliseconds to wait before each retry. A job that fails once more moves to the dead-letter stream.
   * Defaults to `[1_000, 5_000, 30_000, 120_000, 600_000]`, which allows six attempts.
   */
  readonly backoff?: readonly number[];
  /** Called with the error of each failed attempt, for logging. */
  readonly onError?: (error: unknown, job: Job<T>) => void;
}

const defaultBackoff: readonly number[] = [1_000, 5_000, 30_000, 120_000, 600_000];

/** A worker takes new jobs until at least this many in succession were refused, because others may free memory. */
const refusalsMin = 10;

/**
 * Passes the jobs of a stream to a handler. See `KvClient.consume`. It fetches only as many jobs as it can start
 * immediately, so that each delivery is an attempt.
 */
export class Worker<T> {
  readonly #client: Coordinator;
  readonly #member: GroupMember;
  readonly #finisher: JobFinisher;
  readonly #refused: RefusedJobs;
  /** The group's schedule and the dead-letter stream. */
  readonly #keys: readonly Key[];
  readonly #handler: JobHandler<T>;
  readonly #onError: WorkerOptions<T>["onError"];
  readonly #concurrency: number;
  readonly #backoff: readonly number[];
  /** Aborted with the first error that the worker cannot continue after. */
  readonly #failure = new AbortController();
  readonly #stop: AbortSignal;
  /** The jobs that count toward `concurrency`. */
  readonly #running = new Set<Delivery>();
  /** The attempts whose outcome has not been stored yet. */
  readonly #attempts = new Set<Promise<void>>();
  #onVacancy: (() => void) | undefined;
  /** When to next execute `claimJobs`, and when that must include the search for overdue jobs. */
  #nextPollMs = 0;
  #nextScanMs = 0;

  constructor(
    client: Coordinator,
    stream: Key,
    group: string,
    handler: JobHandler<T>,
    options: WorkerOptions<T>,
  ) {
    const { concurrency = 1, backoff = defaultBackoff, takeOver = 60_000, signal, onError } = options;
    for (const [name, value] of Object.entries({ concurrency, takeOver }))
      if (!Number.isSafeInteger(value) || value < 1) throw wrongOption(name, "a positive integer", value);
    if (!Array.isArray(backoff) || !backoff.every((ms) => Number.isFinite(ms) && ms >= 0))
      throw wrongOption("backoff", "an array of milliseconds such as [1000, 5000]", backoff);
    const stop = either(signal, this.#failure.signal);
    this.#client = client;
    this.#stop = stop;
    this.#member = new GroupMember(client, stream, group, { ...options, signal: stop });
    this.#finisher = new JobFinisher(client, stream, group);
    this.#keys = [siblingKey(this.#member.stream, `delayed:${group}`), deadLetterKey(this.#member.stream)];
    this.#refused = new RefusedJobs(client, this.#member, this.#keys);
    this.#handler = handler;
    this.#onError = onError;
    this.#concurrency = concurrency;
    this.#backoff = [...backoff];
  }

  /** Processes jobs until the worker is stopped, and then waits for the running ones. */
  async run(): Promise<void> {
    const member = this.#member;
    const ended = new AbortController();
    member.join();
    void member.claims.renewUntil(either(this.#client.signal, ended.signal), (ids, timeout) =>
      member.evaluate(renew, [], ids, { timeout }),
    );
    try {
      while (!member.isStopped) {
        for (const delivery of await member.fetch(() => this.#nextJobs()))
          if (!member.isStopped) this.#start(delivery);
        if (this.#running.size === this.#concurrency)
          await new Promise<void>((resolve) => {
            this.#onVacancy = resolve;
          });
      }
    } finally {
      await Promise.all(this.#attempts);
      ended.abort();
      await member.leave();
    }
    this.#failure.signal.throwIfAborted();
  }

  async #nextJobs(): Promise<readonly Delivery[]> {
    const wanted = this.#concurrency - this.#running.size;
    if (this.#refused.inSuccession >= Math.max(this.#concurrency, refusalsMin)) {
      // Further jobs would probably be refused too, and each would repeat its handler later.
      await this.#client.pause(pollMs, this.#stop);
      if (!this.#member.isStopped) await this.#refused.resume(wanted);
      return [];
    }
    if (this.#client.monotonicMs() >= this.#nextPollMs) return this.#poll(wanted);
    const entries = await this.#member.read<{ payload?: string; delay?: string }>(wanted, this.#nextPollMs);
    if (entries.every(({ fields }) => fields.delay === undefined))
      return entries.map(({ id, fields }) => [id, 1, fields.payload ?? null]);
    // Only the cluster knows whether a job with a delay is due.
    await this.#member.release();
    return this.#poll(wanted);
  }

  async #poll(wanted: number): Promise<readonly Delivery[]> {
    const member = this.#member;
    const attemptsMax = this.#backoff.length + 1;
    if (this.#refused.exist) await this.#refused.resume(wanted);
    // No worker can renew its claims during an outage, so the others get time for that afterwards.
    const scanMs = Math.max(this.#nextScanMs, member.resumedMs + member.takeOverMs / 2);
    const seeksOverdue = this.#client.monotonicMs() >= scanMs;
    // Jobs die together with the one that kills their worker, so each of them gets its last attempt separately.
    const acceptsLast = ![...this.#running].some(([, attempt]) => attempt >= attemptsMax);
    const args = [wanted, attemptsMax, Number(seeksOverdue), Number(acceptsLast), ...member.claims.running];
    this.#nextPollMs = this.#client.monotonicMs() + pollMs;
    const [jobs, waitMs, hasOverdue, hasRefused] = await member.evaluate(claimJobs, this.#keys, args);
    this.#refused.update(hasRefused === 1);
    this.#pollWithin(waitMs);
    if (seeksOverdue && !hasOverdue) this.#nextScanMs = this.#client.monotonicMs() + member.takeOverMs / 2;
    return jobs;
  }

  #pollWithin(ms: number): void {
    this.#nextPollMs = Math.min(this.#nextPollMs, this.#client.monotonicMs() + ms);
  }

  #start(delivery: Delivery): void {
    const { claims } = this.#member;
    const claim = claims.hold(delivery[0]);
    this.#running.add(delivery);
    const attempt: Promise<void> = this.#attempt(delivery, claim)
      .catch(this.#onStoreError)
      .finally(() => {
        claims.abandon(claim);
        this.#vacate(delivery);
        this.#attempts.delete(attempt);
      });
    this.#attempts.add(attempt);
  }

  /** Stops the worker if it cannot store an outcome. An unfinished job is delivered again after `takeOver`. */
  readonly #onStoreError = (error: unknown): void => {
    // Without its group, the job no longer exists.
    const isExpected = this.#client.signal.aborted || (error as KvClientError)?.code === "NOGROUP";
    if (!isExpected) this.#failure.abort(error);
  };

  #vacate(delivery: Delivery): void {
    if (this.#running.delete(delivery)) this.#onVacancy?.();
  }

  /** Calls the handler and stores the outcome. `isRepeated`: the previous call has failed for an unknown cause. */
  async #attempt(delivery: Delivery, claim: Claim, isRepeated = false): Promise<void> {
    const [id, attempt, text] = delivery;
    const payload = payloadOf(text) as T | undefined;
    if (payload === undefined) return this.#fail(claim, attempt, undefined, invalidPayload);
    let finishing: Promise<unknown> | undefined;
    const job: Job<T> = {
      id,
      payload,
      attempt,
      get signal(): AbortSignal {
        return claim.signal;
      },
      done: (writes) => {
        const decision = this.#finish(delivery, claim, writes);
        finishing = decision;
        // An error is handled after the handler, which need not await the result.
        decision.catch(() => {});
        return decision;
      },
    };
    try {
      await this.#handler(job);
      this.#refused.inSuccession = 0;
      // An error of `done` fails the attempt, even if the handler has ignored the error.
      if (finishing !== undefined) return void (await finishing);
    } catch (error) {
      const [finished] = await Promise.allSettled([finishing]);
      // `done` passes on a refusal or an outage if the worker has been stopped. The attempt does not count then.
      if (finished.status === "rejected" && this.#member.isStopped && isRetryable(finished.reason)) {
        this.#member.claims.finish(claim);
        return void (await this.#member.release());
      }
      const cause = finishing === undefined ? await this.#refused.causeOf(error) : undefined;
      const mayRepeat = cause === "unknown" && attempt === 1 && !isRepeated;
      if (mayRepeat && !this.#member.isStopped && !claim.signal.aborted) {
        this.#onError?.(error, job);
        return this.#attempt(delivery, claim, true);
      }
      const refusal = cause === "unknown" ? undefined : cause;
      const failing =
        refusal !== undefined || mayRepeat
          ? this.#refused.suspend(id, attempt, refusal).then(() => this.#member.claims.finish(claim))
          : this.#fail(claim, attempt, this.#backoff[attempt - 1], describe(error));
      return failing.finally(() => this.#onError?.(error, job));
    }
    // The next job is fetched while this one is acknowledged.
    this.#vacate(delivery);
    const acknowledge = this.#finisher.prepare(id, undefined);
    claim.isFinishing = true;
    await this.#member.retry(() => acknowledge(undefined));
    this.#member.claims.finish(claim);
  }

  /** See `Job.done`. */
  async #finish<R extends readonly unknown[]>(
    [id, attempt, text]: Delivery,
    claim: Claim,
    writes: JobWrites<R> | undefined,
  ): Promise<Decision<R, readonly []>> {
    const member = this.#member;
    const finish = this.#finisher.prepare(id, writes);
    /** The error of an earlier request that may have finished the job. */
    let doubt: unknown;
    try {
      const decision = await member.retry(async (continuesAfter) => {
        claim.isFinishing = true;
        try {
          return await finish(continuesAfter);
        } catch (error) {
          if ((error as KvClientError | undefined)?.applied !== "no") doubt ??= error;
          claim.isFinishing = false;
          throw error;
        }
      });
      member.claims.finish(claim);
      // `held: false` would claim that the writes were not applied.
      if (!decision.held && doubt !== undefined) throw doubt;
      return decision;
    } catch (error) {
      // A transaction has no rollback, so a retry would apply its other commands twice.
      if (isFailedCommand(error))
        await member
          .retry(() => member.evaluate(reportFailedWrite, this.#keys, [id, text!, attempt, describe(error)]))
          .catch(this.#onStoreError);
      throw error;
    }
  }

  /** Schedules the next attempt after `backoffMs`. Without it, moves the job to the dead-letter stream. */
  async #fail(claim: Claim, attempt: number, backoffMs: number | undefined, error: string): Promise<void> {
    const member = this.#member;
    const args = [claim.id, attempt, Math.ceil(backoffMs ?? -1), error];
    await member.retry(() => member.evaluate(failJob, this.#keys, args));
    member.claims.finish(claim);
    if (backoffMs !== undefined) this.#pollWithin(backoffMs);
  }
}

const invalidPayload = "the entry has no payload field with valid JSON; add jobs with jobs(key).add";
/** The number of characters of an error that a dead letter keeps. */
const errorLengthMax = 4_096;

/** Returns undefined if the text is missing or is not JSON. */
function payloadOf(text: string | null): unknown {
  try {
    return text === null ? undefined : parseJson(text);
  } catch {
    return undefined;
  }
}

function describe(error: unknown): string {
  const text = isNativeError(error) || typeof error === "string" ? String(error) : inspect(error);
  return text.slice(0, errorLengthMax);
}
