import { limits } from "../base/limits.ts";
import { Arguments } from "./arguments.ts";
import { topLevelCommands } from "./commands/table.ts";
import { InlineSplitter } from "./inline.ts";
import { textCommandNames } from "./text.ts";

export type Protocol = "redis" | "text";

/**
 * Detects whether a connection uses Redis' protocol or kvorum's line-based text protocol (text.ts). `SET a b`
 * is valid both in the text protocol and as a Redis inline command, so lines are buffered until one is valid
 * in only one of them:
 *
 *     INCR a, INFO, *2              Redis: a command that the text protocol lacks, or a RESP array
 *     SET a b EX 60                 Redis: the text protocol would store the options as part of the value
 *     STATUS, DELETE a, QUIT        the text protocol
 *     SET a b, GET a, NO_SUCH       ambiguous: a later line may decide
 *
 * A client that waits for a reply to ambiguous lines is assumed to use the text protocol.
 * server/connection/protocol-detector.ts detects that with a timeout.
 */
export class ProtocolDetector {
  /** Number of complete lines buffered so far. */
  lineCount = 0;
  /** Offset of the next line, after `next` has returned "ping". */
  position = 0;
  /** Number of buffered bytes that have already been examined. */
  #readBytes = 0;
  #hasPinged = false;
  readonly #isUnauthenticated: () => boolean;

  /**
   * `isUnauthenticated` returns true while the client has yet to authenticate. Stricter size limits apply
   * until then.
   */
  constructor(isUnauthenticated: () => boolean) {
    this.#isUnauthenticated = isUnauthenticated;
  }

  /**
   * Examines bytes[at, end), which start at the first unanswered line. Returns "ping" if that line is a PING,
   * which has the same reply in both protocols; the caller replies and continues at `position`. Returns
   * undefined if the protocol is still ambiguous; the caller keeps the bytes and calls again with more.
   */
  next(bytes: Buffer, at: number, end: number): Protocol | "ping" | undefined {
    let p = at + this.#readBytes;
    for (;;) {
      const newline = bytes.indexOf(0x0a, p);
      const isComplete = newline >= 0 && newline < end;
      // If the line is too long for both protocols, choose by its first word. After a text protocol command,
      // such as SET with an oversized value, that protocol reports an error and continues. Otherwise the
      // start of the next command is unknown, so choose Redis, which closes the connection.
      const lineEnd = isComplete ? newline : end;
      if (lineEnd - p > limits.textLineBytesMax)
        return textCommandNames.includes(firstWord(bytes, p, lineEnd)[0]) ? "text" : "redis";
      if (!isComplete) break;
      const protocol = this.#protocolOf(bytes, p, newline);
      if (protocol !== undefined) return protocol;
      p = newline + 1;
      this.lineCount++;
    }
    this.#readBytes = p - at;
    const bytesMax = this.#isUnauthenticated() ? limits.textLineBytesMax : limits.openingBytesMax;
    return end - at > bytesMax ? likelyProtocol(bytes, at, end) : undefined;
  }

  #protocolOf(bytes: Buffer, at: number, newline: number): Protocol | "ping" | undefined {
    const [word, hasArguments] = firstWord(bytes, at, newline);
    const isCarriageReturn = newline > at && bytes[newline - 1] === 0x0d;
    if (this.lineCount === 0) {
      if (word === "PING" && !hasArguments && !this.#isUnauthenticated()) {
        this.position = newline + 1;
        this.#hasPinged = true;
        return "ping";
      }
      // A load balancer's Redis health check sends PING and then QUIT, and expects a reply to both.
      if (word === "QUIT" && this.#hasPinged && isCarriageReturn) return "redis";
    }
    if (textOnly.has(word)) return "text";
    if (word === "SET" && hasSetOptions(bytes, at, newline)) return "redis";
    const isBinary = isCarriageReturn && /^\*\d+$/.test(word);
    return isBinary || redisOnly.has(word) ? "redis" : undefined;
  }
}

/** Command names that are valid in both protocols. */
const common: ReadonlySet<string> = new Set(["GET", "SET", "DEL", "AUTH", "PING"]);
/**
 * Command names that select the text protocol. POST and Host: indicate a browser, whose connection is then
 * closed immediately.
 */
const textOnly: ReadonlySet<string> = new Set(
  [...textCommandNames, "POST", "HOST:"].filter((word) => !common.has(word)),
);
const redisOnly: ReadonlySet<string> = new Set(
  topLevelCommands.map(({ name }) => name.toUpperCase()).filter((name) => !common.has(name)),
);

/** Returns a line's first word in uppercase, and whether arguments follow it. */
function firstWord(bytes: Buffer, at: number, newline: number): [word: string, hasArguments: boolean] {
  let from = at;
  while (from < newline && bytes[from] === 32) from++;
  let to = from;
  while (to < newline && bytes[to]! > 32) to++;
  let next = to;
  while (next < newline && bytes[next]! <= 32) next++;
  return [bytes.toString("latin1", from, Math.min(to, from + wordBytesMax)).toUpperCase(), next < newline];
}

/** Maximum length of the first word to examine, in bytes. It exceeds every command name. */
const wordBytesMax = 32;

/**
 * Guesses the protocol of a client that bulk-loads data without waiting for replies, when all its lines are
 * ambiguous. Both protocols store single-word values identically. Multi-word values need quotes in Redis, so
 * a Redis file has hardly any unquoted ones. If more than 1% of the lines look like that, the client uses the
 * text protocol.
 */
export function likelyProtocol(bytes: Buffer, at: number, end: number): Protocol {
  const sampleEnd = Math.min(end, at + limits.textLineBytesMax);
  let lines = 0;
  let textLines = 0;
  for (let p = at; ; lines++) {
    const newline = bytes.indexOf(0x0a, p);
    if (newline < 0 || newline >= sampleEnd) break;
    if (isLikelyText(bytes, p, newline)) textLines++;
    p = newline + 1;
  }
  return textLines * 100 > lines ? "text" : "redis";
}

/** Whether a bulk-loaded line suggests the text protocol: a GET, or a SET that Redis would reject. */
function isLikelyText(bytes: Buffer, at: number, newline: number): boolean {
  const [word] = firstWord(bytes, at, newline);
  if (word === "GET") return true;
  if (word !== "SET") return false;
  const args = new Arguments();
  if (!new InlineSplitter().split(bytes, at, newline, args)) return true;
  return args.count > 3 && !setOptions.test(args.text(3));
}

/** Whether a SET continues with options after its value, and ends with a condition or an expiry. */
function hasSetOptions(bytes: Buffer, at: number, newline: number): boolean {
  if (!endsWithSetOption(bytes, at, newline)) return false;
  const args = new Arguments();
  return (
    new InlineSplitter().split(bytes, at, newline, args) && args.count > 3 && setOptions.test(args.text(3))
  );
}

/** Whether bytes[at, end) end with a condition or an expiry of Redis' SET. */
export function endsWithSetOption(bytes: Buffer, at: number, end: number): boolean {
  return lastSetOption.test(bytes.toString("latin1", Math.max(at, end - tailBytes), end));
}

/** The number of bytes at the end of a line that are searched for the options of SET. */
const tailBytes = 64;
const lastSetOption = / (?:NX|XX|KEEPTTL|(?:EX|PX|EXAT|PXAT) +\d+)(?: +GET)?\s*$/i;
const setOptions = /^(?:NX|XX|GET|EX|PX|EXAT|PXAT|KEEPTTL|IFEQ|IFREV)$/i;
