import { replyToWaiter } from "../state/waiters/replies.ts";
import { type AwaitedKey, groupClaimers, groupReaders } from "../state/waiters/waiter.ts";
import { kindOf } from "../storage/trees/head.ts";
import type { Executor } from "./executor.ts";

/**
 * Serves the blocked commands whose keys are ready. Called after a command or a whole transaction, so no
 * client sees an element that a transaction added and removed again.
 */
export function serveWaiters(executor: Executor): void {
  const { waiters } = executor.state;
  // Serving BLMOVE pushes to another key, which may unblock more commands.
  while (waiters.hasReady) for (const ready of waiters.takeReady()) serveKey(executor, ready);
}

/** Serves the commands blocked on a key in FIFO order, until the key has no more data. */
function serveKey(executor: Executor, ready: AwaitedKey): void {
  serveByType(executor, ready);
  for (const group of executor.state.waiters.groupsOf(ready)) {
    serveGroup(executor, ready, group, groupReaders);
    serveGroup(executor, ready, group, groupClaimers);
  }
}

/** Serves one queue of the blocked consumers of a stream consumer group, until its first waiter finds nothing. */
function serveGroup(executor: Executor, ready: AwaitedKey, group: string, queue: number): void {
  const { state } = executor;
  const { waiters } = state;
  for (;;) {
    const next = waiters.next(ready, queue, 0, group);
    if (next === undefined) return;
    if (replyToWaiter(state, next.waiter, (out) => executor.serve(next.waiter, next.key, out))) continue;
    if (queue === groupClaimers) waiters.retryBy(next.waiter, waiters.servableAt);
    return;
  }
}

/** Serves the blocked commands that wait for the key's current data type. */
function serveByType(executor: Executor, ready: AwaitedKey): void {
  const { state } = executor;
  const { db, key } = ready;
  for (let after = 0; ; ) {
    const keyspace = state.keyspaces[db]!;
    const handle = keyspace.find(key, 0, key.length);
    if (handle === 0) return;
    const next = state.waiters.next(ready, kindOf(keyspace.arena, handle), after);
    if (next === undefined) return;
    after = next.waiter.id;
    replyToWaiter(state, next.waiter, (out) => executor.serve(next.waiter, next.key, out));
  }
}
