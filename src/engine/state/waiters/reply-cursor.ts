import { writeKept } from "../../../protocol/kept-reply.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { Span } from "../../storage/trees/item.ts";

const CR = 13;
const DOLLAR = 36;
const PERCENT = 37;
const STAR = 42;
const MINUS = 45;

/** Parses a score as replies format it. */
export function scoreOf(text: string): number {
  return Number(text.replace("inf", "Infinity"));
}

/** Reads the RESP3 reply of a served blocking command in place, since it can have millions of elements. */
export class ReplyCursor {
  readonly #bytes: Buffer;
  readonly #value: Span;
  #at = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#value = new Span().set(bytes, 0, 0);
  }

  get isError(): boolean {
    return this.#bytes[0] === MINUS;
  }

  get isAtEnd(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** Reads an integer, or the size in the header of an array or map. */
  number(): number {
    return Number(this.#line());
  }

  /** Reads a double. */
  score(): number {
    return scoreOf(this.#line());
  }

  /** Reads the next bulk string, and enters any arrays before it. The result is valid until the next call. */
  bulk(): Span {
    while (this.#bytes[this.#at] === STAR) this.#line();
    const length = this.number();
    this.#value.from = this.#at;
    this.#value.to = this.#at + length;
    this.#at += length + 2;
    return this.#value;
  }

  /** Skips `count` values, including the elements of arrays. */
  skip(count: number): void {
    for (let left = count; left > 0; left--) {
      const type = this.#bytes[this.#at];
      const size = this.number();
      if (type === STAR) left += size;
      else if (type === DOLLAR) this.#at += size + 2;
    }
  }

  /** Writes the whole reply in the RESP version of `out`. In RESP2, a map of streams is an array of pairs. */
  writeTo(out: ReplyWriter): void {
    const bytes = this.#bytes;
    if (out.protocol === 3 && !this.isError) out.raw(bytes);
    else if (bytes[0] !== PERCENT) writeKept(out, bytes, bytes.length);
    else {
      out.array(this.number());
      while (!this.isAtEnd) {
        const from = this.#at;
        this.skip(2);
        out.array(2);
        out.raw(bytes.subarray(from, this.#at));
      }
    }
  }

  /** Reads a line without its type byte. */
  #line(): string {
    const from = this.#at + 1;
    this.#at = this.#bytes.indexOf(CR, from) + 2;
    return this.#bytes.toString("latin1", from, this.#at - 2);
  }
}
