import { costs } from "../costs.ts";
import { Output } from "../output.ts";

/** Bounds the recursion of the decoders. It is above the depth of any document that Redis can load. */
const depthMax = 256;

/** A document is too long or too deep to convert. The message describes the document. */
export class OversizedDocument extends Error {}

/** Builds the JSON text of a document that is stored in a binary form. Throws OversizedDocument above a limit. */
export class JsonText {
  readonly out: Output = new Output();
  /** See `ValueSink.spend`. */
  readonly spend: (steps: number) => void;
  readonly #bytesMax: number;
  #depth = 0;

  constructor(bytesMax: number, spend: (steps: number) => void) {
    this.#bytesMax = bytesMax;
    this.spend = spend;
  }

  open(bracket: "[" | "{"): void {
    if (++this.#depth > depthMax)
      throw new OversizedDocument(`a JSON document with more than ${depthMax} levels`);
    this.ascii(bracket);
  }

  close(bracket: "]" | "}"): void {
    this.#depth--;
    this.ascii(bracket);
  }

  /** Appends punctuation or a literal. */
  ascii(text: string): void {
    const { out } = this;
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) out.bytes[out.end++] = text.charCodeAt(i);
  }

  integer(value: number | bigint): void {
    this.spend(costs.number);
    this.ascii(String(value));
  }

  /** Appends a number with a fraction or an exponent, so that it is parsed as a double again. */
  double(value: number): void {
    this.spend(costs.number);
    // JSON has no infinity or NaN. Redis loads them as null.
    if (!Number.isFinite(value)) this.ascii("null");
    else if (Object.is(value, -0)) this.ascii("-0.0");
    else this.ascii(Number.isInteger(value) && Math.abs(value) < 1e21 ? `${value}.0` : String(value));
  }

  string(bytes: Buffer, from: number, to: number): void {
    this.ascii('"');
    let plainFrom = from;
    for (let at = from; at < to; at++) {
      const byte = bytes[at]!;
      if (byte >= 0x20 && byte !== 0x22 && byte !== 0x5c) continue;
      this.#copy(bytes, plainFrom, at);
      this.ascii(escapes[byte]!);
      plainFrom = at + 1;
    }
    this.#copy(bytes, plainFrom, to);
    this.ascii('"');
  }

  #copy(bytes: Buffer, from: number, to: number): void {
    this.#reserve(to - from);
    this.out.raw(bytes, from, to);
  }

  #reserve(count: number): void {
    if (this.out.end + count > this.#bytesMax)
      throw new OversizedDocument(`a JSON document of more than ${this.#bytesMax} bytes`);
    this.spend(costs.convertedPart + count * costs.convertedByte);
    this.out.reserve(count);
  }
}

/** How each character up to the backslash is written in a JSON string. */
const escapes = Array.from({ length: 0x5d }, (_, code) =>
  JSON.stringify(String.fromCharCode(code)).slice(1, -1),
);
