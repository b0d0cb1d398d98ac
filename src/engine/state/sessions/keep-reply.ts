import { limits } from "../../../base/limits.ts";
import { type KeptReplyWriter, writeKept } from "../../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Session, Sessions } from "./session.ts";

/**
 * Stores a write's reply, which `from` holds, in the session under `sequence`, so that a retry of the write
 * gets the same reply. Also copies it to the client's writer `out`.
 */
export function keepReply(
  sessions: Sessions,
  session: Session,
  sequence: number,
  from: KeptReplyWriter,
  out: ReplyWriter,
  write: typeof writeKept = writeKept,
): void {
  const { buffer, length, overflowed, hits, misses } = from;
  const isKept = !overflowed && length <= limits.sessionReplyBytesMax;
  sessions.keep(session, sequence, isKept ? buffer.toString("latin1", 0, length) : undefined);
  out.hits += hits;
  out.misses += misses;
  if (from.observer.hasExceededBudget) out.observer?.onBudgetExceeded();
  from.explainErrors(out.observer);
  // The reply exceeded the output limit of every client, so flag `out` to have the connection closed.
  if (from.overflowed) out.overflowed = true;
  else write(out, from.buffer, from.length);
  from.clear();
}
