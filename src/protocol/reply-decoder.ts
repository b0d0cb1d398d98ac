import { limits } from "../base/limits.ts";
import { copyBytes } from "../base/words.ts";
import { type Reply, ReplyError, Verbatim } from "./reply.ts";

/** Result of `next`: `value` holds a complete reply. */
export const REPLY = 0;
/** Result of `next`: `value` holds the elements of an out-of-band push message. */
export const PUSH = 1;
/** Result of `next`: the next reply is incomplete. Add bytes with `push` and call again. */
export const PARTIAL = 2;
/**
 * Result of `next`: the input is not valid RESP or exceeds a limit. `error` has the reason; close the
 * connection.
 */
export const BROKEN = 3;
export type Found = typeof REPLY | typeof PUSH | typeof PARTIAL | typeof BROKEN;

/** Internal result: `value` holds a complete element. */
const ITEM = 4;
/** Internal result: keep parsing, because an aggregate was opened or an attribute was skipped. */
const CONTINUE = 5;
type Step = Found | typeof ITEM | typeof CONTINUE;

/** A partially decoded aggregate: array, map, set, push or attribute. */
interface Frame {
  readonly kind: string;
  readonly items: Reply[];
  missing: number;
}

/** The type in which bulk strings are returned: string or Buffer. Simple strings are always text. */
export type BulkForm = "text" | "bytes";

const LF = 10;
const CR = 13;
const DOLLAR = 36;
const STAR = 42;
const PLUS = 43;
const GREATER = 62;
const ZERO = 48;
const COLON = 58;
const K = 75;
const O = 79;
const startBytes = 16 * 1024;
/** A buffer that has grown beyond this size is released once it is nearly empty. */
const keepBytesMax = 1024 * 1024;

/**
 * Streaming decoder for RESP2 and RESP3 replies. The input may be split anywhere. Decoded array elements are
 * retained, so only an incomplete line or bulk string is parsed again. Attributes are parsed and discarded.
 * Limits are checked against declared lengths before any memory is allocated.
 */
export class ReplyDecoder {
  /** The decoded reply, valid after `next` returns REPLY or PUSH. */
  value: Reply = null;
  error = "";
  /** How bulk strings are returned. May be changed between two replies. */
  bulkForm: BulkForm;

  /** Input buffer. The undecoded bytes are [#at, #end). */
  #bytes: Buffer = Buffer.allocUnsafeSlow(startBytes);
  #at = 0;
  #end = 0;
  readonly #frames: Frame[] = [];
  /** Number of bytes consumed so far for the current reply. */
  #replyBytes = 0;

  constructor(bulkForm: BulkForm) {
    this.bulkForm = bulkForm;
  }

  /** Adds a copy of chunk[0, length). Call `next` until it returns PARTIAL before adding more. */
  push(chunk: Buffer, length: number = chunk.length): void {
    if (this.error !== "") return;
    this.#ensureCapacity(length);
    chunk.copy(this.#bytes, this.#end, 0, length);
    this.#end += length;
  }

  next(): Found {
    if (this.error !== "") return BROKEN;
    for (;;) {
      const step = this.#step();
      const found = step === ITEM ? this.#deliver() : step;
      if (found === REPLY || found === PUSH) this.#replyBytes = 0;
      if (found !== CONTINUE && found !== ITEM) return found;
    }
  }

  /**
   * Decodes one line, plus the body if it is a bulk string header. The most common cases (short integers,
   * "OK", and short bulk or array headers) are parsed without allocating a string.
   */
  #step(): Step {
    const bytes = this.#bytes;
    const at = this.#at;
    const kind = bytes[at];
    if (at + 5 <= this.#end) {
      if (kind === DOLLAR || kind === COLON || kind === STAR || kind === GREATER) {
        const step = this.#number(kind, at + 1);
        if (step !== undefined) return step;
      } else if (kind === PLUS && bytes[at + 1] === O && bytes[at + 2] === K && bytes[at + 3] === CR) {
        if (bytes[at + 4] === LF) return this.#advance(at + 5) ? this.#item("OK", "+", "OK") : BROKEN;
      }
    }
    return this.#line();
  }

  /**
   * Fast path: parses a number of up to nine digits after `:`, `$`, `*` or `>`, and starts the element that
   * it introduces. Returns undefined to fall back to `#line`.
   */
  #number(kind: number, from: number): Step | undefined {
    const bytes = this.#bytes;
    const last = Math.min(from + 9, this.#end - 2);
    let value = 0;
    let at = from;
    for (; at < last; at++) {
      const digit = bytes[at]! - ZERO;
      if (digit < 0 || digit > 9) break;
      value = value * 10 + digit;
    }
    if (at === from || bytes[at] !== CR || bytes[at + 1] !== LF) return undefined;
    if (kind === DOLLAR) return this.#sized("$", value, at + 2);
    if (!this.#advance(at + 2)) return BROKEN;
    return kind === COLON ? this.#item(value, ":", "") : this.#begin(kind === STAR ? "*" : ">", value);
  }

  #line(): Step {
    const newline = this.#bytes.indexOf(LF, this.#at);
    const isComplete = newline >= 0 && newline < this.#end;
    const lineBytes = (isComplete ? newline : this.#end) - this.#at;
    if (lineBytes > limits.replyLineBytesMax) return this.#broken("a line is too long");
    if (!isComplete) return PARTIAL;
    if (lineBytes < 1 || this.#bytes[newline - 1] !== CR) return this.#broken("a line does not end in CRLF");
    const kind = String.fromCharCode(this.#bytes[this.#at]!);
    const text = this.#bytes.toString("utf8", this.#at + 1, newline - 1);
    if (bulkKinds.includes(kind)) return this.#bulk(kind, text, newline + 1);
    if (!this.#advance(newline + 1)) return BROKEN;
    if (aggregateKinds.includes(kind)) return this.#open(kind, text);
    return this.#item(readScalar(kind, text), kind, text);
  }

  /** Consumes the input up to offset `to`. Returns false if the reply exceeds limits.replyBytesMax. */
  #advance(to: number): boolean {
    this.#replyBytes += to - this.#at;
    this.#at = to;
    if (this.#replyBytes <= limits.replyBytesMax) return true;
    this.#broken(`a reply has more than ${limits.replyBytesMax} bytes`);
    return false;
  }

  #item(value: Reply | undefined, kind: string, text: string): Step {
    if (value === undefined) return this.#broken(`no reply begins with ${quoted(kind + text)}`);
    this.value = value;
    return ITEM;
  }

  /**
   * Reads a bulk string such as `$5\r\nhello\r\n`. `start` is the offset after its header. If the string is
   * incomplete, the header is parsed again later.
   */
  #bulk(kind: string, text: string, start: number): Step {
    if (kind === "$" && text === "-1") return this.#advance(start) ? this.#item(null, kind, text) : BROKEN;
    const size = readSize(text);
    if (size === undefined) return this.#broken(`${quoted(kind + text)} announces no length`);
    return this.#sized(kind, size, start);
  }

  #sized(kind: string, size: number, start: number): Step {
    if (this.#replyBytes + size > limits.replyBytesMax) {
      return this.#broken(`"${kind}${size}" is over the limit of ${limits.replyBytesMax} bytes`);
    }
    if (size > limits.replyBulkBytesMax)
      return this.#broken(`"${kind}${size}" is over the limit of ${limits.replyBulkBytesMax} bytes`);
    const end = start + size;
    if (end + 2 > this.#end) return PARTIAL;
    if (this.#bytes[end] !== CR || this.#bytes[end + 1] !== LF) {
      return this.#broken("a bulk does not end in CRLF");
    }
    const value = this.#bulkValue(kind, start, end);
    return this.#advance(end + 2) ? this.#item(value, kind, "") : BROKEN;
  }

  #bulkValue(kind: string, start: number, end: number): Reply | undefined {
    if (kind === "$" && this.bulkForm === "bytes") return this.#copy(start, end);
    const text = this.#bytes.toString("utf8", start, end);
    if (kind === "$") return text;
    if (kind === "!") return new ReplyError(text);
    return text[3] === ":" ? new Verbatim(text.slice(0, 3), text.slice(4)) : undefined;
  }

  #copy(start: number, end: number): Buffer {
    const copy = Buffer.allocUnsafe(end - start);
    copyBytes(this.#bytes, start, end, copy, 0);
    return copy;
  }

  #open(kind: string, text: string): Step {
    if (kind === "*" && text === "-1") return this.#item(null, kind, text);
    const count = readSize(text);
    return count === undefined ? this.#noCount(kind + text) : this.#begin(kind, count);
  }

  #noCount(line: string): Step {
    return this.#broken(`${quoted(line)} announces no number of elements`);
  }

  #begin(kind: string, count: number): Step {
    // Reject a count that cannot fit in the reply size limit, since each element needs at least 3 bytes
    // ("_\r\n").
    if (count * 3 > limits.replyBytesMax) return this.#noCount(kind + count);
    if (kind === ">" && this.#frames.length > 0) return this.#broken("a push message is nested in a reply");
    if (this.#frames.length === limits.replyDepthMax) {
      return this.#broken(`more than ${limits.replyDepthMax} levels of nesting`);
    }
    const frame: Frame = { kind, items: [], missing: kind === "%" || kind === "|" ? count * 2 : count };
    if (frame.missing === 0) return this.#complete(frame);
    this.#frames.push(frame);
    return CONTINUE;
  }

  /**
   * Appends `value` to the innermost open aggregate. If that completes it, appends it to its parent, and so
   * on.
   */
  #deliver(): Step {
    for (;;) {
      if (this.#frames.length === 0) return REPLY;
      const frame = this.#frames[this.#frames.length - 1]!;
      frame.items.push(this.value);
      frame.missing--;
      if (frame.missing > 0) return CONTINUE;
      this.#frames.pop();
      const step = this.#complete(frame);
      if (step !== ITEM) return step;
    }
  }

  #complete(frame: Frame): Step {
    // Drop an attribute. The value that it describes follows.
    if (frame.kind === "|") return CONTINUE;
    this.value = toValue(frame);
    return frame.kind === ">" ? PUSH : ITEM;
  }

  #broken(reason: string): typeof BROKEN {
    this.error = reason;
    this.value = null;
    this.#frames.length = 0;
    this.#bytes = none;
    this.#at = 0;
    this.#end = 0;
    return BROKEN;
  }

  #ensureCapacity(length: number): void {
    const live = this.#end - this.#at;
    const isTooLarge = this.#bytes.length > keepBytesMax && live + length <= startBytes;
    if (!isTooLarge && this.#end + length <= this.#bytes.length) return;
    // Move the undecoded bytes within the buffer only if that leaves half of it free; otherwise allocate a
    // new one.
    const capacity = isTooLarge ? startBytes : Math.max(startBytes, 2 * (live + length));
    const moved =
      capacity <= this.#bytes.length && !isTooLarge ? this.#bytes : Buffer.allocUnsafeSlow(capacity);
    this.#bytes.copy(moved, 0, this.#at, this.#end);
    this.#bytes = moved;
    this.#at = 0;
    this.#end = live;
  }
}

const none: Buffer = Buffer.alloc(0);
const bulkKinds = "$=!";
const aggregateKinds = "*%~>|";

/** Parses a single-line RESP value. Returns undefined if it is invalid. */
function readScalar(kind: string, text: string): Reply | undefined {
  switch (kind) {
    case "+":
      return text;
    case "-":
      return new ReplyError(text);
    case ":":
      return readInteger(text);
    case "(":
      return /^[+-]?\d+$/.test(text) ? BigInt(text) : undefined;
    case ",":
      return readDouble(text);
    case "#":
      return text === "t" ? true : text === "f" ? false : undefined;
    case "_":
      return text === "" ? null : undefined;
    default:
      return undefined;
  }
}

/** Parses an integer: as a number if a double holds it exactly, otherwise as a bigint. */
function readInteger(text: string): number | bigint | undefined {
  if (!/^[+-]?\d{1,20}$/.test(text)) return undefined;
  // Integers have no negative zero, so "-0" is read as 0.
  const value = Number(text) + 0;
  return Number.isSafeInteger(value) ? value : BigInt(text);
}

const doublePattern = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
const nonFiniteDoubles: ReadonlyMap<string, number> = new Map([
  ["inf", Number.POSITIVE_INFINITY],
  ["+inf", Number.POSITIVE_INFINITY],
  ["-inf", Number.NEGATIVE_INFINITY],
  ["nan", Number.NaN],
  ["-nan", Number.NaN],
]);

function readDouble(text: string): number | undefined {
  return doublePattern.test(text) ? Number(text) : nonFiniteDoubles.get(text.toLowerCase());
}

function readSize(text: string): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function toValue({ kind, items }: Frame): Reply {
  if (kind === "~") return new Set(items);
  if (kind !== "%") return items;
  const map = new Map<Reply, Reply>();
  for (let i = 0; i < items.length; i += 2) map.set(items[i]!, items[i + 1]!);
  return map;
}

/** Quotes the first characters of an invalid reply for an error message. */
function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 40));
}
