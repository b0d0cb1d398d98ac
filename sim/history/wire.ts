import { type Reply as Answer, ReplyError } from "../../src/protocol/reply.ts";
import { type Action, isWrite, type PartAction, type PartReply, type Reply } from "./history.ts";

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

/** An action as a client sends it. */
export interface Request {
  /** The commands in RESP. The reply to the last one is the action's. */
  readonly commands: readonly string[];
  /** The command that the engine executes. Of a transaction, only the end, which follows its watched keys. */
  readonly wire: string;
}

export function isWriting(action: Action | Commands): boolean {
  return action.type === "commands" ? action.isWrite : isWrite({ action } as never);
}

/** Encodes an action. `tag` is a unique number, which distinguishes a command from others with the same meaning. */
export function requestOf(action: Action | Commands, number: Numbered | undefined, tag: number): Request {
  const front = number === undefined ? [] : numberWords(number);
  const parts = distinctCommandsOf(action, tag);
  if (parts.length === 1) {
    const wire = wireOf([...front, ...parts[0]!]);
    return { commands: [wire], wire };
  }
  const queued = parts.map(wireOf);
  return {
    commands: [wireOf(["MULTI"]), ...queued, wireOf([...front, "EXEC"])],
    wire: queued.map((wire) => bulkOf("0") + bulkOf(wire)).join(""),
  };
}

function distinctCommandsOf(action: Action | Commands, tag: number): readonly (readonly string[])[] {
  if (action.type === "commands") return action.argument;
  if (action.type === "get") return [[spellingsOfGet[tag % spellingsOfGet.length]!, action.key]];
  // The second key never exists.
  return action.type === "del" ? [["DEL", action.key, `-${tag}`]] : commandsOf(action);
}

/** Returns the command of an action, or those of its transaction without MULTI and EXEC. */
export function commandsOf(action: Action): string[][] {
  if (action.type !== "exec") return [wordsOf(action)];
  const short = shortWords(action.argument);
  return short === undefined ? action.argument.map(wordsOf) : [short];
}

const spellingsOfGet = ["GET", "GEt", "GeT", "Get", "gET", "gEt", "geT", "get"];

/** Encodes a command in RESP, with one character per byte. */
export function wireOf(words: readonly string[]): string {
  return `*${words.length}\r\n${words.map(bulkOf).join("")}`;
}

function bulkOf(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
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
