import type { Key } from "../api/commands.ts";
import { isTransientError, type KvClientError } from "../errors.ts";
import { type Bounds, type Coordinator, either, pauseAfter, rangeWords } from "./keys.ts";

/**
 * Makes the database start recording its change history, which it does from its first watch onward. Call this
 * before a read whose revision will be used to resume a watch. Resolves with a revision after which all
 * changes are recorded.
 */
export async function beginHistory(
  client: Coordinator,
  keys: Key | Bounds,
  signal: AbortSignal,
): Promise<number> {
  using feed = await client.watches.open(rangeWords(client.prefix, keys), undefined, signal);
  return feed.begunAt;
}

/**
 * Like `beginHistory`, but retries transient errors such as an election. Calls `onInterrupted` with the first
 * one, and rejects with the last one after `failuresMax` retries.
 */
export async function awaitHistory(
  client: Coordinator,
  prefix: Key,
  ended?: AbortSignal,
  onInterrupted?: (error: KvClientError) => void,
): Promise<void> {
  const signal = either(client.signal, ended);
  for (let failures = 0; ; failures++) {
    try {
      await beginHistory(client, prefix, signal);
      return;
    } catch (error) {
      if (!isTransientError(error) || failures === failuresMax) throw error;
      if (failures === 0 && !signal.aborted) onInterrupted?.(error as KvClientError);
      await pauseAfter(client, failures, signal);
    }
  }
}

/** Like `awaitHistory`, but resolves with false instead of rejecting if `ended` is aborted. */
export async function awaitHistoryUnlessEnded(
  client: Coordinator,
  prefix: Key,
  ended?: AbortSignal,
): Promise<boolean> {
  await awaitHistory(client, prefix, ended).catch((error: unknown) => {
    if (ended?.aborted !== true) throw error;
  });
  return ended?.aborted !== true;
}

/**
 * Maximum number of retries. Their delays total about nine seconds, close to the default operation timeout.
 */
const failuresMax = 9;
