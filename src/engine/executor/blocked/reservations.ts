import { assert } from "../../../base/assert.ts";
import { type AwaitedKey, keyOf, offered, type Waiter } from "../../state/waiters/waiter.ts";
import { createdOf } from "../../storage/memory/record.ts";
import type { Executor } from "../executor.ts";
import { mayHold, serveAndHold } from "./holding.ts";
import { mayReply, serveAndReply } from "./replying.ts";

/**
 * Serves the oldest reservation of a key if its client is confirmed, or its reply can be held. That marks the key as
 * ready for the next one. `checked` has the IDs of the waiters that were tried since the last change.
 */
export function serveFirstReservation(
  executor: Executor,
  ready: AwaitedKey,
  group: string,
  checked: Set<number>,
): void {
  const { waiters, revision } = executor.state;
  const first = waiters.next(ready, offered, 0, group);
  if (first === undefined || checked.has(first.waiter.id)) return;
  const { waiter } = first;
  const { state } = waiter;
  assert(state.name === "reserved", "only waiters with a reservation are in the queue of reservations");
  const { shares, confirmation, renewals } = state;
  checked.add(waiter.id);
  const replies = mayReply() && (confirmation === "received" || waiters.presence.proves(waiter));
  if (!replies && !mayHold(executor.state)) {
    if (confirmation === "received") waiters.reserve(waiter, revision, shares, renewals);
    return;
  }
  const keys = [...shares.keys()];
  for (const key of keys)
    if (key !== first.key && waiters.next(keyOf(waiter, key), offered, 0, group)!.waiter.id < waiter.id)
      return;
  if (keys.some((key) => executor.shareOf(waiter, key, 0) === 0)) waiters.withdraw(waiter);
  // A reservation is renewed only once, or a producer that keeps replacing the key would starve the client.
  else if (renewals === 0 && keys.some((key) => creationOf(executor, waiter, key) > state.revision))
    waiters.reserve(waiter, revision, shares, 1);
  else if ((replies ? serveAndReply : serveAndHold)(executor, first, shares) !== true)
    waiters.withdraw(waiter);
}

/** The revision at which an existing key was created. A confirmation of an earlier reservation may predate its data. */
function creationOf({ state }: Executor, { args, db }: Waiter, key: number): number {
  const keyspace = state.keyspaces[db]!;
  return createdOf(keyspace.arena, keyspace.peek(args.bytes, args.start[key]!, args.end[key]!));
}
