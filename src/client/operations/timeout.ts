import { stayAwake } from "../../platform/awake.ts";
import type { Clock } from "../../platform/clock.ts";
import { KvClientError } from "../errors.ts";
import { aborts } from "./aborts.ts";

export interface TimeoutOptions {
  readonly clock: Clock;
  /** The timeout in milliseconds, or 0 for none. */
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** What is awaited and what to do, for the TIMEOUT error. Defaults to the text for a connection. */
  readonly waitsFor?: string;
}

/** The maximum delay of a Node.js timer, about 25 days. Longer timeouts are treated as none. */
const longestMs = 2 ** 31 - 1;
const connection = "a connection: release connections sooner, or increase the timeout";

/**
 * Waits for `pending`. Rejects with `KvClientError` TIMEOUT or ABORTED if it does not settle in time. A result
 * that arrives after that is passed to `late`, for example to release a connection.
 */
export function withTimeout<T>(
  pending: Promise<T>,
  options: TimeoutOptions,
  late?: (value: T) => void,
): Promise<T> {
  const { clock, timeoutMs, signal, waitsFor = connection } = options;
  return new Promise((resolve, reject) => {
    let isOver = false;
    const giveUp = (error: KvClientError): void => {
      end();
      reject(error);
    };
    const abortable = { abort: () => giveUp(aborted(signal!)) };
    const timer =
      timeoutMs === 0 || timeoutMs > longestMs
        ? undefined
        : clock.after(timeoutMs, () =>
            giveUp(new KvClientError("TIMEOUT", `timed out after ${timeoutMs} ms waiting for ${waitsFor}`)),
          );
    const end = (): void => {
      isOver = true;
      timer?.cancel();
      if (signal !== undefined) aborts.remove(abortable, signal);
    };
    pending.then(
      (value) => {
        if (isOver) return late?.(value);
        end();
        resolve(value);
      },
      (error: unknown) => {
        end();
        reject(error);
      },
    );
    if (signal?.aborted) abortable.abort();
    else if (signal !== undefined) aborts.add(abortable, signal);
  });
}

/**
 * Waits until `pending` settles or `signal` aborts, and keeps the process alive meanwhile. During an outage no socket is
 * open, and the client's own timers do not keep it alive.
 */
export function waitAwake(pending: Promise<void>, signal: AbortSignal): Promise<void> {
  const awake = stayAwake();
  const waiting = { abort: (): void => {} };
  return new Promise<void>((resolve, reject) => {
    waiting.abort = resolve;
    pending.then(resolve, reject);
    if (signal.aborted) resolve();
    else aborts.add(waiting, signal);
  }).finally(() => {
    awake.cancel();
    aborts.remove(waiting, signal);
  });
}

/** The error for a call whose signal was aborted before anything was sent. */
export function aborted({ reason: cause }: AbortSignal): KvClientError {
  return new KvClientError("ABORTED", "the call was aborted", "no", { cause });
}
