import { limits } from "../base/limits.ts";
import { Arguments } from "./arguments.ts";
import { topCommands } from "./commands/table.ts";
import { InlineSplitter } from "./inline.ts";
import { textWords } from "./text.ts";

export type Protocol = "redis" | "text";

/**
 * Finds out which protocol a client speaks if its connection begins with lines. `SET a b` is a line of the text protocol
 * and also an inline command of Redis. So lines wait until one of them belongs to only one protocol:
 *
 *     INCR a, INFO, *2              Redis: a command that the text protocol does not have, or the binary form
 *     STATUS, DELETE a, QUIT        the text protocol
 *     SET a b, GET a, NO_SUCH       either: the next line may tell
 *
 * A client that waits for an answer to such lines speaks the text protocol. server/connection/first-lines.ts notices that by
 * a clock.
 */
export class Opening {
  /** Number of whole lines that wait. */
  lineCount = 0;
  /** After the result "ping": where the next line begins. */
  position = 0;
  /** Bytes of the waiting lines that were examined already. */
  #readBytes = 0;
  #hasPinged = false;
  readonly #isStranger: () => boolean;

  /** `isStranger` tells whether the client must still give its password. Until then it may send only a little. */
  constructor(isStranger: () => boolean) {
    this.#isStranger = isStranger;
  }

  /**
   * Examines bytes[at, end), which begin with the first line that was not answered. Returns "ping" if that line is a PING,
   * which both protocols answer alike: the caller answers it and goes on at `position`. Returns undefined if the protocol
   * is still open: the caller keeps the bytes and calls again with more.
   */
  next(bytes: Buffer, at: number, end: number): Protocol | "ping" | undefined {
    let p = at + this.#readBytes;
    for (;;) {
      const newline = bytes.indexOf(0x0a, p);
      const isWhole = newline >= 0 && newline < end;
      // The line is too long for both protocols. The text protocol answers an error and goes on, which suits a value that is too
      // long. Redis closes: without a word of the text protocol nobody knows where the next command begins.
      const lineEnd = isWhole ? newline : end;
      if (lineEnd - p > limits.textLineBytesMax)
        return textWords.includes(firstWord(bytes, p, lineEnd)[0]) ? "text" : "redis";
      if (!isWhole) break;
      const protocol = this.#protocolOf(bytes, p, newline);
      if (protocol !== undefined) return protocol;
      p = newline + 1;
      this.lineCount++;
    }
    this.#readBytes = p - at;
    const bytesMax = this.#isStranger() ? limits.textLineBytesMax : limits.openingBytesMax;
    return end - at > bytesMax ? likelyProtocol(bytes, at, end) : undefined;
  }

  #protocolOf(bytes: Buffer, at: number, newline: number): Protocol | "ping" | undefined {
    const [word, hasArguments] = firstWord(bytes, at, newline);
    const isCarriageReturn = newline > at && bytes[newline - 1] === 0x0d;
    if (this.lineCount === 0) {
      if (word === "PING" && !hasArguments && !this.#isStranger()) {
        this.position = newline + 1;
        this.#hasPinged = true;
        return "ping";
      }
      // A load balancer's check of a Redis server says PING, then QUIT, and wants an answer to both.
      if (word === "QUIT" && this.#hasPinged && isCarriageReturn) return "redis";
    }
    if (textOnly.has(word)) return "text";
    const isBinary = isCarriageReturn && /^\*\d+$/.test(word);
    return isBinary || redisOnly.has(word) ? "redis" : undefined;
  }
}

/** First words that both protocols know. */
const common: ReadonlySet<string> = new Set(["GET", "SET", "DEL", "AUTH", "PING"]);
/** First words of the text protocol alone. POST and Host: come from a browser, whose connection is closed at once. */
const textOnly: ReadonlySet<string> = new Set(
  [...textWords, "POST", "HOST:"].filter((word) => !common.has(word)),
);
const redisOnly: ReadonlySet<string> = new Set(
  topCommands.map(({ name }) => name.toUpperCase()).filter((name) => !common.has(name)),
);

/** The first word of a line in upper case, and whether another one follows. */
function firstWord(bytes: Buffer, at: number, newline: number): [word: string, hasArguments: boolean] {
  let from = at;
  while (from < newline && bytes[from] === 32) from++;
  let to = from;
  while (to < newline && bytes[to]! > 32) to++;
  let next = to;
  while (next < newline && bytes[next]! <= 32) next++;
  return [bytes.toString("latin1", from, Math.min(to, from + wordBytesMax)).toUpperCase(), next < newline];
}

/** Longer than the name of any command. */
const wordBytesMax = 32;

/**
 * Guesses the protocol of a client that loads data without waiting for answers, if no line belongs to one protocol only.
 * Values of one word are stored alike by both. Values of several words need quotes in Redis, so a file for Redis has hardly
 * any without them: if more than one line in a hundred has one, the client speaks the text protocol.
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

/** Whether a line of loaded data fits only the text protocol: a GET, or a SET that Redis would refuse. */
function isLikelyText(bytes: Buffer, at: number, newline: number): boolean {
  const [word] = firstWord(bytes, at, newline);
  if (word === "GET") return true;
  if (word !== "SET") return false;
  const args = new Arguments();
  if (!new InlineSplitter().split(bytes, at, newline, args)) return true;
  return args.count > 3 && !setOptions.test(args.text(3));
}

const setOptions = /^(?:NX|XX|GET|EX|PX|EXAT|PXAT|KEEPTTL|IFEQ|IFREV)$/i;
