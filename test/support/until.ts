import { testClock } from "./test-clock.ts";
import { testSize } from "./test-size.ts";

const defaultTimeoutMs = testSize(60_000, 240_000);

/** The timeout of a wait for a whole workload, which can take minutes on a busy machine. */
export const workloadTimeoutMs: number = 5 * defaultTimeoutMs;

/** Polls `condition` until it is true. See `poll` for the interval and the timeout. */
export async function until(
  condition: () => boolean | Promise<boolean>,
  intervalMs?: number,
  timeoutMs?: number,
): Promise<void> {
  await poll(condition, intervalMs, timeoutMs);
}

/** Repeats `step` while `condition` is true, with the timeout of `until`. */
export function repeatWhile(
  condition: () => boolean | Promise<boolean>,
  step: () => Promise<unknown>,
): Promise<void> {
  return until(
    described(
      `the end of ${condition}`,
      async () => !(await condition()) || step().then(async () => !(await condition())),
    ),
    0,
  );
}

/** Resolves with the first result of `call` that does not match `transient`, with the timeout of `until`. */
export async function retryOn<T>(transient: RegExp, call: () => Promise<T>): Promise<T> {
  let result: T;
  await until(
    described(`a result other than ${transient}`, async () => {
      result = await call();
      return !transient.test(String(result));
    }),
    0,
  );
  return result!;
}

/** Replaces the source text of `condition` in the message of a timeout. */
function described<Condition extends object>(text: string, condition: Condition): Condition {
  return Object.assign(condition, { toString: () => text });
}

/**
 * Resolves with the first truthy result of `read`, which it calls every `intervalMs` on the test's clock, or in every
 * event loop iteration if that is 0. Rejects after `timeoutMs`, even if `read` hangs, with its source text and the
 * caller's stack.
 */
export function poll<T>(
  read: () => T | false | undefined | Promise<T | false | undefined>,
  intervalMs: number = 5,
  timeoutMs: number = defaultTimeoutMs,
): Promise<T> {
  const clock = testClock();
  const timeout = new Error(`timed out after ${timeoutMs} ms waiting for ${read}`);
  let isExpired = false;

  async function repeat(): Promise<T> {
    while (!isExpired) {
      const result = await read();
      if (result) return result;
      await new Promise<void>((resolve) =>
        intervalMs === 0 ? clock.nextTurn(resolve) : clock.after(intervalMs, resolve),
      );
    }
    throw timeout;
  }

  return new Promise((resolve, reject) => {
    const expire = (): void => {
      isExpired = true;
      reject(timeout);
    };
    const timer = clock.after(timeoutMs, expire, true);
    repeat()
      .finally(() => timer.cancel())
      .then(resolve, reject);
  });
}
