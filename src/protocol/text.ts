import { limits } from "../base/limits.ts";
import { Arguments } from "./arguments.ts";
import { BROKEN, COMMAND, type Found, PARTIAL, TOO_LARGE } from "./request-decoder.ts";
import { writeText } from "./text-bytes.ts";

/**
 * The commands of the text protocol, which is meant for use with `nc`. Each command and reply is one line,
 * ending in `\n` or `\r\n`.
 *
 *     SET key value with spaces      OK
 *     GET key                        VALUE value with spaces | NOT_FOUND
 *     DELETE key, DEL key            OK | NOT_FOUND
 *     anything invalid               ERROR reason
 *
 * TextRequestDecoder converts a line to the equivalent RESP command, and `textReply` converts the reply to a line.
 */
export type TextVerb =
  "GET" | "SET" | "DELETE" | "AUTH" | "PING" | "WHO_IS_LEADER" | "STATUS" | "HELP" | "QUIT";

/** All command names of the text protocol, including the alias DEL. */
export const textCommandNames: readonly string[] =
  "GET SET DELETE DEL AUTH PING WHO_IS_LEADER STATUS HELP QUIT".split(" ");

/** Parses text protocol lines into commands. It returns the same result codes as RequestDecoder. */
export class TextRequestDecoder {
  /** The equivalent RESP command. Only set for GET, SET, DELETE and AUTH. */
  readonly args: Arguments = new Arguments();
  position = 0;
  error = "";
  verb: TextVerb = "PING";
  endsWithCrlf = false;
  /**
   * Always 0, because a line does not declare its length. Exists for compatibility with
   * `RequestDecoder.wanted`.
   */
  readonly wanted = 0;

  /** Bytes skipped so far of an oversized line; 0 while the current line is within the limit. */
  #skippedBytes = 0;

  /**
   * Reads the next line from bytes[at, end), with the same results as RequestDecoder.next. TOO_LARGE is also
   * used for any other invalid line: reply with `error` and continue. After BROKEN, reply with `error` unless
   * it is empty, and close the connection.
   */
  next(bytes: Buffer, at: number, end: number): Found {
    const newline = bytes.indexOf(0x0a, at);
    const isComplete = newline >= 0 && newline < end;
    const length = (isComplete ? newline : end) - at;
    if (this.#skippedBytes > 0 || length > limits.textLineBytesMax) {
      this.position = isComplete ? newline + 1 : end;
      return isComplete ? this.#endSkipping() : this.#skip(length);
    }
    if (!isComplete) {
      this.position = at;
      return PARTIAL;
    }
    this.position = newline + 1;
    const stop = newline > at && bytes[newline - 1] === 0x0d ? newline - 1 : newline;
    this.endsWithCrlf = stop < newline;
    return this.#line(bytes, at, stop);
  }

  #endSkipping(): Found {
    this.#skippedBytes = 0;
    return this.#reject(
      `TOO_LARGE line exceeds the limit of ${limits.textLineBytesMax} bytes: use RESP for longer ones`,
    );
  }

  #skip(length: number): Found {
    this.#skippedBytes += length;
    if (this.#skippedBytes <= limits.openingBytesMax) return PARTIAL;
    this.error = `TOO_LARGE no line end within ${limits.openingBytesMax} bytes: end each command with a newline`;
    return BROKEN;
  }

  #line(bytes: Buffer, at: number, end: number): Found {
    let from = at;
    while (from < end && bytes[from] === 32) from++;
    let stop = from;
    while (stop < end && bytes[stop] !== 32) stop++;
    this.args.count = 0;
    if (stop === from) return this.#reject("empty line: try HELP");
    const word = bytes.toString("latin1", from, stop).toUpperCase();
    let rest = stop;
    while (rest < end && bytes[rest] === 32) rest++;
    // An HTTP request, possibly a cross-protocol attack from a web page. Close without a reply, as Redis
    // does.
    if (word === "POST" || word === "HOST:") {
      this.error = "";
      return BROKEN;
    }
    return this.#command(word, bytes, rest, end);
  }

  #command(word: string, bytes: Buffer, rest: number, end: number): Found {
    switch (word) {
      case "GET":
        return this.#oneKey("GET", bytes, rest, end);
      case "DELETE":
      case "DEL":
        return this.#oneKey("DELETE", bytes, rest, end);
      case "SET":
        return this.#set(bytes, rest, end);
      case "AUTH":
        if (rest === end) return this.#reject("AUTH wants a password: AUTH password");
        return this.#fill("AUTH", "AUTH", bytes, [rest, end]);
      case "PING":
      case "WHO_IS_LEADER":
      case "STATUS":
      case "HELP":
      case "QUIT":
        if (rest !== end) return this.#reject(`${word} takes no argument`);
        this.verb = word;
        return COMMAND;
      default:
        return this.#reject(`unknown command '${printable(word.slice(0, 64))}': try HELP`);
    }
  }

  #oneKey(verb: "GET" | "DELETE", bytes: Buffer, rest: number, end: number): Found {
    let stop = end;
    while (stop > rest && bytes[stop - 1] === 32) stop--;
    const space = bytes.indexOf(32, rest);
    if (stop === rest || (space >= 0 && space < stop)) {
      return this.#reject(`${verb} wants one key without spaces: ${verb} key`);
    }
    return this.#fill(verb, verb === "GET" ? "GET" : "DEL", bytes, [rest, stop]);
  }

  #set(bytes: Buffer, rest: number, end: number): Found {
    const space = bytes.indexOf(32, rest);
    if (rest === end || space < 0 || space >= end) {
      return this.#reject("SET wants a key and a value: SET key value with spaces");
    }
    return this.#fill("SET", "SET", bytes, [rest, space, space + 1, end]);
  }

  /**
   * Encodes the command as RESP into `args`. `ranges` holds each argument's start and end offset in `bytes`.
   */
  #fill(verb: TextVerb, name: string, bytes: Buffer, ranges: readonly number[]): Found {
    const args = this.args;
    const resp = Buffer.allocUnsafe(bytesOfCommand(name, ranges));
    let at = writeText(resp, 0, `*${1 + ranges.length / 2}\r\n$${name.length}\r\n`);
    args.start[0] = at;
    at += writeText(resp, at, name);
    args.end[0] = at;
    at += writeText(resp, at, "\r\n");
    let count = 1;
    for (let i = 0; i < ranges.length; i += 2, count++) {
      const from = ranges[i]!;
      const to = ranges[i + 1]!;
      at += writeText(resp, at, `$${to - from}\r\n`);
      args.start[count] = at;
      at += bytes.copy(resp, at, from, to);
      args.end[count] = at;
      at += writeText(resp, at, "\r\n");
    }
    args.bytes = resp;
    args.count = count;
    args.from = 0;
    args.to = at;
    this.verb = verb;
    return COMMAND;
  }

  #reject(reason: string): Found {
    this.error = reason;
    return TOO_LARGE;
  }
}

/** Converts a command's RESP2 reply to a text protocol line. */
export function textReply(verb: TextVerb, reply: Buffer): Buffer {
  const kind = reply[0];
  const lineEnd = reply.indexOf("\r\n");
  const line = reply.toString("latin1", 1, lineEnd);
  if (kind === 0x2d) return textLine(`ERROR ${line.startsWith("ERR ") ? line.slice(4) : line}`);
  if (kind === 0x2b) return textLine(line);
  if (kind === 0x3a) return textLine(verb === "DELETE" ? (line === "0" ? "NOT_FOUND" : "OK") : line);
  if (line === "-1") return textLine("NOT_FOUND");
  const value = reply.subarray(lineEnd + 2, reply.length - 2);
  if (value.includes(0x0a))
    return textLine("ERROR the value holds a line end: read it with RESP, as with redis-cli");
  return Buffer.concat([valueWord, value, newline]);
}

export function textLine(text: string): Buffer {
  return Buffer.from(`${text}\n`, "latin1");
}

/** Upper bound on the size of the command in RESP. */
function bytesOfCommand(name: string, ranges: readonly number[]): number {
  let bytes = name.length + 48;
  for (let i = 0; i < ranges.length; i += 2) bytes += ranges[i + 1]! - ranges[i]! + 24;
  return bytes;
}

/** Replaces everything except printable ASCII with question marks. */
function printable(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, "?");
}

const valueWord = Buffer.from("VALUE ");
const newline = Buffer.from("\n");
