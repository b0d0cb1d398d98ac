import type { Arguments } from "../../protocol/arguments.ts";
import { sessionPrefixLength } from "../../protocol/commands/families/session.ts";

/**
 * The keywords that identify log items which contain other commands:
 *
 *     EXEC watched …                               a transaction: transaction.ts
 *     SESSION ID session sequence low command …    a numbered write, or a numbered transaction
 *
 * Clients send the same words. The ones in the log never change, even if the commands do, since each release reads the logs of
 * all releases before it.
 */
export const transactionWord: Buffer = Buffer.from("EXEC");

/** Whether a transaction begins at this argument. */
export function isTransactionAt(args: Arguments, index: number): boolean {
  return args.count > index + 1 && args.is(index, "exec");
}

/** Whether the command is prefixed with a session's sequence number. */
export function isNumbered(args: Arguments): boolean {
  return args.count > sessionPrefixLength && args.is(0, "session");
}
