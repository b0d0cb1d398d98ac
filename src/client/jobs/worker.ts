import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { timeJumpChannel } from "../../base/time-jumps.ts";
import type { Key } from "../api/commands.ts";
import type { Decision } from "../api/conditional.ts";
import { emitWarning } from "../api/events.ts";
import { deadLetterKey, scheduleKey } from "../api/job-stream.ts";
import { parseJson } from "../api/json-text.ts";
import type { StreamEntry } from "../api/stream.ts";
import type { Claim } from "../coordination/claims.ts";
import { GroupMember, type MemberOptions, pollMs } from "../coordination/group-member.ts";
import { failJob, findDenied, renew, reportFailedWrite } from "../coordination/group-scripts.ts";
import { isFailedCommand, isRetryable } from "../coordination/interruptions.ts";
import { type Coordinator, either } from "../coordination/keys.ts";
import { KvClientError } from "../errors.ts";
import { wrongOption } from "../options/option-names.ts";
import { claimJobs, type Delivery, readAheadMax } from "./claim-script.ts";
import { EvictionWarning } from "./eviction-warning.ts";
import { describeFailure } from "./failure.ts";
import { type Job, JobFinisher, type JobWrites } from "./job.ts";
import { invalidPayload } from "./queue-scripts.ts";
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
  /**
   * The milliseconds that one attempt may take. Then `job.signal` is aborted, the attempt fails with TIMEOUT, and the
   * worker continues without waiting for the handler. Defaults to 0, for no limit.
   */
  readonly timeout?: number;
  /** Called with the error of each failed attempt, for logging. If it throws, that is a process warning. */
  readonly onError?: (error: unknown, job: Job<T>) => void;
}

const defaultBackoff: readonly number[] = [1_000, 5_000, 30_000, 120_000, 600_000];

/** A worker takes new jobs until at least this many in succession were refused, because others may free memory. */
const refusalsMin = 10;

/** By how much a blocked read can time out early because of the granularity of the cluster's clock. */
const earlyMsMax = 50;

/**
 * Passes the jobs of a stream to a handler. See `KvClient.consume`. It fetches only as many jobs as it can start
 * immediately, so that each delivery is an attempt.
 */
export class Worker<T> {
  readonly #client: Coordinator;
  readonly #member: GroupMember;
  readonly #finisher: JobFinisher;
  readonly #refused: RefusedJobs;
  readonly #evictionWarning: EvictionWarning;
  /** The group's schedule and the dead-letter stream. */
  readonly #keys: readonly Key[];
  readonly #handler: JobHandler<T>;
  readonly #onError: WorkerOptions<T>["onError"];
  readonly #concurrency: number;
  readonly #backoff: readonly number[];
  readonly #timeoutMs: number;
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
    const {
      concurrency = 1,
      backoff = defaultBackoff,
      takeOver = 60_000,
      timeout = 0,
      signal,
      onError,
    } = options;
    for (const [name, value] of Object.entries({ concurrency, takeOver }))
      if (!Number.isSafeInteger(value) || value < 1) throw wrongOption(name, "a positive integer", value);
    if (!Array.isArray(backoff) || !backoff.every((ms) => Number.isFinite(ms) && ms >= 0))
      throw wrongOption("backoff", "an array of milliseconds such as [1000, 5000]", backoff);
    if (typeof timeout !== "number" || !(timeout >= 0))
      throw wrongOption("timeout", "a number of milliseconds, or 0 for no limit", timeout);
    const stop = either(signal, this.#failure.signal);
    this.#client = client;
    this.#stop = stop;
    this.#member = new GroupMember(client, stream, group, { ...options, signal: stop });
    this.#finisher = new JobFinisher(client, stream, group);
    this.#keys = [scheduleKey(this.#member.stream, group), deadLetterKey(this.#member.stream)];
    this.#refused = new RefusedJobs(client, this.#member, this.#keys);
    this.#evictionWarning = new EvictionWarning(client, group);
    this.#handler = handler;
    this.#onError = onError;
    this.#concurrency = concurrency;
    this.#backoff = [...backoff];
    // A timer cannot wait for more than 24 days.
    this.#timeoutMs = timeout < 2 ** 31 ? timeout : 0;
  }

  /** Processes jobs until the worker is stopped, and then waits for the running ones. */
  async run(): Promise<void> {
    const member = this.#member;
    const ended = new AbortController();
    member.join(() => this.#checkPermissions());
    subscribe(timeJumpChannel, this.#onTimeJump);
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
      unsubscribe(timeJumpChannel, this.#onTimeJump);
      await Promise.all(this.#attempts);
      ended.abort();
      await member.leave();
    }
    this.#failure.signal.throwIfAborted();
  }

  async #checkPermissions(): Promise<void> {
    const denied = await this.#member.evaluate(findDenied, this.#keys, []);
    if (denied !== null)
      throw new KvClientError(
        "NOPERM",
        `NOPERM a worker needs the command ${denied}: allow it for this user and the keys of the queue`,
      );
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
    const entries = await this.#read(wanted);
    if (entries.every(({ fields }) => fields.delay === undefined))
      return entries.map(({ id, fields }) => [id, 1, fields.payload ?? null]);
    // Only the cluster knows whether a job with a delay is due.
    await this.#member.release();
    return this.#poll(wanted);
  }

  /** Waits for new entries until the next poll. */
  async #read(wanted: number): Promise<readonly StreamEntry<{ payload?: string; delay?: string }>[]> {
    const untilMs = this.#nextPollMs;
    try {
      const entries = await this.#member.read<{ payload?: string; delay?: string }>(wanted, untilMs);
      // A read times out early if the cluster's clock has jumped.
      if (entries.length === 0 && this.#client.monotonicMs() < untilMs - earlyMsMax) this.#pollNow();
      return entries;
    } catch (error) {
      if ((error as KvClientError).code === "ABORTED" && !this.#member.isStopped) return [];
      throw error;
    }
  }

  #pollNow(): void {
    this.#nextPollMs = 0;
    this.#nextScanMs = 0;
  }

  readonly #onTimeJump = (): void => {
    this.#pollNow();
    this.#member.cancelRead();
  };

  async #poll(wanted: number): Promise<readonly Delivery[]> {
    const member = this.#member;
    const attemptsMax = this.#backoff.length + 1;
    if (this.#refused.exist) await this.#refused.resume(wanted);
    // No worker can renew its claims during an outage, so the others get time for that afterwards.
    const scanMs = Math.max(this.#nextScanMs, member.resumedMs + member.takeOverMs / 2);
    const seeksOverdue = this.#client.monotonicMs() >= scanMs;
    // Jobs die together with the one that kills their worker, so each of them gets its last attempt separately.
    const acceptsLast = ![...this.#running].some(([, attempt]) => attempt >= attemptsMax);
    const args = [wanted, attemptsMax, Number(seeksOverdue), Number(acceptsLast)];
    const claim = (readAhead: number) =>
      member.evaluate(claimJobs, this.#keys, [...args, readAhead, ...member.claims.running]);
    this.#nextPollMs = this.#client.monotonicMs() + pollMs;
    // This is set first, so that a jump of the clock during the request can reset it.
    if (seeksOverdue) this.#nextScanMs = this.#client.monotonicMs() + member.takeOverMs / 2;
    const [jobs, waitMs, hasOverdue, hasRefused] = await claim(readAheadMax)
      // A batch of large jobs may exceed the memory of a script, which is then rolled back.
      .catch((error: KvClientError) => (error.code === "TOO_LARGE" ? claim(1) : Promise.reject(error)))
      .catch((error: unknown) => {
        if (seeksOverdue) this.#nextScanMs = 0;
        throw error;
      });
    this.#refused.update(hasRefused === 1);
    void this.#evictionWarning.check();
    this.#pollWithin(waitMs);
    if (seeksOverdue && hasOverdue) this.#nextScanMs = 0;
    return jobs;
  }

  #pollWithin(ms: number): void {
    this.#nextPollMs = Math.min(this.#nextPollMs, this.#client.monotonicMs() + ms);
  }

  #start(delivery: Delivery): void {
    const { claims } = this.#member;
    const claim = claims.add(delivery[0]);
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

  /** Calls the handler and stores the outcome. */
  async #attempt(delivery: Delivery, claim: Claim): Promise<void> {
    const [id, attempt, text] = delivery;
    const payload = payloadOf(text) as T | undefined;
    if (payload === undefined) return this.#fail(claim, attempt, undefined, [invalidPayload]);
    let finishing: Promise<unknown> | undefined;
    let hasTimedOut = false;
    const job: Job<T> = {
      id,
      payload,
      attempt,
      get signal(): AbortSignal {
        return claim.signal;
      },
      done: (writes) => {
        if (hasTimedOut) return Promise.resolve({ held: false, results: [] });
        const decision = this.#finish(delivery, claim, writes);
        finishing = decision;
        // An error is handled after the handler, which need not await the result.
        decision.catch(() => {});
        return decision;
      },
    };
    try {
      if (this.#timeoutMs === 0) await this.#handler(job);
      else if (await this.#exceedsTimeout(job)) {
        hasTimedOut = true;
        const error = new KvClientError(
          "TIMEOUT",
          `the attempt exceeded the timeout of ${this.#timeoutMs} ms`,
          "maybe",
        );
        claim.abort(error);
        // If the handler has already called `done`, the outcome is that of `done`.
        if (finishing === undefined) throw error;
      }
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
      const failing =
        cause !== undefined
          ? this.#refused.suspend(id, attempt, cause).then(() => this.#member.claims.finish(claim))
          : this.#fail(
              claim,
              attempt,
              this.#backoff[attempt - 1],
              describeFailure(error, this.#handler.name),
            );
      return failing.finally(() => this.#report(error, job));
    }
    // The next job is fetched while this one is acknowledged.
    this.#vacate(delivery);
    const acknowledge = this.#finisher.prepare(id, undefined);
    claim.isFinishing = true;
    await this.#member.retry(() => acknowledge(undefined));
    this.#member.claims.finish(claim);
  }

  /** Calls the handler. Resolves with true if it has not settled within the timeout, and rejects if it has failed. */
  async #exceedsTimeout(job: Job<T>): Promise<boolean> {
    const settled = new AbortController();
    const limit = this.#client.pause(this.#timeoutMs, settled.signal).then(() => true);
    try {
      return await Promise.race([Promise.resolve(this.#handler(job)).then(() => false), limit]);
    } finally {
      settled.abort("the attempt has ended");
    }
  }

  #report(error: unknown, job: Job<T>): void {
    new Promise((resolve) => resolve(this.#onError?.(error, job))).catch((thrown: unknown) =>
      emitWarning(`onError threw: ${describeFailure(thrown)[0]}`),
    );
  }

  /** Implements `Job.done`: finishes the job together with the application's writes. */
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
          .retry(() =>
            member.evaluate(reportFailedWrite, this.#keys, [id, text!, attempt, ...describeFailure(error)]),
          )
          .catch(this.#onStoreError);
      throw error;
    }
  }

  /** Schedules the next attempt after `backoffMs`. Without it, moves the job to the dead-letter stream. */
  async #fail(
    claim: Claim,
    attempt: number,
    backoffMs: number | undefined,
    failure: readonly string[],
  ): Promise<void> {
    const member = this.#member;
    const args = [claim.id, attempt, Math.ceil(backoffMs ?? -1), ...(backoffMs === undefined ? failure : [])];
    await member.retry(() => member.evaluate(failJob, this.#keys, args));
    member.claims.finish(claim);
    if (backoffMs !== undefined) this.#pollWithin(backoffMs);
  }
}

/** Returns undefined if the text is missing or is not JSON. */
function payloadOf(text: string | null): unknown {
  try {
    return text === null ? undefined : parseJson(text);
  } catch {
    return undefined;
  }
}
