import {
  encodeArguments,
  encodeTransaction,
  type Queued,
  type Watched,
} from "../../src/engine/executor/transaction.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import { type Reply as Answer, ReplyError } from "../../src/protocol/reply.ts";
import type { Action, PartAction, PartReply, Reply } from "./history.ts";

/** Actions of a history as commands, and what is answered to them. */

/**
 * Commands in their own words; several are a transaction. A history does not have them: its checkers know keys with single
 * values. They have a place in a run, and other checkers.
 */
export interface Commands {
  readonly type: "commands";
  readonly argument: readonly (readonly string[])[];
  readonly isWrite: boolean;
}

/** The number of a session's write. */
export interface Numbered {
  readonly session: string;
  readonly sequence: number;
  readonly low: number;
}

/**
 * The command in RESP, as a connection hands it to the replica. `tag` is a key that is never there, and makes a
 * command that could be any other's one of its own.
 */
export function commandOfAction(
  action: Action | Commands,
  number: Numbered | undefined,
  watched: readonly Watched[],
  tag: string,
): Arguments {
  const front = number === undefined ? [] : numberWords(number).map(bytesOf);
  if (action.type === "commands") {
    const [first = [], ...others] = action.argument;
    if (others.length === 0) return encodeArguments([...front, ...first.map(bytesOf)]);
    return encodeTransaction(
      watched,
      action.argument.map((words) => queuedOf(words)),
      front,
    );
  }
  if (action.type !== "exec") {
    const words = wordsOf(action);
    if (action.type === "del") words.push(tag);
    return encodeArguments([...front, ...words.map(bytesOf)]);
  }
  const short = shortWords(action.argument);
  if (short !== undefined && watched.length === 0) return encodeArguments([...front, ...short.map(bytesOf)]);
  return encodeTransaction(
    watched,
    action.argument.map((part) => queuedOf(wordsOf(part))),
    front,
  );
}

function queuedOf(words: readonly string[]): Queued {
  return { db: 0, bytes: bytesOf(wireOf(words)) };
}

/** A queued command in RESP. */
export function wireOfPart(part: PartAction): string {
  return wireOf(wordsOf(part));
}

function wireOf(words: readonly string[]): string {
  const { bytes, from, to } = encodeArguments(words.map(bytesOf));
  return bytes.toString("latin1", from, to);
}

/** Where several parts are one command of Redis: MGET and MSET. */
function shortWords(parts: readonly PartAction[]): string[] | undefined {
  if (parts.every((part) => part.type === "get")) return ["MGET", ...parts.map(({ key }) => key)];
  if (parts.every((part) => part.type === "set" && part.ttl === undefined))
    return ["MSET", ...parts.flatMap((part) => (part.type === "set" ? [part.key, part.argument] : []))];
  return undefined;
}

function numberWords({ session, sequence, low }: Numbered): string[] {
  return ["SESSION", "ID", session, String(sequence), String(low)];
}

/** A command of its own. */
export function wordsOf(action: PartAction): string[] {
  switch (action.type) {
    case "get":
      return ["GET", action.key];
    case "set":
      return [
        "SET",
        action.key,
        action.argument,
        ...(action.ttl === undefined ? [] : ["PX", String(action.ttl)]),
      ];
    case "cas": {
      const [expected, value] = action.argument;
      return ["SET", action.key, value, ...(expected === null ? ["NX"] : ["IFEQ", expected])];
    }
    case "incr":
      return ["INCRBY", action.key, String(action.argument)];
    case "append":
      return ["APPEND", action.key, action.argument];
    case "del":
      return ["DEL", action.key];
    case "expire":
      return ["PEXPIRE", action.key, String(action.argument)];
    case "persist":
      return ["PERSIST", action.key];
    case "rename":
      return ["RENAME", action.key, action.argument];
    case "flush":
      return ["FLUSHALL"];
  }
}

function bytesOf(word: string): Buffer {
  return Buffer.from(word, "latin1");
}

/** What a reply says about a command: it was answered, surely did nothing, or nobody knows. */
export type Told =
  | { readonly outcome: "known"; readonly reply: Reply }
  | { readonly outcome: "unknown" | "failed"; readonly error: string };

/** Errors of the command itself, which the state was the reason of: they are replies like others. */
const ofState: ReadonlySet<string> = new Set(["ERR", "WRONGTYPE"]);
/** The same of commands on collections, and of transactions that took too much work. */
const ofSize: ReadonlySet<string> = new Set(["TOO_LARGE", "EXECABORT"]);
/** After these errors a write is applied, or may be (docs/concepts/consistency.md, "Errors"). */
const ofDoubt: ReadonlySet<string> = new Set(["UNKNOWN_OUTCOME", "UNDER_REPLICATED", "REPLY_NOT_KEPT"]);

export function toldBy(action: Action | Commands, answer: Answer): Told {
  const isReply = ({ code }: ReplyError): boolean =>
    ofState.has(code) || (action.type === "commands" && ofSize.has(code));
  if (answer instanceof ReplyError && !isReply(answer))
    return { outcome: ofDoubt.has(answer.code) ? "unknown" : "failed", error: answer.message };
  return { outcome: "known", reply: replyOf(action, answer) };
}

function replyOf(action: Action | Commands, answer: Answer): Reply {
  if (action.type === "commands" && Array.isArray(answer)) return answer.map(partOf);
  if (action.type !== "exec") return partOf(answer);
  if (answer === null) return null;
  // MSET answers once for all.
  if (answer === "OK") return action.argument.map(() => "OK");
  return (answer as readonly Answer[]).map(partOf);
}

function partOf(answer: Answer): PartReply {
  if (answer instanceof ReplyError) return { error: answer.message };
  return Buffer.isBuffer(answer) ? answer.toString("latin1") : (answer as string | number | null);
}
