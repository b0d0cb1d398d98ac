import type { Command as Definition } from "../../protocol/commands/definition.ts";
import { mayBeNumbered } from "../../protocol/commands/families/session.ts";
import type { Reply } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import type { OperationKind } from "../operations/definitions.ts";
import { definitionOf, lower } from "../operations/definitions.ts";
import { type Command, numberOr0, revisionSeen } from "./commands.ts";

/**
 * Builds an arbitrary command whose reply is returned unconverted. Throws `KvClientError` ERR for a command
 * that needs a dedicated connection.
 */
export function anyCommand(words: readonly RequestArgument[], bulkForm: BulkForm): Command<Reply> {
  if (words.length === 0)
    throw new KvClientError("ERR", "the command is empty: pass its name as the first argument");
  if (changesConnection(words))
    throw new KvClientError("ERR", "this command changes its connection, which is shared: see acquire()");
  if (blocks(words))
    throw new KvClientError("ERR", "this command blocks its connection, which is shared: see acquire()");
  const revisionIn = revisionReaders.get(lower(words[0]));
  const row = definitionOf(words);
  return {
    kind: kindOf(words),
    words,
    bulkForm,
    convert: (reply) => reply,
    runsScript: row?.script !== undefined,
    index: row?.reaches === "readsIndex" ? String(words[1]) : undefined,
    ...(revisionIn && { revisionIn }),
  };
}

/**
 * Functions that extract the revision from a reply, by command name. The writes return a revision only with IFREV,
 * and that is their only numeric reply.
 */
const revisionReaders: ReadonlyMap<string, (reply: Reply) => number> = new Map([
  ["getrev", revisionSeen],
  ["set", numberOr0],
  ["json.getrev", revisionSeen],
  ["json.set", numberOr0],
  ["json.merge", numberOr0],
]);

/** Whether a command only reads or writes keys, so that any node can execute it. */
export function isAboutKeys(words: readonly RequestArgument[]): boolean {
  return !changesConnection(words) && kindOf(words) !== "plain";
}

/** Whether a command only reads keys, so that it is safe to retry. */
export function isRead(words: readonly RequestArgument[]): boolean {
  return isAboutKeys(words) && definitionOf(words)?.route === "read";
}

/** Classifies a command. An unknown command may write, so it is never retried after an unknown outcome. */
function kindOf(words: readonly RequestArgument[]): OperationKind {
  const row = definitionOf(words);
  if (row?.route === "read") return usesCursor(row, words) ? "harmless" : "read";
  return row?.route === "write" && mayBeNumbered(row) ? "write" : "plain";
}

/** Whether a read opens or continues a cursor. Only one member has that, so all such reads try the leader first. */
function usesCursor({ name, reaches }: Definition, words: readonly RequestArgument[]): boolean {
  return (
    reaches === "readsCursor" ||
    (name === "ft.aggregate" && words.some((word) => lower(word) === "withcursor"))
  );
}

/** Redis commands that change connection state. kvorum lacks them, so they are not in the command table. */
const redisOnly: readonly string[] = ["asking", "sync", "psync"];

/** Whether a command can block its connection, which would delay all commands pipelined after it. */
export function blocks(words: readonly RequestArgument[]): boolean {
  const row = definitionOf(words);
  if (row === undefined) return false;
  const { blocksConnection, flags, waitsWith, keysAfter, wrappedCommandAt } = row;
  if (wrappedCommandAt !== undefined) return blocks(words.slice(wrappedCommandAt));
  if (waitsWith === undefined) return flags.includes("blocking") || blocksConnection === true;
  const keysWord = keysAfter?.word.toLowerCase();
  for (let i = 1; i < words.length && lower(words[i]) !== keysWord; i++) {
    if (lower(words[i]) === waitsWith) return true;
    // Skip the group and consumer names, which could be mistaken for keywords.
    if (lower(words[i]) === "group") i += 2;
  }
  return false;
}

export function changesConnection(words: readonly RequestArgument[]): boolean {
  return definitionOf(words)?.changesConnection === true || redisOnly.includes(lower(words[0]));
}
