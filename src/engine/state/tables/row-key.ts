import { copyBytes } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";

/**
 * Builds a composite row key that sorts by its parts: integers numerically, strings bytewise. The encodings:
 *
 *     integer   6 bytes, big-endian
 *     text      its bytes with each 0 escaped as 0 255, then the terminator 0 0
 *
 * The terminator makes "a" followed by any part sort before "a!".
 */
export class RowKey extends Span {
  #buffer: Buffer = Buffer.alloc(256);

  constructor() {
    super();
    this.set(this.#buffer, 0, 0);
  }

  override releaseAbove(bytesMax: number): void {
    if (this.#buffer.length <= bytesMax) return;
    this.#buffer = Buffer.alloc(256);
    this.set(this.#buffer, 0, 0);
  }

  clear(): this {
    this.to = 0;
    return this;
  }

  byte(value: number): this {
    this.#grow(1);
    this.#buffer[this.to++] = value;
    return this;
  }

  number(value: number): this {
    this.#grow(6);
    writeNumberAt(this.view, this.to, value);
    this.to += 6;
    return this;
  }

  text(bytes: Buffer, from: number, to: number): this {
    this.#grow(2 * (to - from) + 2);
    for (let i = from; i < to; i++) {
      this.#buffer[this.to++] = bytes[i]!;
      if (bytes[i] === 0) this.#buffer[this.to++] = 255;
    }
    this.view.setUint16(this.to, 0);
    this.to += 2;
    return this;
  }

  /** Appends bytes without escaping, as the last part of the key. */
  rest(bytes: Buffer, from: number, to: number): this {
    this.#grow(to - from);
    copyBytes(bytes, from, to, this.#buffer, this.to);
    this.to += to - from;
    return this;
  }

  #grow(bytes: number): void {
    if (this.to + bytes <= this.#buffer.length) return;
    const grown = Buffer.alloc((this.to + bytes) * 2);
    this.#buffer.copy(grown, 0, 0, this.to);
    this.#buffer = grown;
    this.set(grown, 0, this.to);
  }
}

/** Reads the integer at offset `at` of a key. */
export function readNumber({ view, from }: Span, at: number): number {
  return readNumberAt(view, from + at);
}

/** Reads a 6-byte big-endian integer. */
export function readNumberAt(view: DataView, at: number): number {
  return view.getUint16(at) * 2 ** 32 + view.getUint32(at + 2);
}

/** Writes a 6-byte big-endian integer. */
export function writeNumberAt(view: DataView, at: number, value: number): void {
  view.setUint16(at, value < 2 ** 32 ? 0 : Math.floor(value / 2 ** 32));
  view.setUint32(at + 2, value);
}

/** Reads the text at offset `at` of a key. The following parts start at `textEnd`. */
export function readText(key: Span, at: number): Buffer {
  const { bytes, from } = key;
  const end = from + textEnd(key, at) - 2;
  const raw = bytes.subarray(from + at, end);
  if (!raw.includes(0)) return Buffer.from(raw);
  const parts: number[] = [];
  for (let i = from + at; i < end; i++) {
    parts.push(bytes[i]!);
    if (bytes[i] === 0) i++;
  }
  return Buffer.from(parts);
}

/** The offset after the text at `at`, counted from the start of the key. */
export function textEnd({ bytes, from, to }: Span, at: number): number {
  let i = from + at;
  for (; i < to; i++) if (bytes[i] === 0 && bytes[++i] === 0) break;
  return i + 1 - from;
}
