import { limits } from "../base/limits.ts";
import { Arguments } from "./arguments.ts";
import { sessionPrefixLength } from "./commands/families/session.ts";
import { renamedBytesMax } from "./commands/renames.ts";
import { InlineSplitter } from "./inline.ts";

/** Result of `next`: `args` holds a complete command. */
export const COMMAND = 0;
/**
 * Result of `next`: the command is incomplete. Keep the bytes from `position` onward, and call again with
 * more.
 */
export const PARTIAL = 1;
/** Result of `next`: a command that exceeds a limit was skipped. Reply with `error` and continue. */
export const TOO_LARGE = 2;
/** Result of `next`: the input is not valid RESP. Reply with `error` and close the connection. */
export const BROKEN = 3;
export type Found = typeof COMMAND | typeof PARTIAL | typeof TOO_LARGE | typeof BROKEN;

const CR = 13;
const LF = 10;
const STAR = 42;
const DOLLAR = 36;
const MINUS = 45;
/** Maximum number of digits in a length header, as in Redis. */
const headerDigitsMax = 19;

/**
 * Streaming parser for client commands: RESP arrays of bulk strings, and Redis inline commands. The input may
 * be split anywhere. The parser remembers its progress, so complete arguments are not parsed twice. Limits
 * are checked against declared lengths before any memory is allocated.
 */
export class RequestDecoder {
  readonly args: Arguments = new Arguments();
  /**
   * Offset of the next command after COMMAND or TOO_LARGE. After PARTIAL, offset of the first byte that the
   * caller must retain.
   */
  position = 0;
  error = "";
  /** After TOO_LARGE, the name of the skipped command; "" if that is too long to be one. */
  skippedName = "";
  /**
   * After PARTIAL inside a bulk string, the number of bytes from the command's start to that string's end.
   * Otherwise 0.
   */
  wanted = 0;

  /** Declared argument count of the incomplete command; 0 until its header is read. */
  #declaredCount = 0;
  /** Number of arguments of the unfinished command that have been fully parsed. */
  #parsedCount = 0;
  /** Offset at which `next` resumes, relative to the start of the unfinished command. */
  #resume = 0;
  /** Buffer offset at which the incomplete command started when its offsets in `args` were recorded. */
  #base = 0;
  /** Number of bytes of a rejected command that remain to be skipped before the next bulk string header. */
  #skip = 0;
  /** The error for a command that exceeds a limit, while the command is being skipped. */
  #refusal = "";
  readonly #inline = new InlineSplitter();
  readonly #isUnauthenticated: () => boolean;

  /**
   * `isUnauthenticated` returns true while the client has yet to authenticate. Stricter size limits apply
   * until then.
   */
  constructor(isUnauthenticated: () => boolean = () => false) {
    this.#isUnauthenticated = isUnauthenticated;
  }

  /**
   * Parses the next command from bytes[at, end). After PARTIAL, `at` must point to the first retained byte.
   */
  next(bytes: Buffer, at: number, end: number): Found {
    if (this.#declaredCount === 0) {
      this.args.release();
      if (at >= end) return this.#partial(at);
      if (bytes[at] !== STAR) return this.#nextInline(bytes, at, end);
      const found = this.#header(bytes, at, end);
      if (found !== COMMAND || this.#declaredCount === 0) return found;
    }
    return this.#refusal === "" ? this.#bulks(bytes, at, end) : this.#discard(bytes, at, end);
  }

  /** Releases the memory of the last command, unless the next one is already being parsed. */
  release(): void {
    if (this.#declaredCount === 0) this.args.release();
  }

  /** Reads the header `*N\r\n` of a command. `#declaredCount` stays 0 if the command has no arguments. */
  #header(bytes: Buffer, at: number, end: number): Found {
    const size = readNumber(bytes, at + 1, end);
    if (size === incomplete) return this.#partial(at);
    if (size > limits.unauthenticatedArgumentsMax && size !== huge && this.#isUnauthenticated()) {
      return this.#broken("unauthenticated multibulk length");
    }
    if (size === invalid || size > limits.argumentsAnnouncedMax) {
      return this.#broken("invalid multibulk length");
    }
    this.position = numberEnd;
    this.args.count = 0;
    if (size <= 0) return COMMAND;
    this.#declaredCount = size;
    this.#parsedCount = 0;
    this.#base = at;
    this.#resume = numberEnd - at;
    return COMMAND;
  }

  #bulks(bytes: Buffer, at: number, end: number): Found {
    const args = this.args;
    const declaredCount = this.#declaredCount;
    const hasTooMany = declaredCount > limits.argumentsMax;
    if (at !== this.#base) this.#rebase(at);
    let p = at + this.#resume;
    let i = this.#parsedCount;
    while (i < declaredCount) {
      if (p >= end) return this.#pause(at, p, i);
      if (bytes[p] !== DOLLAR) return this.#expectedDollar(bytes[p]!);
      const size = readNumber(bytes, p + 1, end);
      if (size === incomplete) return this.#pause(at, p, i);
      if (size < 0 || size > limits.bulkBytesMax) return this.#broken("invalid bulk length");
      if (size > limits.unauthenticatedBulkBytesMax && this.#isUnauthenticated()) {
        return this.#broken("unauthenticated bulk length");
      }
      const start = numberEnd;
      const stop = start + size;
      if (size > limits.valueBytesMax || stop - at > limits.commandBytesMax || hasTooMany) {
        args.bytes = bytes;
        const refusal = hasTooMany
          ? countRefusal(declaredCount, i, size)
          : sizeRefusal(args, i, size, stop - at);
        if (refusal !== "") return this.#refuse(refusal, bytes, start, end, size, i);
      }
      if (stop + 2 > end) {
        this.wanted = stop + 2 - at;
        return this.#pause(at, p, i);
      }
      if (bytes[stop] !== CR || bytes[stop + 1] !== LF) return this.#broken("expected CRLF after bulk");
      // Allocate only for arguments that have arrived, not for the declared count.
      if (i >= args.start.length) args.reserve(i + 1);
      args.start[i] = start;
      args.end[i] = stop;
      p = stop + 2;
      i++;
    }
    args.bytes = bytes;
    args.count = declaredCount;
    args.from = at;
    args.to = p;
    this.#declaredCount = 0;
    this.wanted = 0;
    this.position = p;
    return COMMAND;
  }

  /** Adjusts the offsets in `args` after the caller has moved the incomplete command within its buffer. */
  #rebase(at: number): void {
    const { start, end } = this.args;
    const by = at - this.#base;
    for (let i = 0; i < this.#parsedCount; i++) {
      start[i] = start[i]! + by;
      end[i] = end[i]! + by;
    }
    this.#base = at;
  }

  /** Starts skipping a command that exceeds a size limit. */
  #refuse(
    refusal: string,
    bytes: Buffer,
    start: number,
    end: number,
    size: number,
    parsedCount: number,
  ): Found {
    this.skippedName = parsedCount > 0 && this.args.lengthOf(0) <= renamedBytesMax ? this.args.text(0) : "";
    this.args.clear();
    this.#refusal = refusal;
    this.#parsedCount = parsedCount + 1;
    this.#skip = size + 2;
    return this.#discard(bytes, start, end);
  }

  #discard(bytes: Buffer, at: number, end: number): Found {
    let p = at;
    for (;;) {
      const skipped = Math.min(this.#skip, end - p);
      p += skipped;
      this.#skip -= skipped;
      if (this.#skip > 0) return this.#partial(p);
      if (this.#parsedCount === this.#declaredCount) break;
      if (p >= end) return this.#partial(p);
      if (bytes[p] !== DOLLAR) return this.#expectedDollar(bytes[p]!);
      const size = readNumber(bytes, p + 1, end);
      if (size === incomplete) return this.#partial(p);
      if (size < 0 || size > limits.bulkBytesMax) return this.#broken("invalid bulk length");
      p = numberEnd;
      this.#skip = size + 2;
      this.#parsedCount++;
    }
    this.error = this.#refusal;
    this.#refusal = "";
    this.#declaredCount = 0;
    this.position = p;
    return TOO_LARGE;
  }

  #nextInline(bytes: Buffer, at: number, end: number): Found {
    const newline = bytes.indexOf(LF, at);
    if (newline < 0 || newline >= end) {
      if (end - at > limits.textLineBytesMax) return this.#broken("too big inline request");
      return this.#partial(at);
    }
    if (newline - at > limits.textLineBytesMax) return this.#broken("too big inline request");
    const lineEnd = newline > at && bytes[newline - 1] === CR ? newline - 1 : newline;
    if (!this.#inline.split(bytes, at, lineEnd, this.args)) {
      return this.#broken("unbalanced quotes in request");
    }
    this.position = newline + 1;
    return COMMAND;
  }

  #partial(keepFrom: number): Found {
    this.position = keepFrom;
    return PARTIAL;
  }

  #pause(at: number, p: number, parsedCount: number): Found {
    this.#resume = p - at;
    this.#parsedCount = parsedCount;
    return this.#partial(at);
  }

  #expectedDollar(got: number): Found {
    return this.#broken(`expected '$', got '${String.fromCharCode(got)}'`);
  }

  #broken(what: string): Found {
    this.error = `ERR Protocol error: ${what}`;
    return BROKEN;
  }
}

/** Returns the TOO_LARGE error for a command with too many arguments, or "" if its name has to be parsed first. */
function countRefusal(count: number, index: number, size: number): string {
  if (index === 0 && size <= renamedBytesMax) return "";
  return `TOO_LARGE command exceeds the limit of ${limits.argumentsMax} arguments: it has ${count}`;
}

/**
 * Returns the TOO_LARGE error if argument `index`, of `size` bytes, or the command up to the end of that
 * argument (`commandBytes`) exceeds its limit. Otherwise returns "".
 */
function sizeRefusal(args: Arguments, index: number, size: number, commandBytes: number): string {
  const limit = argumentBytesMax(args, index);
  if (size > limit) return `TOO_LARGE argument exceeds the limit of ${limit} bytes: it has ${size}`;
  return commandBytes > limits.commandBytesMax
    ? `TOO_LARGE command exceeds the limit of ${limits.commandBytesMax} bytes`
    : "";
}

/**
 * The maximum length of argument `index`, which depends only on the arguments before it. The payload of RESTORE
 * may exceed the size of a value, because it holds a whole collection.
 */
export function argumentBytesMax(args: Arguments, index: number): number {
  const name = index - payloadIndex;
  const isCommandName =
    name === 0 || (name === sessionPrefixLength && args.is(0, "session") && args.is(1, "id"));
  return isCommandName && (args.is(name, "restore") || args.is(name, "restore-asking"))
    ? limits.dumpPayloadBytesMax
    : limits.valueBytesMax;
}

/** The index of the payload in `RESTORE key ttl payload`. */
const payloadIndex = 3;

/** Negative status codes that `readNumber` returns instead of a length. */
const negative = -1;
const invalid = -2;
const incomplete = -3;
/** Returned by `readNumber` for any number that exceeds every limit. */
const huge = 0x7fffffff;

/** Second output of `readNumber`: the offset after the number's CRLF. */
let numberEnd = 0;

/** Reads a decimal number and CRLF, as strictly as Redis: no plus sign, no leading zero, no space. */
function readNumber(bytes: Buffer, at: number, end: number): number {
  let p = at;
  let value = 0;
  while (p < end) {
    const digit = bytes[p]! - 0x30;
    if (digit < 0 || digit > 9) break;
    value = value * 10 + digit;
    p++;
  }
  if (p + 1 < end && p > at && bytes[p] === CR && bytes[p + 1] === LF) {
    numberEnd = p + 2;
    const digits = p - at;
    if (digits > 1 && bytes[at] === 0x30) return invalid;
    return digits > 9 ? huge : value;
  }
  return readNumberSlow(bytes, at, p, end);
}

/**
 * Slow path of `readNumber`: classifies the input as negative, incomplete or invalid. `p` is the offset after
 * the digits.
 */
function readNumberSlow(bytes: Buffer, at: number, p: number, end: number): number {
  if (p === at && p < end && bytes[p] === MINUS) {
    const size = readNumber(bytes, at + 1, end);
    return size > 0 ? negative : size === 0 ? invalid : size;
  }
  if (p - at > headerDigitsMax) return invalid;
  if (p >= end) return incomplete;
  if (p === at || bytes[p] !== CR) return invalid;
  return p + 1 < end ? invalid : incomplete;
}
