import { KeptReplyWriter } from "../../../protocol/kept-reply.ts";
import type { Place } from "../../state/returns/place.ts";
import type { State } from "../../state/state.ts";
import { endWaiter, isAbandoned } from "../../state/waiters/replies.ts";
import { isServed, placeAt, type QueuedWaiter, type Waiter } from "../../state/waiters/waiter.ts";
import { confirmed, type Served, type Shares } from "../../state/waiters/waiter-state.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { kinds } from "../../storage/trees/head.ts";
import type { Attempt } from "../engine-command.ts";
import type { Execution } from "../execution.ts";
import type { Executor } from "../executor.ts";

/** The part of `listingBytesMax` that held replies may take. One write can unblock any number of readers of its data. */
const heldShare = 1 / 4;

const captured = new KeptReplyWriter();
// Commands limit their own replies.
captured.limitBytes = Number.POSITIVE_INFINITY;

/** Whether another reply may be held. Otherwise a waiter that cannot be answered yet gets a reservation. */
export function mayHold({ rules, waiters, limits }: State): boolean {
  return rules.heldReplies && waiters.held.bytes < limits.listingBytesMax * heldShare;
}

/** Executes a blocked command, and holds its reply until its member confirms the client. */
export function serveAndHold(executor: Executor, { waiter, key }: QueuedWaiter, shares?: Shares): Attempt {
  const { state } = executor;
  if (isAbandoned(state, waiter)) {
    endWaiter(state, waiter, () => {});
    return true;
  }
  const { args, db } = waiter;
  const keyspace = state.keyspaces[db]!;
  const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
  const deadline = handle === 0 ? 0 : deadlineOf(keyspace.arena, handle);
  const keys = shares === undefined ? [key] : [...shares.keys()];
  const checkpoint = executor.checkpointOf(waiter, keys);
  const { errors } = captured;
  const attempt = executor.serve(waiter, key, captured, shares);
  if (attempt !== true) return attempt;
  const reply = captured.buffer.subarray(0, captured.length);
  // An error needs no confirmation, but a command that has only just blocked is not linked to its client yet.
  if (captured.errors > errors && !state.waiters.presence.isArriving(waiter.id))
    endWaiter(state, waiter, (out) => out.error(reply.toString("latin1", 1, reply.length - 2)));
  else state.waiters.hold(waiter, { revision: state.revision, keys, reply, checkpoint, deadline });
  captured.clear();
  return true;
}

/** Sends a held reply, because its client is confirmed. */
export function confirmHeld(x: Execution, waiter: Waiter<Served>): void {
  if (isAbandoned(x.state, waiter)) x.executor.undo(waiter);
  sendHeld(x.state, { ...waiter, state: confirmed(waiter.state) });
}

/**
 * Undoes the held commands among waiters that are about to be removed. One that cannot be undone, for example because
 * its key was deleted, gets its reply, since its client may be connected after all. Returns the other waiters.
 */
export function undoHeld(x: Execution, waiters: readonly Waiter[]): readonly Waiter[] {
  const held = waiters.filter(isServed);
  const firstPops = new Map<Place, number>();
  for (const waiter of held.filter(isHeldListPop)) {
    const list = poppedList(x.state, waiter);
    firstPops.set(list, Math.min(waiter.state.revision, firstPops.get(list) ?? Number.POSITIVE_INFINITY));
  }
  const answered = undoWithLaterPops(x, held, firstPops);
  return waiters.filter((waiter) => !answered.has(waiter));
}

/** Undoes the held pops after a revision from the list in argument `key`, before an earlier element is put back. */
export function undoLaterPops(x: Execution, key: number, revision: number): void {
  const list = placeAt(x, key);
  // One of the pops stands for the caller's ticket.
  if (x.state.returns.countAt(list) > 1) undoWithLaterPops(x, [], new Map([[list, revision]]));
}

/**
 * Undoes `held`, and returns those that got their replies instead. It also undoes the other held pops from each list of
 * `firstPops` after that revision. They are served again, so that the list keeps its order if their clients are gone too.
 */
function undoWithLaterPops(
  { state, executor }: Execution,
  held: readonly Waiter<Served>[],
  firstPops: ReadonlyMap<Place, number>,
): ReadonlySet<Waiter> {
  const ids = new Set(held.map(({ id }) => id));
  const isLater = (waiter: Waiter<Served>): boolean =>
    !ids.has(waiter.id) &&
    waiter.state.revision > (firstPops.get(poppedList(state, waiter)) ?? Number.POSITIVE_INFINITY);
  const later = firstPops.size === 0 ? [] : state.waiters.all().filter(isHeldListPop).filter(isLater);
  const answered = new Set<Waiter>();
  // Starting with the last pop restores the order of a list.
  for (const waiter of [...held, ...later].sort((a, b) => b.state.revision - a.state.revision)) {
    const isUndone = executor.undo(waiter);
    if (isUndone) {
      if (!ids.has(waiter.id)) state.waiters.withdraw(waiter);
    } else if (ids.has(waiter.id) || state.rules.guardedReturns) {
      // A later pop ends too, because a second attempt could put back an element that LREM has dropped.
      sendHeld(state, waiter);
      answered.add(waiter);
    }
  }
  return answered;
}

function isHeldListPop(waiter: Waiter): waiter is Waiter<Served> {
  return waiter.kind === kinds.list && isServed(waiter);
}

/** The list into which the elements of a held pop would be put back. */
function poppedList({ returns }: State, waiter: Waiter<Served>): Place {
  const origin = placeAt(waiter, waiter.state.keys[0]!);
  return returns.targetOf(origin, waiter.state.revision)?.place ?? origin;
}

/** Ends the blocked command with this session and sequence number, if any, because it was resent on another connection. */
export function takeOver(x: Execution, session: number, sequence: number): void {
  const { waiters } = x.state;
  const waiter = waiters.findNumbered(session, sequence);
  if (waiter === undefined || undoHeld(x, [waiter]).length === 0) return;
  waiters.remove(waiter);
  waiters.callers.outOf(waiter).error("UNBLOCKED the same command was sent again on another connection");
  waiters.callers.answered(waiter);
}

function sendHeld(state: State, waiter: Waiter): void {
  endWaiter(state, waiter, (out) => {
    if (!out.muted) state.waiters.held.replyOf(waiter.id).writeTo(out);
  });
}
