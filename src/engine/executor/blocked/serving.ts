import {
  type AwaitedKey,
  groupClaimers,
  groupOf,
  groupReaders,
  keyOf,
  type QueuedWaiter,
  type Waiter,
} from "../../state/waiters/waiter.ts";
import type { Shares } from "../../state/waiters/waiter-state.ts";
import type { ReadyKey } from "../../state/waiters/waiters.ts";
import { kindOf, kinds } from "../../storage/trees/head.ts";
import type { Attempt } from "../engine-command.ts";
import type { Executor } from "../executor.ts";
import { mayHold, serveAndHold } from "./holding.ts";
import { beginReplies, mayReply, serveAndReply } from "./replying.ts";
import { serveFirstReservation } from "./reservations.ts";

/** The waiters whose reservations were checked for the current batch of ready keys. Any change starts another batch. */
const checked = new Set<number>();

/**
 * Serves the blocked commands whose keys are ready. Called after a command or a whole transaction, so no
 * client sees an element that a transaction added and removed again.
 */
export function serveWaiters(executor: Executor): void {
  const { waiters } = executor.state;
  beginReplies(executor.state);
  // Serving BLMOVE pushes to another key, which may unblock more commands.
  while (waiters.hasReady) {
    for (const ready of waiters.takeReady()) serveKey(executor, ready);
    if (checked.size > 0) checked.clear();
  }
  waiters.presence.served();
}

/** Serves the commands blocked on a key in FIFO order, until the key has no more data. */
function serveKey(executor: Executor, ready: ReadyKey): void {
  if (ready.reservationsOf !== undefined)
    serveFirstReservation(executor, ready, ready.reservationsOf, checked);
  serveByType(executor, ready);
  for (const group of executor.state.waiters.groupsOf(ready)) {
    serveGroup(executor, ready, group, groupReaders);
    serveGroup(executor, ready, group, groupClaimers);
  }
}

/** Serves one queue of the blocked consumers of a stream consumer group, until its first waiter finds nothing. */
function serveGroup(executor: Executor, ready: AwaitedKey, group: string, queue: number): void {
  const { waiters } = executor.state;
  for (;;) {
    const next = waiters.next(ready, queue, 0, group);
    if (next === undefined) return;
    const attempt = serveOrOffer(executor, next, waiters.reserved(ready, group));
    if (attempt === true) continue;
    if (queue === groupClaimers && attempt !== false) waiters.retryBy(next.waiter, attempt);
    return;
  }
}

/** Serves the blocked commands that wait for the key's current data type. */
function serveByType(executor: Executor, ready: AwaitedKey): void {
  const { state } = executor;
  const { db, key } = ready;
  for (let after = 0; ;) {
    const keyspace = state.keyspaces[db]!;
    const handle = keyspace.find(key, 0, key.length);
    if (handle === 0) return;
    const next = state.waiters.next(ready, kindOf(keyspace.arena, handle), after);
    if (next === undefined) return;
    after = next.waiter.id;
    if (next.waiter.kind === kinds.stream) serveReader(executor, next);
    else if (serveOrOffer(executor, next, state.waiters.reserved(ready, "")) !== true) return;
  }
}

/**
 * Serves an XREAD, which consumes nothing and waits for its own ID. A reservation only defers it and suspends its timeout:
 * the confirmation returns it to the queue.
 */
function serveReader(executor: Executor, next: QueuedWaiter): void {
  const { waiters, revision } = executor.state;
  if (mayReply()) serveAndReply(executor, next);
  else if (mayHold(executor.state)) serveAndHold(executor, next);
  else waiters.reserve(next.waiter, revision, new Map([[next.key, 1]]));
}

/**
 * Serves a waiter whose client is known to be connected, unless it would overtake the offers of `reserved`
 * elements. Otherwise holds its reply or, failing that, reserves elements for it.
 */
function serveOrOffer(executor: Executor, next: QueuedWaiter, reserved: number): Attempt {
  const { waiters, revision } = executor.state;
  const { waiter, key } = next;
  if (reserved === 0 && mayReply() && waiters.presence.proves(waiter)) return serveAndReply(executor, next);
  const readsAllKeys = waiter.kind >= groupClaimers && waiter.endKey - waiter.firstKey > 1;
  const holds = reserved === 0 && mayHold(executor.state);
  if (holds && !readsAllKeys) return serveAndHold(executor, next);
  const count = executor.shareOf(waiter, key, reserved);
  // Without data, the reply can still be an error, such as that the stream was deleted.
  if (count === 0)
    return holds ? serveAndHold(executor, next) : reserved === 0 && serveAndReply(executor, next);
  const shares = readsAllKeys ? sharesOfAllKeys(executor, waiter) : new Map([[key, count]]);
  if (holds) return serveAndHold(executor, next, shares);
  waiters.reserve(waiter, revision, shares);
  return true;
}

function sharesOfAllKeys(executor: Executor, waiter: Waiter): Shares {
  const shares = new Map<number, number>();
  const names = new Set<string>();
  for (let key = waiter.firstKey; key < waiter.endKey; key++) {
    const awaited = keyOf(waiter, key);
    if (names.has(awaited.name)) continue;
    names.add(awaited.name);
    const count = executor.shareOf(waiter, key, executor.state.waiters.reserved(awaited, groupOf(waiter)));
    if (count > 0) shares.set(key, count);
  }
  return shares;
}
