import { KvClientError } from "../errors.ts";
import type { Coordinator } from "./keys.ts";
import { type QueueOptions, type Turn, takeTurn } from "./queue.ts";

/** The lock that a `withLock` callback runs under. */
export type HeldLock = Pick<Turn, "token" | "key" | "signal">;

/** Calls `callback` while holding the lock `name`, and then releases the lock. See `KvClient.withLock`. */
export async function withLock<T>(
  client: Coordinator,
  name: string,
  callback: (lock: HeldLock) => T | PromiseLike<T>,
  options: QueueOptions,
): Promise<T> {
  // `verify` needs this consistency, so a user who may not select it is rejected before the callback.
  const lock = await takeTurn(client, name, "", options, { consistency: "linearizable" });
  if (lock === null)
    throw new KvClientError(
      "TIMEOUT",
      `timed out after ${options.wait} ms waiting for the lock ${name}: try again, or increase wait`,
    );
  const { token, key, signal } = lock;
  try {
    let result: T;
    try {
      result = await callback({ token, key, signal });
    } catch (error) {
      throw signal.aborted ? lostError(name, signal.reason, error) : error;
    }
    // The signal alone is not enough: it reports a deleted key late, and nothing while the event loop is blocked.
    await lock.verify().catch((error: Error) => {
      throw lostError(name, error, error);
    });
    return result;
  } finally {
    // If the release fails, the lock expires after its TTL. That does not change the outcome of the callback.
    await lock.release().catch(() => {});
  }
}

function lostError(name: string, reason: Error, cause: unknown): KvClientError {
  const message = `the lock ${name} may have had another holder while the callback ran: ${reason.message}`;
  return new KvClientError("NOLEASE", message, "maybe", { cause });
}
