import { KeptReplyWriter } from "../../protocol/kept-reply.ts";
import type { State } from "../state/state.ts";
import { endWaiter, isAbandoned } from "../state/waiters/replies.ts";
import { isHeld, type QueuedWaiter, type Shares, type Waiter } from "../state/waiters/waiter.ts";
import { deadlineOf } from "../storage/memory/record.ts";
import type { Execution } from "./execution.ts";
import type { Executor } from "./executor.ts";

/** The part of `listingBytesMax` that held replies may take. One write can unblock any number of readers of its data. */
const heldShare = 1 / 4;

const captured = new KeptReplyWriter();
// Commands limit their own replies.
captured.limitBytes = Number.POSITIVE_INFINITY;

/** Whether another reply may be held. Otherwise a waiter that cannot be answered yet gets a reservation. */
export function mayHold({ rules, waiters, limits }: State): boolean {
  return rules.heldReplies && waiters.held.bytes < limits.listingBytesMax * heldShare;
}

/**
 * Executes a blocked command, and holds its reply until its member confirms the client. Returns false if the key has
 * nothing for it.
 */
export function serveAndHold(executor: Executor, { waiter, key }: QueuedWaiter, shares?: Shares): boolean {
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
  if (!executor.serve(waiter, key, captured, shares)) return false;
  const reply = captured.buffer.subarray(0, captured.length);
  // An error needs no confirmation, but a command that has only just blocked is not linked to its client yet.
  if (captured.errors > errors && waiter.id !== state.waiters.presence.arriving)
    endWaiter(state, waiter, (out) => out.error(reply.toString("latin1", 1, reply.length - 2)));
  else state.waiters.hold(waiter, { revision: state.revision, keys, reply, checkpoint, deadline });
  captured.clear();
  return true;
}

/** Sends a held reply, because its client is confirmed. */
export function confirmHeld(x: Execution, waiter: Waiter): void {
  if (isAbandoned(x.state, waiter)) x.executor.undo(waiter);
  sendHeld(x.state, { ...waiter, offer: { ...waiter.offer!, isConfirmed: true } });
}

/**
 * Undoes the held commands among waiters that are about to be removed. One that cannot be undone, for example because
 * its key was deleted, gets its reply, since its client may be connected after all. Returns the other waiters.
 */
export function undoHeld({ state, executor }: Execution, waiters: readonly Waiter[]): readonly Waiter[] {
  const answered = new Set<Waiter>();
  // Starting with the last pop restores the order of a list.
  for (const waiter of waiters.filter(isHeld).sort((a, b) => b.offer!.revision - a.offer!.revision)) {
    if (executor.undo(waiter)) continue;
    sendHeld(state, waiter);
    answered.add(waiter);
  }
  return waiters.filter((waiter) => !answered.has(waiter));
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
