import { limits } from "../../../base/limits.ts";
import { u48Max } from "../../../base/numbers.ts";
import { reached } from "../../../base/reached.ts";
import { Arguments } from "../../../protocol/arguments.ts";
import { mayBeNumbered, sessionPrefixLength } from "../../../protocol/commands/families/session.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { KeptReplyWriter, writeKept } from "../../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { takeOver } from "../../executor/blocked/holding.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { exceedsSessionSlots, slotsMoving } from "../../executor/slot-check.ts";
import { keepReply } from "../../state/sessions/keep-reply.ts";
import type { Session } from "../../state/sessions/session.ts";
import { readInteger } from "../shared/arguments.ts";
import { notAnInteger } from "../shared/errors.ts";
import { applyForLink } from "./link-sessions.ts";

/** Commands for writes that are applied exactly once, even if a client retries them. */
export const sessionCommands: EngineCommands = {
  "session|open": { run: open, since: 1, allocates: "none", event: "none" },
  "session|id": { run: numbered, since: 1, allocates: "value", event: "none" },
  "session|close": { run: close, since: 1, allocates: "none", event: "none" },
  "kvorum|session": { run: open, since: 7, allocates: "request", event: "none" },
};

/**
 * Opens a session and replies with its ID. Handles `SESSION OPEN milliseconds`, and `KVORUM SESSION
 * milliseconds user`, which also records a user with restricted permissions as the owner.
 */
function open(x: Execution): void {
  const ttlMs = readInteger(x, 2);
  if (ttlMs === undefined) return;
  if (ttlMs < 1 || ttlMs > limits.sessionTtlMsMax) {
    x.out.error(`ERR a session may last 1 to ${limits.sessionTtlMsMax} milliseconds`);
    return;
  }
  const { state } = x;
  const refusal = state.shard.opensSessions ? state.sessions.openRefusal : slotsMoving;
  if (refusal !== "") {
    x.out.error(refusal);
    return;
  }
  const id = state.shard.nextSessionId(state.revision);
  state.revision = id - 1;
  state.sessions.open(id, Number(ttlMs));
  if (x.args.count > 3) state.users.sessionOwners.set(id, x.args.copyOf(3));
  // The session ID is the revision of this write, so the write must advance the revision.
  x.changed = true;
  x.out.integer(id);
}

function close(x: Execution): void {
  const id = readCount(x, 2);
  if (id < 0) return;
  const { sessions } = x.state;
  const session = sessions.find(id);
  if (session !== undefined) sessions.close(session);
  x.out.integer(session === undefined ? 0 : 1);
}

/**
 * SESSION ID id sequence low command …: executes a write at most once. `sequence` numbers the write within
 * the session, and `low` is the lowest number for which the client still awaits a reply. See
 * docs/guides/sessions.md.
 */
function numbered(x: Execution): void {
  const id = readCount(x, 2);
  const sequence = id < 0 ? -1 : readCount(x, 3);
  const low = sequence < 0 ? -1 : readCount(x, 4);
  if (low < 0) return;
  if (low < 1 || sequence < low) {
    x.out.error("ERR the sequence of a write is not below the lowest outstanding one, which is 1 at least");
    return;
  }
  const { sessions } = x.state;
  const session = sessions.find(id);
  if (session?.link !== undefined) {
    applyForLink(x, session, sequence, low);
    return;
  }
  x.state.shard.sessionSlots.markUsed(id);
  const isLost = exceedsSessionSlots(x.state, id, x.command, x.args, x.db) && !session?.replies.has(sequence);
  if (session === undefined || isLost) {
    if (session !== undefined) sessions.close(session);
    reached("session-unknown");
    x.out.refuse(`NOSESSION session ${id} is unknown or has expired: the write may have been applied before`);
    return;
  }
  sessions.use(session, low);
  applyOrReplay(x, session, sequence);
}

/** Applies the write with this sequence number, or returns its stored reply if it was applied before. */
function applyOrReplay(x: Execution, session: Session, sequence: number): void {
  const { replies } = session;
  if (replies.has(sequence)) {
    repeat(x, replies.get(sequence));
    return;
  }
  if (sequence < session.low) {
    reached("write-given-up-not-applied");
    x.out.error(
      `OUTDATED_SEQUENCE the session has done with what is below ${session.low}: write ${sequence} is not applied now, and may have been before`,
    );
    return;
  }
  // If this write is a blocking command that is still waiting, the client has lost its old connection and is
  // retrying. The retry takes over the wait, or gets its held reply.
  takeOver(x, session.id, sequence);
  const refusal = x.state.sessions.writeRefusal(session);
  if (replies.has(sequence)) repeat(x, replies.get(sequence));
  else if (refusal === "") applyOnce(x, session, sequence);
  else x.out.error(refusal);
}

/**
 * Applies a session's write for the first time. The reply is stored even if it is an error, because a
 * duplicate request may still be in flight.
 */
function applyOnce(x: Execution, session: Session, sequence: number): void {
  const { state, out } = x;
  inner.takeRest(x.args, sessionPrefixLength);
  const command = commandOf(inner);
  const { waiters } = state;
  waiters.call.addSession(session.id, sequence);
  const kept = spareWriter;
  kept.caller = out;
  kept.limitBytes = state.limits.outputBytesMax;
  const slice = mayBeNumbered(command) ? x.executor.executeWithin(command, inner, kept) : undefined;
  if (!mayBeNumbered(command)) kept.error(`ERR '${command.fullName}' cannot be numbered`);
  inner.clear();
  if (waiters.findNumbered(session.id, sequence) !== undefined) return;
  if (slice === undefined) {
    keepReply(state.sessions, session, sequence, kept, out);
    return;
  }
  // Another engine of this process may execute a write between the slices.
  spareWriter = new KeptReplyWriter();
  x.slice = () => {
    const isDone = slice();
    if (isDone) keepReply(state.sessions, session, sequence, kept, out, writeLong);
    return isDone;
  };
}

/**
 * Sends the stored reply of a write that ran in time slices. A long reply contains only collection elements,
 * which are stored as standard RESP3, so a RESP3 client can receive it without conversion.
 */
function writeLong(out: ReplyWriter, bytes: Buffer, length: number): void {
  if (length > limits.sessionReplyBytesMax && (out.muted || out.protocol === 3))
    out.raw(bytes.subarray(0, length));
  else writeKept(out, bytes, length);
}

function repeat(x: Execution, reply: string | undefined): void {
  reached("retry-answered-from-memory");
  if (reply !== undefined) writeKept(x.out, Buffer.from(reply, "latin1"), reply.length);
  else
    x.out.error(
      `REPLY_NOT_KEPT the write was applied; its reply was over ${limits.sessionReplyBytesMax} bytes, or over the space left for stored replies`,
    );
}

/** Reads an argument as an unsigned 48-bit integer. Replies with an error and returns -1 on invalid input. */
function readCount(x: Execution, index: number): number {
  const value = readInteger(x, index);
  if (value === undefined) return -1;
  if (value >= 0 && value <= u48Max) return Number(value);
  x.out.error(notAnInteger);
  return -1;
}

/**
 * The arguments and the reply of the command that SESSION ID wraps. One of each is enough: SESSION ID cannot
 * be nested.
 */
const inner = new Arguments();
let spareWriter = new KeptReplyWriter();
