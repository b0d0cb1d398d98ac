import { limits } from "../../base/limits.ts";
import { copyBytes } from "../../base/words.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import { writeNumber, writeText } from "../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import { commandsById } from "../commands/index.ts";
import type { Engine } from "../engine.ts";
import { transactionWord } from "./item-words.ts";

/** A key that WATCH names, with the revision that it had then; 0: it was absent. */
export interface Watched {
  readonly db: number;
  readonly key: Buffer;
  readonly revision: number;
}

/** A command between MULTI and EXEC, with the database that was selected. */
export interface Queued {
  readonly db: number;
  /** The command in RESP. */
  readonly bytes: Buffer;
}

/**
 * Builds the item of a transaction in the log, a single RESP command:
 *
 *     EXEC  watched  (db key revision)…  (db command)…
 *
 * `watched` counts the triples, and each `command` is a whole RESP command in one bulk. A numbered transaction begins
 * with the words of SESSION ID, which the caller gives as `number`.
 */
export function encodeTransaction(
  watched: readonly Watched[],
  queued: readonly Queued[],
  number: readonly Buffer[] = [],
): Arguments {
  const parts: Buffer[] = [...number, transactionWord, decimal(watched.length)];
  for (const { db, key, revision } of watched) parts.push(decimal(db), key, decimal(revision));
  for (const { db, bytes } of queued) parts.push(decimal(db), bytes);
  return encodeArguments(parts);
}

/**
 * Carries out a transaction and writes its reply: an array of the commands' replies, or null if a watched key has changed.
 * A transaction that takes too much work is undone and answered with an error; then the result is false. Commands that
 * the connection carries out itself go to `perform`.
 */
export function applyTransaction(
  engine: Engine,
  item: Arguments,
  out: ReplyWriter,
  perform: (command: Command, args: Arguments) => void,
): boolean {
  out.beginsTransaction();
  let isDone = true;
  if (isUnchanged(engine, item)) isDone = applyCommands(engine, item, out, perform);
  else out.nullArray();
  if (!isDone) {
    out.undoesTransaction();
    const { reason } = engine.scriptTime;
    out.error(reason === "" ? tooMuchWork : `EXECABORT Transaction discarded because of: ${reason}`);
  }
  out.endsTransaction(item);
  return isDone;
}

/** Whether every watched key has the revision that WATCH saw. */
function isUnchanged(engine: Engine, item: Arguments): boolean {
  const watched = Number(item.text(1));
  for (let i = 2; i < 2 + watched * 3; i += 3) {
    const revision = engine.revisionOf(Number(item.text(i)), item.copyOf(i + 1));
    if (revision !== Number(item.text(i + 2))) return false;
  }
  return true;
}

function applyCommands(
  engine: Engine,
  item: Arguments,
  out: ReplyWriter,
  perform: (command: Command, args: Arguments) => void,
): boolean {
  out.array((item.count - firstQueued(item)) / 2);
  const { branch } = engine;
  branch.begin();
  return engine.transaction(out, (step) => {
    forEachQueued(item, (command, args, db) => {
      if (branch.isPassedOver && command.insideMulti !== "branch") {
        out.null();
        return true;
      }
      if (commandsById[command.id] !== undefined) return step(command, args, db);
      perform(command, args);
      return true;
    });
  });
}

export const tooMuchWork: string = `EXECABORT Transaction discarded because of: TOO_LARGE it takes longer than ${limits.transactionWorkMax / 1e6} ms: split it`;

/** Visits the commands of a transaction in order, each with its database, until `visit` returns false. */
export function forEachQueued(
  item: Arguments,
  visit: (command: Command, args: Arguments, db: number) => boolean,
): void {
  const args = new Arguments();
  for (let i = firstQueued(item); i < item.count; i += 2) {
    readWholeCommand(item.bytes, item.start[i + 1]!, args);
    if (!visit(commandOf(args), args, Number(item.text(i)))) return;
  }
}

/** Index of the argument with the first queued command's database. */
function firstQueued(item: Arguments): number {
  return 2 + Number(item.text(1)) * 3;
}

/** Encodes words as one RESP command. `memory` is used for it if it is long enough. */
export function encodeArguments(parts: readonly Buffer[], memory?: Buffer): Arguments {
  let size = 16;
  for (const part of parts) size += part.length + 16;
  const bytes = memory !== undefined && memory.length >= size ? memory : Buffer.allocUnsafe(size);
  const args = new Arguments();
  args.reserve(parts.length);
  let at = writeText(bytes, 0, `*${parts.length}\r\n`);
  for (const part of parts) {
    bytes[at++] = dollar;
    at = writeNumber(bytes, at, part.length);
    at += writeText(bytes, at, "\r\n");
    args.start[args.count] = at;
    copyBytes(part, 0, part.length, bytes, at);
    at += part.length;
    args.end[args.count++] = at;
    at += writeText(bytes, at, "\r\n");
  }
  args.bytes = bytes;
  args.to = at;
  return args;
}

const dollar = 36;

function decimal(value: number): Buffer {
  return Buffer.from(String(value));
}
