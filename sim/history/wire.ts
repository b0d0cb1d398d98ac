import {
  encodeArguments,
  encodeTransaction,
  type Queued,
  type Watched,
} from "../../src/engine/executor/transaction.ts";
import type { Arguments } from "../../src/protocol/arguments.ts";
import { type Reply as Answer, ReplyError } from "../../src/protocol/reply.ts";
import type { Action, PartAction, PartReply, Reply } from "./history.ts";

/** Converts history actions to commands, and their replies back to outcomes. */

/**
 * Raw commands; several form a transaction. They are not part of a history, whose checkers model only keys
 * with single values. Simulator runs send them, and separate checkers verify them.
 */
export interface Commands {
  readonly type: "commands";
  readonly argument: readonly (readonly string[])[];
  readonly isWrite: boolean;
}

/** The session and sequence number of a write. */
export interface Numbered {
  readonly session: string;
  readonly sequence: number;
  readonly low: number;
}

/**
 * Encodes an action in RESP, as a connection passes it to the replica. `tag` is a key that never exists. It
 * is added to a command that would otherwise be indistinguishable from another client's.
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

/** Encodes one queued command in RESP. */
export function wireOfPart(part: PartAction): string {
  return wireOf(wordsOf(part));
}

function wireOf(words: readonly string[]): string {
  const { bytes, from, to } = encodeArguments(words.map(bytesOf));
  return bytes.toString("latin1", from, to);
}

/** Returns the single Redis command (MGET or MSET) that is equivalent to these parts, if there is one. */
export function shortWords(parts: readonly PartAction[]): string[] | undefined {
  if (parts.every((part) => part.type === "get")) return ["MGET", ...parts.map(({ key }) => key)];
  if (parts.every((part) => part.type === "set" && part.ttl === undefined))
    return ["MSET", ...parts.flatMap((part) => (part.type === "set" ? [part.key, part.argument] : []))];
  return undefined;
}

export function numberWords({ session, sequence, low }: Numbered): string[] {
  return ["SESSION", "ID", session, String(sequence), String(low)];
}

/** Returns the command arguments for a single action. */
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

/**
 * The outcome that a reply implies: the command completed, certainly had no effect, or its effect is unknown.
 */
export type ReplyOutcome =
  | { readonly outcome: "known"; readonly reply: Reply }
  | { readonly outcome: "unknown" | "failed"; readonly error: string };

/** Error codes caused by the stored data. They count as ordinary replies. */
const ofState: ReadonlySet<string> = new Set(["ERR", "WRONGTYPE"]);
/**
 * Error codes that count as ordinary replies for collection commands and for transactions that exceed the
 * work limit.
 */
const ofSize: ReadonlySet<string> = new Set(["TOO_LARGE", "EXECABORT"]);
/** Error codes after which a write was or may have been applied (docs/concepts/consistency.md, "Errors"). */
const unknownOutcomeCodes: ReadonlySet<string> = new Set([
  "UNKNOWN_OUTCOME",
  "UNDER_REPLICATED",
  "REPLY_NOT_KEPT",
]);

export function outcomeOfAnswer(action: Action | Commands, answer: Answer): ReplyOutcome {
  const isReply = ({ code }: ReplyError): boolean =>
    ofState.has(code) || (action.type === "commands" && ofSize.has(code));
  if (answer instanceof ReplyError && !isReply(answer))
    return { outcome: unknownOutcomeCodes.has(answer.code) ? "unknown" : "failed", error: answer.message };
  return { outcome: "known", reply: replyOf(action, answer) };
}

function replyOf(action: Action | Commands, answer: Answer): Reply {
  if (action.type === "commands" && Array.isArray(answer)) return answer.map(partOf);
  if (action.type !== "exec") return partOf(answer);
  if (answer === null) return null;
  // MSET has one reply for all its parts.
  if (answer === "OK") return action.argument.map(() => "OK");
  if (!Array.isArray(answer)) throw new Error(`EXEC got the reply of another command: ${answer}`);
  return answer.map(partOf);
}

function partOf(answer: Answer): PartReply {
  if (answer instanceof ReplyError) return { error: answer.message };
  return Buffer.isBuffer(answer) ? answer.toString("latin1") : (answer as string | number | null);
}
