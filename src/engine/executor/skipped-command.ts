import type { Arguments } from "../../protocol/arguments.ts";
import { execCommand, findResolved } from "../../protocol/commands/table.ts";
import type { State } from "../state/state.ts";

const skippedReply =
  "-ERR an operator skipped this command because it crashed the server: it was not applied\r\n";

/**
 * Runs in place of a logged command that an operator chose to skip because it crashes the server. For a write
 * wrapped in SESSION ID, it stores an error as the session's reply; otherwise the client's retry would
 * execute the command after all.
 */
export function skipCommand({ sessions }: State, args: Arguments): void {
  const at = findResolved(args)?.sessionAt ?? 0;
  if (at === 0) return;
  const [id, sequence, low] = [0, 1, 2].map((i) => Number(args.text(at + i))) as [number, number, number];
  const session = sessions.find(id);
  if (session === undefined || !Number.isSafeInteger(sequence) || !(low <= sequence)) return;
  sessions.use(session, Math.floor(low));
  const hasSpace = session.link !== undefined || sessions.writeRefusal(session) === "";
  if (sequence >= session.low && !session.replies.has(sequence) && hasSpace)
    sessions.keep(session, sequence, skippedReply);
}

/** The name of the command that the client sent, in upper case. Arguments are omitted because they may contain secrets. */
export function loggedName(args: Arguments): string {
  const sent = findResolved(args)?.inner;
  if (sent === execCommand) return "MULTI/EXEC";
  return sent?.fullName.replace("|", " ").toUpperCase() ?? "unknown command";
}
