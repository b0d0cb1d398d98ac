import { KeptReplyWriter } from "../../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { keepReply } from "../sessions/keep-reply.ts";
import { LinkReply } from "../sessions/link-replies.ts";
import type { State } from "../state.ts";
import type { Waiter } from "./waiter.ts";

/** Times out or retries up to `limit` waiters (blocked commands, such as BLPOP) whose time has come. */
export function endWaiters(state: State, limit: number): void {
  const { waiters } = state;
  for (let ended = 0; ended < limit; ended++) {
    const waiter = waiters.firstTimedOut();
    if (waiter === undefined) return;
    if (waiter.retryAt > 0) waiters.retry(waiter);
    else endWaiter(state, waiter, (out) => out.nullArray());
  }
}

/**
 * Unblocks a waiter with the reply that `write` produces, such as a timeout or an error, without consuming an
 * element.
 */
export function endWaiter(state: State, waiter: Waiter, write: (out: ReplyWriter) => void): void {
  replyToWaiter(state, waiter, (out) => {
    write(out);
    return true;
  });
}

/** Whether a waiter's session has expired or no longer expects the reply. `replyToWaiter` then replies with an error. */
export function isAbandoned({ sessions }: State, { session: id, sequence }: Waiter): boolean {
  if (id === 0) return false;
  const session = sessions.find(id);
  return session === undefined || sequence < session.low || session.replies.has(sequence);
}

/**
 * Calls `write` to produce a waiter's reply, and removes the waiter. If `write` returns false, there is no
 * reply yet and the waiter stays blocked. If the command has a session, the reply is also stored there, in
 * case the client has lost its connection.
 */
export function replyToWaiter(state: State, waiter: Waiter, write: (out: ReplyWriter) => boolean): boolean {
  const { sessions, waiters } = state;
  const { sequence } = waiter;
  const out = waiters.callers.outOf(waiter);
  if (waiter.session === 0) {
    if (!write(out)) return false;
  } else {
    const session = sessions.find(waiter.session);
    if (session === undefined || isAbandoned(state, waiter))
      out.error("NOSESSION the session has expired, or has done with this command: nothing was taken for it");
    else if (session.link !== undefined) {
      const reply = new LinkReply(session, sequence, out);
      if (!reply.capture(write)) {
        reply.release();
        return false;
      }
      sessions.use(session, session.low);
      reply.store(state);
    } else {
      if (!write(kept)) return false;
      sessions.use(session, session.low);
      keepReply(sessions, session, sequence, kept, out);
    }
  }
  waiters.remove(waiter);
  waiters.callers.answered(waiter);
  return true;
}

const kept = new KeptReplyWriter();
