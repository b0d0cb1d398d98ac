import { limits } from "../../../base/limits.ts";
import { u48Max } from "../../../base/numbers.ts";
import { Arguments } from "../../../protocol/arguments.ts";
import { sessionPrefixLength } from "../../../protocol/commands/families/session.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { takeOver } from "../../executor/blocked/holding.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Slice } from "../../executor/execution.ts";
import { slotsMoving } from "../../executor/slot-check.ts";
import { LinkReply } from "../../state/sessions/link-replies.ts";
import type { Session } from "../../state/sessions/session.ts";
import { syntaxError } from "../shared/errors.ts";

/**
 * Internal commands for the sessions of links between shards (shards/routing/README.md):
 *
 *     KVORUM LINK OPEN milliseconds    opens a session, and replies with its ID
 *     KVORUM LINK RENEW id low …       resets the TTL of each session, and drops its replies below `low`
 *     KVORUM LINK SEAL id sequence …   stops the session, and replies with the outcome of each command: its reply,
 *                                      1 if that was not stored, or null if it was not executed
 */
export const linkSessionCommands: EngineCommands = {
  "kvorum|link": { run: changeLink, since: 9, allocates: "none", event: "none" },
};

function changeLink(x: Execution): void {
  const { args, out } = x;
  const numbers = Array.from({ length: args.count - 3 }, (_, i) => Number(args.integer(3 + i)));
  if (!numbers.every((number) => number >= 1 && number <= u48Max)) out.error(syntaxError);
  else if (args.is(2, "open")) open(x, numbers[0]!);
  else if (args.is(2, "renew")) renew(x, numbers);
  else if (args.is(2, "seal")) seal(x, numbers[0]!, numbers.slice(1));
  else out.error(syntaxError);
}

/** Like the sessions of members, these are exempt from the limit for clients. `maxclients` bounds their number. */
function open(x: Execution, ttlMs: number): void {
  const { state, out } = x;
  if (!state.shard.opensSessions) {
    out.refuse(slotsMoving);
    return;
  }
  const id = state.shard.nextSessionId(state.revision);
  state.sessions.open(id, Math.min(ttlMs, limits.sessionTtlMsMax));
  state.sessions.find(id)!.link = "open";
  // The session ID is the revision of this write.
  state.revision = id - 1;
  x.changed = true;
  out.integer(id);
}

function renew({ state: { sessions }, out }: Execution, numbers: readonly number[]): void {
  for (let i = 0; i + 1 < numbers.length; i += 2) {
    const session = sessions.find(numbers[i]!);
    if (session?.link === "open") sessions.use(session, numbers[i + 1]!);
  }
  out.ok();
}

function seal(x: Execution, id: number, sequences: readonly number[]): void {
  const { state, out } = x;
  const session = state.sessions.find(id);
  if (session?.link === undefined) {
    out.error(`NOSESSION session ${id} is unknown or has expired`);
    return;
  }
  state.sessions.use(session, session.low);
  session.link = "sealed";
  out.array(sequences.length);
  for (const sequence of sequences) {
    takeOver(x, id, sequence);
    const reply = session.replies.get(sequence);
    if (reply !== undefined) out.bulkText(reply);
    else if (session.replies.has(sequence)) out.integer(1);
    else out.null();
  }
}

/** Executes the command in `SESSION ID` for a link session. It may be a read, and its number is never sent twice. */
export function applyForLink(x: Execution, session: Session, sequence: number, low: number): void {
  const { state, out } = x;
  const { sessions, waiters } = state;
  const { id } = session;
  const isUsed =
    sequence < session.low || session.replies.has(sequence) || waiters.findNumbered(id, sequence);
  if (session.link === "sealed" || isUsed) {
    out.error(`OUTDATED_SEQUENCE session ${id} no longer accepts write ${sequence}`);
    return;
  }
  sessions.use(session, low);
  waiters.call.addSession(id, sequence);
  inner.takeRest(x.args, sessionPrefixLength);
  const command = commandOf(inner);
  const reply = new LinkReply(session, sequence, out);
  const execute = (): Slice | undefined => x.executor.executeWithin(command, inner, reply.out);
  const isUnread = out.muted && !command.isLogged;
  const slice = reply.capture(isUnread ? () => state.unobserved(execute) : execute);
  inner.clear();
  if (waiters.findNumbered(id, sequence) !== undefined) reply.release();
  else if (slice === undefined) reply.store(state);
  else
    x.slice = () => {
      const isDone = reply.capture(() => slice(isUnread && reply.out.overflowed));
      if (isDone) reply.store(state);
      return isDone;
    };
}

const inner = new Arguments();
