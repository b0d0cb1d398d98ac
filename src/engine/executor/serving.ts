import { KeptReplyWriter } from "../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { keepReply } from "../commands/internal/sessions.ts";
import type { Engine } from "../engine.ts";
import type { Waiter } from "../state/waiters/waiter.ts";
import { groupReaders, type ReadyKey } from "../state/waiters/waiters.ts";
import { kindOf } from "../storage/trees/head.ts";

/**
 * Gives what keys have got to the commands that wait for them. Called after a command, or after a whole transaction: what that has
 * added and removed again is seen by no client.
 */
export function serveWaiters(engine: Engine): void {
  const { waiters } = engine;
  // BLMOVE adds what it takes to another key, for which others may wait.
  while (waiters.hasReady) for (const ready of waiters.takeReady()) serveKey(engine, ready);
}

/** Serves the waiters of a key in the order in which they began, until the key has nothing more. */
function serveKey(engine: Engine, ready: ReadyKey): void {
  serveTakers(engine, ready);
  for (const group of engine.waiters.groupsOf(ready)) serveGroup(engine, ready, group);
}

/** Serves consumers of a group, until it has no new entries. */
function serveGroup(engine: Engine, ready: ReadyKey, group: Buffer): void {
  for (let isServed = true; isServed; ) {
    const next = engine.waiters.next(ready, groupReaders, 0, group);
    if (next === undefined) return;
    isServed = answer(engine, next.waiter, (out) => engine.serve(next.waiter, next.key, out));
  }
}

/** Serves those who wait for a value of the kind that the key has. */
function serveTakers(engine: Engine, ready: ReadyKey): void {
  const { db, key } = ready;
  for (let after = 0; ; ) {
    const keyspace = engine.keyspaces[db]!;
    const handle = keyspace.find(key, 0, key.length);
    if (handle === 0) return;
    const next = engine.waiters.next(ready, kindOf(keyspace.arena, handle), after);
    if (next === undefined) return;
    after = next.waiter.id;
    answer(engine, next.waiter, (out) => engine.serve(next.waiter, next.key, out));
  }
}

/** Ends up to `most` waiters whose time is over. */
export function endWaiters(engine: Engine, most: number): void {
  const { waiters } = engine;
  for (let ended = 0; ended < most; ended++) {
    const waiter = waiters.firstOver();
    if (waiter === undefined) return;
    endWaiter(engine, waiter, (out) => out.nullArray());
  }
}

/** Ends a waiter with a reply that takes nothing. */
export function endWaiter(engine: Engine, waiter: Waiter, write: (out: ReplyWriter) => void): void {
  answer(engine, waiter, (out) => {
    write(out);
    return true;
  });
}

/** Ends a waiter whose client sends the same numbered command again, on another connection. */
export function takeOver({ waiters }: Engine, waiter: Waiter): void {
  waiters.remove(waiter);
  waiters.callers.outOf(waiter).error("UNBLOCKED the same command was sent again on another connection");
  waiters.callers.answered(waiter);
}

/**
 * Lets `write` write the reply of a waiter, which then waits no longer. If `write` returns false, there is no reply yet. The reply
 * to a numbered command is kept in its session, in case the client has lost its connection.
 */
function answer(engine: Engine, waiter: Waiter, write: (out: ReplyWriter) => boolean): boolean {
  const { sessions, waiters } = engine;
  const { sequence } = waiter;
  const out = waiters.callers.outOf(waiter);
  if (waiter.session === 0) {
    if (!write(out)) return false;
  } else {
    const session = sessions.find(waiter.session);
    if (session === undefined || sequence < session.low)
      out.error("NOSESSION the session has expired, or has done with this command: nothing was taken for it");
    else {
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
