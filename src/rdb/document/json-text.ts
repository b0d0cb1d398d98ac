import { KvorumError } from "../../base/errors.ts";
import { Output } from "../output.ts";

/** Bounds the recursion of the decoders. It is above the depth of any document that Redis can load. */
const depthMax = 256;

/**
 * Builds the JSON text of a document that is stored in a binary form. Throws KvorumError with the code
 * TOO_LARGE, and a description of the document as its message, if it gets too long or too deep.
 */
export class JsonText {
  readonly out: Output = new Output();
  readonly #bytesMax: number;
  #depth = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  open(bracket: "[" | "{"): void {
    if (++this.#depth > depthMax)
      throw new KvorumError("TOO_LARGE", `a JSON document with more than ${depthMax} levels`);
    this.ascii(bracket);
  }

  close(bracket: "]" | "}"): void {
    this.#depth--;
    this.ascii(bracket);
  }

  /** Appends punctuation, a literal or an integer. */
  ascii(text: string): void {
    const { out } = this;
    this.#reserve(text.length);
    for (let i = 0; i < text.length; i++) out.bytes[out.end++] = text.charCodeAt(i);
  }

  /** Appends a number with a fraction or an exponent, so that it is parsed as a double again. */
  double(value: number): void {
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
      throw new KvorumError("TOO_LARGE", `a JSON document of more than ${this.#bytesMax} bytes`);
    this.out.reserve(count);
  }
}

/** How each character up to the backslash is written in a JSON string. */
const escapes = Array.from({ length: 0x5d }, (_, code) =>
  JSON.stringify(String.fromCharCode(code)).slice(1, -1),
);
