import { isUtf8 } from "node:buffer";
import { isUint8Array } from "node:util/types";
import type { Command as Row } from "../../protocol/commands/definition.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { KvClientError } from "../errors.ts";
import { definitionOf, firstKeyAt } from "./definitions.ts";

/** The name and arguments of a command. */
type Words = readonly RequestArgument[];

/** How many keys of a command, and commands of a transaction, a message lists. */
const listedMax = 3;
/** How many bytes of a key or command name a message shows. */
const shownBytesMax = 200;
/** The length from which a server may truncate an argument that it quotes. */
const quotedLengthMin = 64;

/**
 * Returns a copy of a `KvClientError` that names the command and its keys, and has no values. The original is not changed, because
 * several operations can fail with the same error. Returns any other error, or one that names a command, as it is.
 */
export function commandError<E>(error: E, words: Words): E | KvClientError {
  if (!(error instanceof KvClientError) || error.command !== undefined || words.length === 0) return error;
  return copyOf(
    error,
    `${withoutValues(error.message, words)} (${describe(words)})`,
    nameOf(words),
    keysOf(words)[0],
  );
}

/** Like `commandError`, for an error that concerns a whole transaction. */
export function transactionError<E>(error: E, commands: readonly Words[]): E | KvClientError {
  if (!(error instanceof KvClientError) || error.command !== undefined) return error;
  const [key] = keysOf(commands.find((words) => keysOf(words).length > 0) ?? []);
  return copyOf(error, `${error.message} (MULTI: ${listOf(commands, describe, ", ")})`, "MULTI", key);
}

/** Returns the error from which `commandError` or `transactionError` made this one. It has the server's exact text. */
export function originalOf(error: KvClientError): KvClientError {
  return originals.get(error) ?? error;
}

const originals = new WeakMap<KvClientError, KvClientError>();

/** Returns the result of `action`. If that throws `KvClientError`, the error names the command. */
export function forCommand<T>(words: Words, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw commandError(error, words);
  }
}

/**
 * Returns a promise that rejects with `error`. If another promise is resolved with it, the error's stack lists the
 * async functions that await that promise. This avoids capturing a stack for calls that succeed.
 */
export async function rejectAtCaller(error: Error): Promise<never> {
  // Resolving a promise with another one links them only in the next microtask.
  await undefined;
  await undefined;
  Error.captureStackTrace(error);
  throw error;
}

/**
 * Replaces the stack of a `KvClientError` with the async functions that await the current one. Node.js does not trace
 * them through a promise that has several handlers.
 */
export function withCallerStack(error: unknown): unknown {
  if (error instanceof KvClientError) Error.captureStackTrace(error, withCallerStack);
  return error;
}

/**
 * Returns the `ready` promise of an iterator. Its rejection is never unhandled, because a caller that ignores it gets
 * the error from the iteration.
 */
export function readiness(begun: Promise<unknown>): Promise<void> {
  const ready = (async (): Promise<void> => {
    try {
      await begun;
    } catch (error) {
      withCallerStack(error);
      // An earlier handler would hide the caller from the stack.
      ignoreRejection();
      throw error;
    }
  })();
  function ignoreRejection(): void {
    ready.catch(() => {});
  }
  return ready;
}

/**
 * Returns the text of an error reply without the arguments that it quotes, which may be values or passwords. Only
 * errors with the code ERR quote arguments that the server could not parse. The errors of a script are its own.
 */
export function withoutValues(message: string, words: Words): string {
  if (!message.startsWith("ERR ") || definitionOf(words)?.script !== undefined) return message;
  // An explanation in parentheses may follow the quoted arguments of an unknown command.
  let text = message.replace(/, with args beginning with:(?:.*'(?= \(.*\)$)|.*)|(?<=latitude pair) .*/s, "");
  const names = new Set<unknown>(keysOf(words));
  const name = nameOf(words).toLowerCase().split(" ");
  for (const [i, word] of words.entries()) {
    // A server replaces line breaks with spaces.
    const argument = bytesOf(word)
      .toString()
      .replace(/[\r\n]/g, " ");
    if (argument === "" || names.has(word) || name.includes(argument.toLowerCase())) continue;
    const start = argument.slice(0, quotedLengthMin);
    // The comparison ends before bytes that are not ASCII, which a server may decode in another way.
    const ascii = /^[ -~]*/.exec(start)![0];
    if (!text.includes(ascii)) continue;
    const literal = RegExp.escape(ascii);
    // ACL SETUSER joins the arguments of a selector before it quotes them.
    const isJoined = name[0] === "acl" && argument.startsWith("(");
    const rest = isJoined ? ".*" : ascii === argument ? "" : ascii === start ? ".*" : "[^ -~].*";
    const echo = new RegExp(`(?<= )'${literal}${rest}'|(?<=: |option )${literal}${rest}$`, "s");
    text = text.replace(echo, `<argument ${i}>`);
  }
  return text;
}

function copyOf(
  error: KvClientError,
  message: string,
  command: string,
  key: RequestArgument | undefined,
): KvClientError {
  const copy = new KvClientError(error.code, message, error.applied, {
    ...(error.cause !== undefined && { cause: error.cause }),
    command,
    key: key === undefined ? key : textOrBytes(key),
  });
  originals.set(copy, error);
  return copy;
}

function textOrBytes(key: RequestArgument): string | Uint8Array {
  if (!isUint8Array(key)) return String(key);
  return isUtf8(key) ? Buffer.from(key).toString() : key;
}

function describe(words: Words): string {
  return `${nameOf(words)} ${listOf(keysOf(words), (key) => `"${printable(key)}"`, " ")}`.trimEnd();
}

function listOf<T>(items: readonly T[], show: (item: T) => string, separator: string): string {
  const listed = items.slice(0, listedMax).map(show).join(separator);
  return items.length > listedMax ? `${listed} and ${items.length - listedMax} more` : listed;
}

/** Returns the name of a command, such as "GET" or "CONFIG SET". */
function nameOf(words: Words): string {
  const known = definitionOf(words)?.fullName.replace("|", " ");
  // A caller may have passed a whole command line as the name.
  return (known ?? printable(bytesOf(words[0]!).toString().trim().split(/\s/)[0]!)).toUpperCase();
}

/** Returns the keys of a command, its channels, or the beginning of its key range. */
function keysOf(words: Words): Words {
  const definition = definitionOf(words);
  if (definition === undefined) return [];
  return positionsIn(definition, words).flatMap((at) => (isArgument(words[at]) ? [words[at]] : []));
}

function positionsIn(definition: Row, words: Words): number[] {
  const { firstKey, lastKey, keyStep, keyCount, countedKeyStep = 1, reaches } = definition;
  const series = (first: number, last: number, step: number): number[] =>
    Array.from({ length: (Math.min(last, words.length - 1) - first) / step + 1 }, (_, i) => first + i * step);
  if (reaches === "range") return [2];
  if (definition.publishes !== undefined) return [1];
  if (definition.subscribes !== undefined) return series(1, words.length, 1);
  const first = firstKeyAt(definition, words);
  if (first === 0) return [];
  if (first === firstKey) return series(first, lastKey < 0 ? words.length + lastKey : lastKey, keyStep);
  if (keyCount === undefined) return [first];
  return series(first, first + (Number(bytesOf(words[keyCount]!)) - 1) * countedKeyStep, countedKeyStep);
}

/** Formats a name for one line of a log: truncated, and with escapes for control characters and binary data. */
function printable(name: RequestArgument): string {
  const bytes = bytesOf(name);
  const isText = !isUint8Array(name) || isUtf8(name);
  const text = bytes.toString(isText ? "utf8" : "latin1", 0, shownBytesMax);
  const escaped = text.replace(isText ? /["\\\p{C}\p{Zl}\p{Zp}]/gu : /["\\]|[^ -~]/g, (character) =>
    character === '"' || character === "\\"
      ? `\\${character}`
      : Buffer.from(character, isText ? "utf8" : "latin1")
          .toString("hex")
          .replace(/../g, "\\x$&"),
  );
  return bytes.length > shownBytesMax ? `${escaped}…` : escaped;
}

/** Returns the beginning of an argument, which is longer than `shownBytesMax` if the whole is. */
function bytesOf(word: RequestArgument): Buffer {
  if (isUint8Array(word)) return Buffer.from(word.subarray(0, shownBytesMax + 1));
  return Buffer.from(isArgument(word) ? String(word).slice(0, shownBytesMax + 1) : "");
}

/** Whether a value can be sent. An untyped caller may pass anything. */
function isArgument(word: unknown): word is RequestArgument {
  return (
    typeof word === "string" || typeof word === "number" || typeof word === "bigint" || isUint8Array(word)
  );
}
