import type { Arguments } from "../../protocol/arguments.ts";
import { sessionPrefixLength } from "../../protocol/commands/families/session.ts";

/**
 * The keyword of a transaction in the log. Two kinds of logged command contain other commands:
 *
 *     EXEC watched …                               a transaction (transaction.ts)
 *     SESSION ID session sequence low command …    a write or transaction with a sequence number
 *
 * Clients send the same keywords. Those in the log must never change, even if the client commands do, since
 * each release reads the logs of all earlier releases.
 */
export const transactionKeyword: Buffer = Buffer.from("EXEC");

/** Whether a transaction begins at this argument. */
export function isTransactionAt(args: Arguments, index: number): boolean {
  return args.count > index + 1 && args.is(index, "exec");
}

/** Whether the command is prefixed with a session's sequence number. */
export function isNumbered(args: Arguments): boolean {
  return args.count > sessionPrefixLength && args.is(0, "session");
}
