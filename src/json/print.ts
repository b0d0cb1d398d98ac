import type { Meter } from "../base/meter.ts";
import { copyBytes } from "../base/words.ts";
import { needsEscape } from "./builder.ts";
import { ByteOutput } from "./byte-output.ts";
import { CLOSE_BRACE, CLOSE_BRACKET, COLON, COMMA, OPEN_BRACE, OPEN_BRACKET, QUOTE } from "./characters.ts";
import { stepsPerPrintedByte, stepsPerSkip, stepsPerValue } from "./costs.ts";
import { endOf, formAt, forms, isContainer, payloadOf, tags, typeAt } from "./node.ts";

/** The strings of the options INDENT, NEWLINE and SPACE of JSON.GET. */
export interface Layout {
  readonly indent: Buffer;
  readonly newline: Buffer;
  readonly space: Buffer;
}

/**
 * Writes nodes as JSON text. A caller can also write an array or object of its own: `begin`, then `next` before each
 * element or member, then `end`.
 */
export class Printer extends ByteOutput {
  /** Undefined for compact text. */
  layout: Layout | undefined;
  /** The length at which printing may stop, which leaves the text incomplete. */
  wantedBytes: number = Number.POSITIVE_INFINITY;
  #depth = 0;
  /** Whether the innermost open array or object has no element yet. */
  #isEmpty = false;

  protected check(length: number): void {
    this.meter.checkOutput(length);
  }

  override reset(meter: Meter): this {
    this.layout = undefined;
    this.#depth = 0;
    return super.reset(meter);
  }

  value(bytes: Buffer, at: number): void {
    const type = typeAt(bytes, at);
    const from = payloadOf(bytes, at);
    const to = endOf(bytes, at);
    if (type === "array" || type === "object") {
      this.begin(type);
      for (let child = from; child < to; child = endOf(bytes, child)) {
        this.next();
        if (type === "object") {
          this.name(bytes, child);
          child = endOf(bytes, child);
        }
        this.value(bytes, child);
        if (this.length > this.wantedBytes) return;
      }
      this.end(type);
      return;
    }
    this.meter.spend(stepsPerValue + (to - from) * stepsPerPrintedByte);
    if (type === "string") this.#string(bytes, from, to, formAt(bytes, at) === forms.plainString);
    else if (from < to) this.copy(bytes, from, to);
    else this.latin1(type === "null" ? "null" : bytes[at] === tags.true ? "true" : "false");
  }

  begin(type: "array" | "object"): void {
    this.meter.spend(stepsPerValue);
    this.byte(type === "array" ? OPEN_BRACKET : OPEN_BRACE);
    this.#depth++;
    this.#isEmpty = true;
  }

  next(): void {
    if (!this.#isEmpty) this.byte(COMMA);
    this.#isEmpty = false;
    if (this.layout !== undefined) this.#newLine(this.layout);
  }

  /** Writes the string node at `at` as the name of a member. */
  name(bytes: Buffer, at: number): void {
    this.value(bytes, at);
    this.byte(COLON);
    if (this.layout !== undefined) this.#repeat(this.layout.space, 1);
  }

  end(type: "array" | "object"): void {
    this.#depth--;
    if (this.layout !== undefined && !this.#isEmpty) this.#newLine(this.layout);
    this.#isEmpty = false;
    this.byte(type === "array" ? CLOSE_BRACKET : CLOSE_BRACE);
  }

  #newLine({ newline, indent }: Layout): void {
    this.#repeat(newline, 1);
    this.#repeat(indent, this.#depth);
  }

  #repeat(text: Buffer, times: number): void {
    if (text.length === 0) return;
    this.meter.spend(times * (stepsPerValue / 2 + text.length));
    for (let left = times; left > 0; left--) this.copy(text, 0, text.length);
  }

  #string(bytes: Buffer, from: number, end: number, isPlain: boolean): void {
    const to = end - from > this.wantedBytes ? from + this.wantedBytes : end;
    if (isPlain) {
      const at = this.extend(to - from + 2);
      this.bytes[at] = QUOTE;
      copyBytes(bytes, from, to, this.bytes, at + 1);
      this.bytes[this.length - 1] = QUOTE;
      return;
    }
    this.byte(QUOTE);
    let start = from;
    for (let at = from; at < to; at++) {
      if (!needsEscape(bytes[at]!)) continue;
      this.meter.spend(stepsPerValue);
      this.copy(bytes, start, at);
      this.latin1(escapes[bytes[at]!]!);
      start = at + 1;
    }
    this.copy(bytes, start, to);
    this.byte(QUOTE);
  }
}

/** Returns the size of the compact text of the siblings in [from, to), with one comma, colon or bracket after each. */
export function textBytesOf(bytes: Buffer, from: number, to: number, meter: Meter): number {
  let size = 0;
  let steps = 0;
  // The children of a container follow its header, so one loop visits all descendants.
  for (let at = from; at < to; steps += 2 * stepsPerSkip) {
    const tag = bytes[at]!;
    const payload = payloadOf(bytes, at);
    const end = endOf(bytes, at);
    if (isContainer(bytes, at)) {
      size += payload === end ? 3 : 2;
      at = payload;
      continue;
    }
    if (typeAt(bytes, at) !== "string") size += payload < end ? end - at : tag === tags.false ? 6 : 5;
    else {
      size += end - payload + 3;
      if (formAt(bytes, at) === forms.escapedString) {
        steps += (end - payload) * stepsPerPrintedByte;
        for (let i = payload; i < end; i++)
          if (needsEscape(bytes[i]!)) size += escapes[bytes[i]!]!.length - 1;
      }
    }
    at = end;
  }
  meter.spend(steps);
  return size;
}

/** The escape sequence of each byte that needs one. */
const escapes: readonly string[] = Array.from({ length: 0x60 }, (_, byte) =>
  JSON.stringify(String.fromCharCode(byte)).slice(1, -1),
);
