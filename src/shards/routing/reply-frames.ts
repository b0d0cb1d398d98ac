import type { ReplyForm } from "../../protocol/commands/merge-replies.ts";
import { refusalType } from "./link-protocol.ts";

const REFUSAL = refusalType.charCodeAt(0);
const LF = 10;
const CR = 13;
const STAR = 42;
const MINUS = 45;
const ZERO = 48;

export const okReply: Buffer = Buffer.from("+OK\r\n");

/** What the number in a line means, by the line's first byte. */
const NOTHING = 0;
const BYTES = 1;
const ELEMENTS = 2;
const PAIRS = 3;
const meanings = new Uint8Array(256);
for (const type of Buffer.from("$=!")) meanings[type] = BYTES;
for (const type of Buffer.from("*~")) meanings[type] = ELEMENTS;
for (const type of Buffer.from("%")) meanings[type] = PAIRS;

/**
 * Splits a stream of RESP2 or RESP3 replies into whole replies without decoding them, so that they reach the
 * client byte for byte. The stream comes from a member, so it is well formed and has no push messages.
 */
export class ReplyFrames {
  /** The size of the incomplete reply. */
  partialBytes = 0;
  #partial: Buffer[] = [];
  /** The number of values that the current reply still lacks. */
  #missing = 1;
  /** The bytes of a bulk string, with its CRLF, that are still to come. */
  #bodyBytes = 0;
  /** The meaning of the current line's number; undefined between lines. */
  #meaning: number | undefined;
  #number = 0;
  #isNull = false;

  /** Calls `onReply` for each reply that `chunk` completes. The replies refer to `chunk`, which must not change. */
  push(chunk: Buffer, onReply: (reply: Buffer) => void): void {
    let from = 0;
    for (let at = 0; at < chunk.length;) {
      if (at === from && this.partialBytes === 0 && isOkAt(chunk, at)) {
        at += okReply.length;
        from = at;
        onReply(okReply);
        continue;
      }
      at = this.#bodyBytes > 0 ? this.#skipBody(chunk, at) : this.#readLine(chunk, at);
      if (this.#missing > 0) continue;
      this.#missing = 1;
      onReply(this.#complete(chunk.subarray(from, at)));
      from = at;
    }
    if (from === chunk.length) return;
    this.#partial.push(chunk.subarray(from));
    this.partialBytes += chunk.length - from;
  }

  #complete(end: Buffer): Buffer {
    if (this.partialBytes === 0) return end;
    const reply = Buffer.concat([...this.#partial, end]);
    this.#partial = [];
    this.partialBytes = 0;
    return reply;
  }

  #skipBody(chunk: Buffer, at: number): number {
    const count = Math.min(this.#bodyBytes, chunk.length - at);
    this.#bodyBytes -= count;
    if (this.#bodyBytes === 0) this.#missing--;
    return at + count;
  }

  #readLine(chunk: Buffer, from: number): number {
    let at = from;
    this.#meaning ??= meanings[chunk[at++]!]!;
    while (at < chunk.length) {
      const byte = chunk[at++]!;
      if (byte === LF) {
        this.#endLine();
        break;
      }
      if (this.#meaning === NOTHING || byte === CR) continue;
      if (byte === MINUS) this.#isNull = true;
      else this.#number = this.#number * 10 + byte - ZERO;
    }
    return at;
  }

  #endLine(): void {
    const meaning = this.#isNull ? NOTHING : this.#meaning;
    if (meaning === BYTES) this.#bodyBytes = this.#number + 2;
    else if (meaning === NOTHING) this.#missing--;
    else this.#missing += (meaning === PAIRS ? 2 : 1) * this.#number - 1;
    this.#meaning = undefined;
    this.#number = 0;
    this.#isNull = false;
  }
}

/** Detects the most common reply, which then needs no Buffer of its own. */
function isOkAt(chunk: Buffer, at: number): boolean {
  if (at + okReply.length > chunk.length) return false;
  for (let i = 0; i < okReply.length; i++) if (chunk[at + i] !== okReply[i]) return false;
  return true;
}

/** Returns the encoded elements of an array reply. */
export function elementsOf(array: Buffer): Buffer[] {
  const elements: Buffer[] = [];
  new ReplyFrames().push(bodyOf(array), (element) => elements.push(element));
  return elements;
}

/** Returns what follows the first line of a reply: the elements of an array, or a bulk string with its CRLF. */
export function bodyOf(reply: Buffer): Buffer {
  return reply.subarray(reply.indexOf(LF) + 1);
}

/** Returns the number in the first line of a reply: an integer, or a length. It is -1 for null. */
export function numberOf(reply: Buffer): number {
  const text = reply.toString("latin1", 1, reply.indexOf(CR));
  return text === "" ? -1 : Number(text);
}

export function isError(reply: Buffer): boolean {
  return reply[0] === MINUS || isRefusal(reply);
}

/** Whether a reply is the error of a shard that did not execute the command because of its slots. */
export function isRefusal(reply: Buffer): boolean {
  return reply[0] === REFUSAL;
}

/** Returns the text of an error reply. */
export function errorOf(reply: Buffer): string {
  return reply.toString("latin1", 1, reply.length - 2);
}

export function errorReply(text: string): Buffer {
  return Buffer.from(`-${text}\r\n`, "latin1");
}

function integerReply(value: number): Buffer {
  return Buffer.from(`:${value}\r\n`, "latin1");
}

/** Encodes an array of `count` elements, which `parts` contain. */
export function arrayReply(parts: readonly Buffer[], count: number = parts.length): Buffer {
  return Buffer.concat([Buffer.from(`*${count}\r\n`, "latin1"), ...parts]);
}

export const encodedReplies: ReplyForm<Buffer> = {
  isNull: (reply) => numberOf(reply) < 0,
  isArray: (reply) => reply[0] === STAR,
  numberOf,
  elementsOf,
  integer: integerReply,
  array: arrayReply,
  concatenate(arrays) {
    const count = arrays.reduce((sum, array) => sum + numberOf(array), 0);
    return arrayReply(arrays.map(bodyOf), count);
  },
};
