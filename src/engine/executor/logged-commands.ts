import { Arguments } from "../../protocol/arguments.ts";
import { sessionPrefixLength } from "../../protocol/commands/families/session.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { batchHeaderBytes } from "./batch.ts";
import { isNumbered, isTransactionAt, transactionKeyword } from "./log-keywords.ts";
import type { Watched } from "./transaction.ts";

/** A command in a log entry, as it was sent. `words` holds its arguments as views of the entry's payload. */
export interface LoggedCommand {
  readonly db: number;
  readonly words: readonly Buffer[];
  /** Only for MULTI: the transaction is executed if these keys still have these revisions. */
  readonly watched: readonly Watched[];
}

/**
 * Lists the commands of a log entry for display. A transaction is shown between MULTI and EXEC. Does not use
 * the command table, so it also works for commands of later releases.
 */
export function* loggedCommands(payload: Buffer): Generator<LoggedCommand> {
  const args = new Arguments();
  for (let at = batchHeaderBytes; at < payload.length;) {
    const db = payload[at]!;
    at = readWholeCommand(payload, at + 1, args);
    if (isTransactionAt(args, 0)) yield* transaction(db, args);
    else if (isNumbered(args) && isTransactionAt(args, sessionPrefixLength))
      yield* numberedTransaction(db, args);
    else yield { db, words: argumentsOf(args), watched: [] };
  }
}

/** Lists a transaction wrapped in SESSION ID. That prefix and its arguments are shown before MULTI. */
function* numberedTransaction(db: number, args: Arguments): Generator<LoggedCommand> {
  const item = new Arguments();
  item.takeRest(args, sessionPrefixLength);
  const number = argumentsOf(args).slice(0, sessionPrefixLength);
  for (const command of transaction(db, item)) {
    const isFirst = command.words[0] === multi;
    yield isFirst ? { ...command, words: [...number, multi] } : command;
  }
}

/**
 * Lists the commands of a logged transaction: `EXEC watched (db key revision)… (db command)…`
 * (transaction.ts).
 */
function* transaction(db: number, item: Arguments): Generator<LoggedCommand> {
  const first = 2 + Number(item.text(1)) * 3;
  const watched: Watched[] = [];
  for (let i = 2; i < first; i += 3)
    watched.push({ db: Number(item.text(i)), key: item.copyOf(i + 1), revision: Number(item.text(i + 2)) });
  yield { db, words: [multi], watched };
  const args = new Arguments();
  for (let i = first; i < item.count; i += 2) {
    readWholeCommand(item.bytes, item.start[i + 1]!, args);
    yield { db: Number(item.text(i)), words: argumentsOf(args), watched: [] };
  }
  yield { db, words: [transactionKeyword], watched: [] };
}

function argumentsOf(args: Arguments): Buffer[] {
  return Array.from({ length: args.count }, (_, i) => args.bytes.subarray(args.start[i]!, args.end[i]!));
}

const multi: Buffer = Buffer.from("MULTI");
