import { replyToWaiter } from "../state/waiters/replies.ts";
import {
  type AwaitedKey,
  awaitedKey,
  groupClaimers,
  groupOf,
  groupReaders,
  offered,
  type QueuedWaiter,
  type Shares,
  type Waiter,
} from "../state/waiters/waiter.ts";
import type { ReadyKey } from "../state/waiters/waiters.ts";
import { createdOf } from "../storage/memory/record.ts";
import { kindOf, kinds } from "../storage/trees/head.ts";
import type { Executor } from "./executor.ts";
import { mayHold, serveAndHold } from "./holding.ts";

/** The waiters whose offers were checked for the current batch of ready keys. Any change starts another batch. */
const checked = new Set<number>();
/**
 * The reply bytes that the current call of `serveWaiters` may still write. One write can unblock thousands of readers
 * of the same data, whose replies are sent only afterwards. Once this is negative, waiters get offers instead, and a
 * later log entry sends their replies.
 */
let replyBytesLeft = 0;
/** The part of `listingBytesMax` with which `replyBytesLeft` starts. */
const replyShare = 1 / 16;

/**
 * Serves the blocked commands whose keys are ready. Called after a command or a whole transaction, so no
 * client sees an element that a transaction added and removed again.
 */
export function serveWaiters(executor: Executor): void {
  const { waiters, rules, limits } = executor.state;
  replyBytesLeft = rules.boundedServing ? limits.listingBytesMax * replyShare : Number.POSITIVE_INFINITY;
  // Serving BLMOVE pushes to another key, which may unblock more commands.
  while (waiters.hasReady) {
    for (const ready of waiters.takeReady()) serveKey(executor, ready);
    if (checked.size > 0) checked.clear();
  }
  waiters.presence.served();
}

/** Serves the commands blocked on a key in FIFO order, until the key has no more data. */
function serveKey(executor: Executor, ready: ReadyKey): void {
  if (ready.offersOf !== undefined) serveFirstOffer(executor, ready, ready.offersOf);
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
    waiters.servableAt = Number.POSITIVE_INFINITY;
    if (serveOrOffer(executor, next, waiters.reserved(ready, group))) continue;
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
    if (next.waiter.kind === kinds.stream) serveReader(executor, next);
    else if (!serveOrOffer(executor, next, state.waiters.reserved(ready, ""))) return;
  }
}

/**
 * Serves an XREAD, which consumes nothing and waits for its own ID. A reservation only defers it and suspends its timeout:
 * the confirmation returns it to the queue.
 */
function serveReader(executor: Executor, next: QueuedWaiter): void {
  const { waiters, revision } = executor.state;
  if (replyBytesLeft >= 0) serve(executor, next);
  else if (mayHold(executor.state)) serveAndHold(executor, next);
  else
    waiters.offer(next.waiter, {
      revision,
      shares: new Map([[next.key, 1]]),
      isConfirmed: false,
      isRenewed: false,
    });
}

function serve(executor: Executor, { waiter, key }: QueuedWaiter, shares?: Shares): boolean {
  return replyToWaiter(executor.state, waiter, (out) => {
    const isServed = executor.serve(waiter, key, out, shares);
    replyBytesLeft -= out.bulkBytes;
    return isServed;
  });
}

/**
 * Serves a waiter whose client is known to be connected, unless it would overtake the offers of `reserved`
 * elements. Otherwise holds its reply or, failing that, reserves elements for it.
 * Returns false if the key has nothing for it.
 */
function serveOrOffer(executor: Executor, next: QueuedWaiter, reserved: number): boolean {
  const { waiters, revision } = executor.state;
  const { waiter, key } = next;
  if (reserved === 0 && replyBytesLeft >= 0 && waiters.presence.proves(waiter)) return serve(executor, next);
  const readsAllKeys = waiter.kind >= groupClaimers && waiter.endKey - waiter.firstKey > 1;
  const holds = reserved === 0 && mayHold(executor.state);
  if (holds && !readsAllKeys) return serveAndHold(executor, next);
  const count = executor.shareOf(waiter, key, reserved);
  // Without data, the reply can still be an error, such as that the stream was deleted.
  if (count === 0) return holds ? serveAndHold(executor, next) : reserved === 0 && serve(executor, next);
  const shares = readsAllKeys ? sharesOfAllKeys(executor, waiter) : new Map([[key, count]]);
  if (holds) return serveAndHold(executor, next, shares);
  waiters.offer(waiter, { revision, shares, isConfirmed: false, isRenewed: false });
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

/**
 * Serves the oldest reservation of a key if its client is confirmed, or its reply can be held. That marks the key as
 * ready for the next one.
 */
function serveFirstOffer(executor: Executor, ready: AwaitedKey, group: string): void {
  const { waiters, revision } = executor.state;
  const first = waiters.next(ready, offered, 0, group);
  if (first === undefined || checked.has(first.waiter.id)) return;
  const { waiter } = first;
  const { shares, isConfirmed, isRenewed } = waiter.offer!;
  checked.add(waiter.id);
  const mayReply = replyBytesLeft >= 0 && (isConfirmed || waiters.presence.proves(waiter));
  if (!mayReply && !mayHold(executor.state)) {
    if (isConfirmed) waiters.offer(waiter, { revision, shares, isConfirmed: false, isRenewed });
    return;
  }
  const keys = [...shares.keys()];
  for (const key of keys)
    if (key !== first.key && waiters.next(keyOf(waiter, key), offered, 0, group)!.waiter.id < waiter.id)
      return;
  if (keys.some((key) => executor.shareOf(waiter, key, 0) === 0)) waiters.withdraw(waiter);
  // An offer is renewed only once, or a producer that keeps replacing the key would starve the client.
  else if (!isRenewed && keys.some((key) => isRecreated(executor, waiter, key)))
    waiters.offer(waiter, { revision, shares, isConfirmed: false, isRenewed: true });
  else if (!(mayReply ? serve : serveAndHold)(executor, first, shares)) waiters.withdraw(waiter);
}

/** Whether an existing key was emptied and filled again since the offer, so that the confirmation may predate its data. */
function isRecreated({ state }: Executor, { args, db, offer }: Waiter, key: number): boolean {
  const keyspace = state.keyspaces[db]!;
  const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
  return createdOf(keyspace.arena, handle) > offer!.revision;
}

function keyOf({ db, args }: Waiter, key: number): AwaitedKey {
  return awaitedKey(db, args.text(key));
}
