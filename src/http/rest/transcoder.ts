import { StringDecoder } from "node:string_decoder";
import type { Call } from "./call.ts";

/** How replies are written as text. */
export interface Style {
  /** The encoding of strings; undefined if only the ends of the replies are needed. */
  readonly encoding: "utf8" | "base64" | undefined;
  readonly escape: (text: string) => string;
  readonly quote: string;
  readonly array: readonly [open: string, close: string];
  readonly reply: readonly [open: string, close: string];
}

const json: Style = {
  encoding: "utf8",
  escape: (text) => JSON.stringify(text).slice(1, -1),
  quote: '"',
  array: ["[", "]"],
  reply: ['{"result":', "}"],
};

export const styles: Readonly<Record<"json" | "base64" | "resp2" | "events", Style>> = {
  json,
  base64: { ...json, encoding: "base64", escape: (text) => text },
  resp2: { ...json, encoding: undefined },
  events: {
    encoding: "utf8",
    // Upstash's client takes each line that begins with "data: " for an event, so further lines omit the optional space.
    // One that begins with a space needs it.
    escape: (text) => text.replace(/(?:\r\n?|\n)( ?)/g, "\ndata:$1$1"),
    quote: "",
    array: ["", ""],
    reply: ["data: ", "\n\n"],
  },
};

/**
 * Converts the RESP2 replies of a call to text, piece by piece. It builds no objects, so a reply of any size takes little
 * memory, and integers keep all their digits.
 */
export class Transcoder {
  /** The error with which the whole call has failed. */
  refusal: string | undefined;
  readonly #style: Style;
  readonly #isList: boolean;
  /** The numbers of replies that have ended, and that are expected in all. */
  #done = 0;
  #count: number;
  /** For a transaction, the replies that are left before the elements of the reply to EXEC, and their first error. */
  #preamble: number;
  #queueError: string | undefined;
  /** The number of elements that each open array lacks. */
  readonly #arrays: number[] = [];
  #partialLine = "";
  /** The bytes that are left of a bulk string, including its line end. */
  #bulkLeft = 0;
  /** Holds an incomplete character or base64 group of a bulk string that arrives in pieces. */
  #decoder: StringDecoder | undefined;
  /** A line end with which the last piece ended. It is escaped together with the character after it. */
  #lineEnd = "";
  #text = "";

  constructor({ kind, count }: Pick<Call, "kind" | "count">, style: Style) {
    this.#style = style;
    this.#isList = kind === "pipeline" || kind === "transaction";
    this.#count = kind === "stream" ? Number.POSITIVE_INFINITY : count;
    this.#preamble = kind === "transaction" ? count + 1 : 0;
  }

  get isComplete(): boolean {
    return this.#done === this.#count || this.refusal !== undefined;
  }

  /** Whether the text so far ends with a whole reply. */
  get isBetweenReplies(): boolean {
    return this.#arrays.length === 0 && this.#bulkLeft === 0;
  }

  /** Returns the text for the next bytes of the replies. */
  convert(bytes: Buffer): string {
    for (let at = 0; at < bytes.length && !this.isComplete;)
      at = this.#bulkLeft > 0 ? this.#readBulk(bytes, at) : this.#readLine(bytes, at);
    const text = this.#text;
    this.#text = "";
    return text;
  }

  #readBulk(bytes: Buffer, from: number): number {
    const { encoding, escape: escaped, quote } = this.#style;
    const end = Math.min(bytes.length, from + this.#bulkLeft);
    const dataEnd = Math.max(from, Math.min(end, from + this.#bulkLeft - 2));
    this.#bulkLeft -= end - from;
    const isLast = this.#bulkLeft === 0;
    if (encoding !== undefined && isLast && this.#decoder === undefined)
      this.#text += escaped(bytes.toString(encoding, from, dataEnd));
    else if (encoding !== undefined) {
      this.#decoder ??= new StringDecoder(encoding);
      const text =
        this.#lineEnd +
        this.#decoder.write(bytes.subarray(from, dataEnd)) +
        (isLast ? this.#decoder.end() : "");
      this.#lineEnd = isLast ? "" : /\r?\n?$/.exec(text.slice(-2))![0];
      this.#text += escaped(text.slice(0, text.length - this.#lineEnd.length));
      if (isLast) this.#decoder = undefined;
    }
    if (isLast) this.#endValue(quote);
    return end;
  }

  #readLine(bytes: Buffer, from: number): number {
    const end = bytes.indexOf(lineFeed, from) + 1;
    const line = this.#partialLine + bytes.toString("latin1", from, end || bytes.length);
    this.#partialLine = end === 0 ? line : "";
    if (end === 0) return bytes.length;
    const [kind, content] = [line[0]!, line.slice(1, -2)];
    if (this.#preamble > 0) this.#skip(kind, content);
    else this.#beginValue(kind, content);
    return end;
  }

  /** Reads the reply to a queued command, or the first line of the reply to EXEC. */
  #skip(kind: string, content: string): void {
    if (kind === "-") this.#queueError ??= utf8Of(content);
    if (--this.#preamble > 0) return;
    if (kind === "*") this.#count = Number(content);
    else this.refusal = this.#queueError;
  }

  #beginValue(kind: string, content: string): void {
    const { encoding, escape: escaped, quote, array, reply } = this.#style;
    const isReply = this.#arrays.length === 0;
    if (isReply && this.#isList) this.#text += this.#done === 0 ? "[" : ",";
    if (kind === "-") {
      if (isReply && !this.#isList && this.#done === 0) this.refusal = utf8Of(content);
      this.#endValue(JSON.stringify({ error: utf8Of(content) }), "");
      return;
    }
    if (isReply) this.#text += reply[0];
    if (kind === ":") this.#endValue(content);
    else if (kind === "+") {
      // Upstash's client decodes all strings from base64, except for this one.
      const text = isReply && content === "OK" ? content : Buffer.from(content, "latin1").toString(encoding);
      this.#endValue(quote + escaped(text) + quote);
    } else if (content === "-1") this.#endValue("null");
    else if (kind === "$") {
      this.#text += quote;
      this.#bulkLeft = Number(content) + 2;
    } else if (content === "0") this.#endValue(array[0] + array[1]);
    else {
      this.#text += array[0];
      this.#arrays.push(Number(content));
    }
  }

  /** Writes the end of a value, and of the arrays and the reply that end with it. */
  #endValue(text: string, replyEnd: string = this.#style.reply[1]): void {
    const arrays = this.#arrays;
    const isReply = arrays.length === 0;
    this.#text += text;
    for (; arrays.length > 0 && --arrays[arrays.length - 1]! === 0; arrays.pop())
      this.#text += this.#style.array[1];
    if (arrays.length > 0) this.#text += ",";
    else {
      this.#text += isReply ? replyEnd : this.#style.reply[1];
      if (++this.#done === this.#count && this.#isList) this.#text += "]";
    }
  }
}

function utf8Of(latin1: string): string {
  return Buffer.from(latin1, "latin1").toString();
}

const lineFeed = 10;
