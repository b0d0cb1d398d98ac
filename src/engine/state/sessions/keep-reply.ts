import { limits } from "../../../base/limits.ts";
import { type KeptReplyWriter, writeKept } from "../../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Session, Sessions } from "./session.ts";

/** Stores the reply of a finished numbered write, which is in `from`, in its session and writes it to `out`. */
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
  // The reply exceeds the limit for any client, so the connection is closed.
  if (overflowed) out.overflowed = true;
  else write(out, buffer, length);
  from.clear();
}
