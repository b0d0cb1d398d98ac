import { type Coordinator, either } from "./keys.ts";
import { isPassing } from "./shared-watches.ts";

/**
 * Makes the database keep its changes, which it does from its first watch on. Whoever goes on from the revision of a reading calls this
 * before the reading. Resolves with a revision behind which changes are known.
 */
export async function beginHistory(
  client: Coordinator,
  prefix: string,
  signal: AbortSignal,
): Promise<number> {
  using feed = await client.watches.open(prefix, undefined, signal);
  return feed.begunAt;
}

/** Begins the history also while the cluster elects a leader. Rejects if no member has answered after some seconds. */
export async function awaitHistory(client: Coordinator, prefix: string, ended?: AbortSignal): Promise<void> {
  const signal = either(client.signal, ended);
  for (let failures = 0; ; failures++) {
    try {
      await beginHistory(client, prefix, signal);
      return;
    } catch (error) {
      if (!isPassing(error) || failures === failuresMax) throw error;
      await pauseAfter(client, failures, signal);
    }
  }
}

/** Does the same for a loop that `ended` ends without an error. Resolves with false if it has. */
export async function awaitHistoryUnlessEnded(
  client: Coordinator,
  prefix: string,
  ended?: AbortSignal,
): Promise<boolean> {
  await awaitHistory(client, prefix, ended).catch((error: unknown) => {
    if (ended?.aborted !== true) throw error;
  });
  return ended?.aborted !== true;
}

/** Waits before a watch is tried again, longer after each failure. */
export function pauseAfter(client: Coordinator, failures: number, signal: AbortSignal): Promise<void> {
  return client.pause(Math.min(50 * 2 ** failures, 2_000), signal);
}

/** The pauses add up to nine seconds, about the default timeout of an operation. */
const failuresMax = 9;
