import { KvorumError } from "../base/errors.ts";
import type { Clock, Timer } from "./clock.ts";

/** A delay that doubles with each failure, from `minMs` to `maxMs`. Without `maxMs`, it is constant. */
export interface Backoff {
  readonly minMs: number;
  readonly maxMs?: number;
}

export interface PollOptions {
  /** The time for all attempts together, including one that never ends. Unlimited by default. */
  readonly timeoutMs?: number;
  readonly backoff: Backoff;
  /** No attempt begins once this returns false. */
  readonly isWanted?: () => boolean;
  /** Whether the timers keep the process alive. */
  readonly keepsAlive?: boolean;
  /** Whether an attempt may continue past the deadline, because it has its own timeout and its outcome matters. */
  readonly finishesAttempt?: boolean;
}

export interface RetryOptions extends Omit<PollOptions, "isWanted"> {
  /** Selects the errors after which to try again. */
  readonly retriesAfter: (error: unknown) => boolean;
}

/** Returns the delay after this number of consecutive failures. */
export function delayAfter(failures: number, { minMs, maxMs = minMs }: Backoff): number {
  return Math.min(maxMs, minMs * 2 ** (failures - 1));
}

/**
 * Calls `attempt` until it returns a value other than undefined, or throws. Resolves with undefined at the deadline,
 * or once the result is no longer wanted.
 */
export function poll<T>(
  clock: Clock,
  { timeoutMs, backoff, isWanted, keepsAlive, finishesAttempt }: PollOptions,
  attempt: () => T | undefined | Promise<T | undefined>,
): Promise<T | undefined> {
  let deadline: Timer | undefined;
  /** Undefined during an attempt. */
  let delay: Timer | undefined;
  let [failures, isOverdue] = [0, false];
  return new Promise<T | undefined>((resolve, reject) => {
    const next = async (): Promise<void> => {
      delay = undefined;
      if (isWanted?.() === false) return resolve(undefined);
      const result = await attempt();
      if (result !== undefined || isOverdue) resolve(result);
      else delay = clock.after(delayAfter(++failures, backoff), () => next().catch(reject), keepsAlive);
    };
    const expire = (): void => {
      isOverdue = true;
      delay?.cancel();
      if (delay !== undefined || !finishesAttempt) resolve(undefined);
    };
    if (timeoutMs !== undefined) deadline = clock.after(Math.max(0, timeoutMs), expire, keepsAlive);
    next().catch(reject);
  }).finally(() => deadline?.cancel());
}

/**
 * Calls `attempt` until it succeeds or fails permanently. At the deadline, rejects with the last error, or with
 * UNKNOWN_OUTCOME if an attempt is still in progress.
 */
export async function retry<T>(clock: Clock, options: RetryOptions, attempt: () => Promise<T>): Promise<T> {
  let failure: Error | undefined;
  let isPending = false;
  const result = await poll(clock, options, async () => {
    isPending = true;
    try {
      return { value: await attempt() };
    } catch (error) {
      if (!options.retriesAfter(error)) throw error;
      [failure, isPending] = [error as Error, false];
      return undefined;
    }
  });
  if (result !== undefined) return result.value;
  if (!isPending) throw failure;
  const earlier = failure === undefined ? "" : `; the last error was: ${failure.message}`;
  throw new KvorumError("UNKNOWN_OUTCOME", `timed out after ${options.timeoutMs} ms${earlier}`);
}

/** Settles like `work`, or resolves with undefined after `timeoutMs`. The work is not canceled. */
export function withTimeout<T>(clock: Clock, timeoutMs: number, work: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(Math.max(0, timeoutMs), () => resolve(undefined));
    void work.then(resolve, reject).then(() => timer.cancel());
  });
}

/** Like `withTimeout`, but resolves with whether `work` has finished. */
export async function finishesWithin(
  clock: Clock,
  timeoutMs: number,
  work: Promise<unknown>,
): Promise<boolean> {
  return (
    (await withTimeout(
      clock,
      timeoutMs,
      work.then(() => true),
    )) ?? false
  );
}
