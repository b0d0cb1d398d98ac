import { limits } from "../../../base/limits.ts";
import { readU32, readU48, writeU32, writeU48 } from "../../../base/numbers.ts";
import { writeText } from "../../../protocol/text-bytes.ts";
import { refuseChunk } from "../chunk-fault.ts";
import { Session } from "./session.ts";

/** The size of a session's header in a snapshot; its replies follow. See ../../snapshot/chunk.ts. */
const headBytes = 28;
const replyHeadBytes = 10;
/** The length that marks a reply which was too long to store. */
const notKept = 0xffff_ffff;
/** No write has this number, so `Session.link` is stored as its reply. */
const linkSequence = 0;

function repliesOf({ replies, link }: Session): Session["replies"] {
  return link === undefined ? replies : new Map(replies).set(linkSequence, link);
}

export function sessionLength(session: Session): number {
  const replies = repliesOf(session);
  let bytes = headBytes + replies.size * replyHeadBytes;
  for (const reply of replies.values()) bytes += reply?.length ?? 0;
  return bytes;
}

/** Serializes a session at offset `at`. Returns the end offset. */
export function writeSession(
  into: Buffer,
  at: number,
  session: Session,
  deadline: number = session.deadline,
): number {
  writeU48(into, at, session.id);
  writeU32(into, at + 6, session.ttlMs);
  writeU32(into, at + 10, deadline % 2 ** 32);
  writeU32(into, at + 14, Math.floor(deadline / 2 ** 32));
  writeU48(into, at + 18, session.low);
  const replies = repliesOf(session);
  writeU32(into, at + 24, replies.size);
  let end = at + headBytes;
  for (const [sequence, reply] of replies) {
    writeU48(into, end, sequence);
    writeU32(into, end + 6, reply?.length ?? notKept);
    end += replyHeadBytes;
    if (reply !== undefined) end += writeText(into, end, reply);
  }
  return end;
}

/**
 * Reads a session at offset `at`, and returns it with its end offset. Throws KvorumError if the session is corrupt or inconsistent.
 */
export function readSession(chunk: Buffer, at: number): { readonly session: Session; readonly end: number } {
  if (at + headBytes > chunk.length) refuseChunk(at, "the chunk ends within a session");
  const deadline = readU32(chunk, at + 14) * 2 ** 32 + readU32(chunk, at + 10);
  const session = new Session(readU48(chunk, at), readU32(chunk, at + 6), deadline);
  session.low = readU48(chunk, at + 18);
  checkSession(session, at);
  const count = readU32(chunk, at + 24);
  // Blocked commands can add their replies to a session that already has `limits.sessionRepliesMax`.
  if (count * replyHeadBytes > chunk.length) refuseChunk(at, `a session of ${count} replies`);
  let end = at + headBytes;
  for (let i = 0; i < count; i++) end = readReply(session, chunk, end);
  return { session, end };
}

function checkSession({ id, ttlMs, deadline, low }: Session, at: number): void {
  if (id < 1) refuseChunk(at, `a session with the id ${id}`);
  if (ttlMs < 1 || ttlMs > limits.sessionTtlMsMax) refuseChunk(at, `a session of ${ttlMs} ms`);
  if (deadline > Number.MAX_SAFE_INTEGER) refuseChunk(at, `a deadline at ${deadline}`);
  if (low < 1) refuseChunk(at, `a session whose lowest sequence is ${low}`);
}

/** Reads a stored reply into the session. Returns its end offset. */
function readReply(session: Session, chunk: Buffer, at: number): number {
  const from = at + replyHeadBytes;
  if (from > chunk.length) refuseChunk(at, "the chunk ends within a session");
  const sequence = readU48(chunk, at);
  const length = readU32(chunk, at + 6);
  const link = sequence === linkSequence ? chunk.toString("latin1", from, from + length) : "";
  if (link === "open" || link === "sealed") {
    session.link = link;
    return from + link.length;
  }
  if (sequence < session.low || session.replies.has(sequence))
    refuseChunk(at, `a reply to write ${sequence}`);
  if (length === notKept) {
    session.replies.set(sequence, undefined);
    return from;
  }
  if (from + length > chunk.length) refuseChunk(at, "the chunk ends within a session");
  if (length > limits.sessionReplyBytesMax) refuseChunk(at, `a reply of ${length} bytes`);
  session.replies.set(sequence, chunk.toString("latin1", from, from + length));
  return from + length;
}
