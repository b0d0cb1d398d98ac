import type { Arguments } from "../../protocol/arguments.ts";
import { sessionPrefixLength } from "../../protocol/commands/families/session.ts";
import { findCommand } from "../../protocol/commands/table.ts";
import type { State } from "../state/state.ts";
import { isTransactionAt, waitPrefixLength } from "./item-words.ts";

const skippedReply =
  "-ERR an operator skipped this command because it crashed the server: it was not applied\r\n";

/**
 * Runs in place of a logged command that an operator chose to skip because it crashes the server. For a write
 * wrapped in SESSION ID, it stores an error as the session's reply; otherwise the client's retry would
 * execute the command after all.
 */
export function skipCommand({ sessions }: State, args: Arguments): void {
  const at = afterMemberPrefix(args);
  if (!isNumberedAt(args, at)) return;
  const [id, sequence, low] = [2, 3, 4].map((i) => Number(args.text(at + i))) as [number, number, number];
  const session = sessions.find(id);
  if (session === undefined || !Number.isSafeInteger(sequence) || !(low <= sequence)) return;
  sessions.use(session, Math.floor(low));
  const hasSpace = session.link !== undefined || sessions.writeRefusal(session) === "";
  if (sequence >= session.low && !session.replies.has(sequence) && hasSpace)
    sessions.keep(session, sequence, skippedReply);
}

/** The name of the command that the client sent, in upper case. Arguments are omitted because they may contain secrets. */
export function loggedName(args: Arguments): string {
  let at = afterMemberPrefix(args);
  if (isNumberedAt(args, at)) at += sessionPrefixLength;
  if (isTransactionAt(args, at)) return "MULTI/EXEC";
  const command = findCommand(args, at);
  const isWrappedScript = args.is(at, "kvorum") && command?.scriptAt !== undefined;
  const sent = isWrappedScript ? findCommand(args, at + command.scriptAt) : command;
  return sent?.fullName.replace("|", " ").toUpperCase() ?? "unknown command";
}

/**
 * Returns the index of the first argument after a KVORUM WAIT or KVORUM JOIN prefix, or 0 if there is none. A
 * member adds these prefixes to client commands.
 */
function afterMemberPrefix(args: Arguments): number {
  if (args.count <= 4 || !args.is(0, "kvorum")) return 0;
  if (args.is(1, "wait")) return waitPrefixLength(args);
  return args.is(1, "join") ? 4 : 0;
}

function isNumberedAt(args: Arguments, at: number): boolean {
  return args.count > at + sessionPrefixLength && args.is(at, "session") && args.is(at + 1, "id");
}
