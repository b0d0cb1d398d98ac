import { copyRange } from "../../../base/words.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countOf, stringLength } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { chunkBytes, openString } from "../../structures/strings/string-reader.ts";
import type { TextFormat } from "../../types/value-type.ts";

/**
 * The value of a `KeyVersion`, as a range of bytes. Many readers need only its size, so the bytes are produced on
 * demand: a chunked string is copied into one buffer when `bytes` or `view` is read, and a value with a `TextFormat`
 * is formatted when these, `from` or `to` are read.
 */
export class VersionValue {
  readonly #stored = new Span();
  /** The keyspace of a chunked string that has not been copied yet. */
  #keyspace: Keyspace | undefined;
  #handle = 0;
  #format: TextFormat | undefined;
  /** The result of `#format`, once it is needed. */
  #formatted: Span | undefined;

  get bytes(): Buffer {
    return this.#contiguous().bytes;
  }

  get view(): DataView {
    return this.#contiguous().view;
  }

  get from(): number {
    return this.#text().from;
  }

  get to(): number {
    return this.#text().to;
  }

  get length(): number {
    const { bytes, from, length } = this.#stored;
    return this.#format === undefined ? length : this.#format.length(bytes, from);
  }

  /** The number of bytes that the history saves. For a string, it equals `length`. */
  get storedLength(): number {
    return this.#stored.length;
  }

  /** Approximately how much larger a copy is than the stored value. 0 once a chunked string has been copied. */
  get gapBytes(): number {
    const keyspace = this.#keyspace;
    const stored =
      keyspace === undefined ? this.storedLength : countOf(keyspace.arena, this.#handle) * chunkBytes;
    return Math.max(0, this.length - stored);
  }

  /** The steps to format the value, or its first `prefixBytes`, whether or not that has been done. 0 for a string. */
  stepsToFormat(prefixBytes: number = Number.POSITIVE_INFINITY): number {
    return this.#format === undefined ? 0 : Math.min(this.length, prefixBytes) * this.#format.stepsPerByte;
  }

  /** Sets the stored bytes. Without `format`, they are the value itself. */
  set(bytes: Buffer, from: number, to: number, view?: DataView, format?: TextFormat): void {
    this.#reset(undefined, format);
    this.#stored.set(bytes, from, to, view);
  }

  setChunked(keyspace: Keyspace, handle: number): void {
    this.#reset(keyspace, undefined);
    this.#handle = handle;
    this.#stored.from = 0;
    this.#stored.to = stringLength(keyspace.arena, handle);
  }

  clear(): void {
    this.#reset(undefined, undefined);
    this.#stored.to = this.#stored.from;
  }

  /** Returns the value in a buffer that stays valid after later writes. */
  copy(): Buffer {
    return this.#keyspace === undefined && this.#format === undefined ? this.#stored.copy() : this.bytes;
  }

  /** The bytes that the history saves, without a copy. The value must not be a chunked string. */
  get stored(): Buffer {
    const { bytes, from, to } = this.#stored;
    return bytes.subarray(from, to);
  }

  /** Copies the `storedLength` bytes that the history saves. */
  copyStored(target: Buffer, targetView: DataView, at: number): void {
    const { bytes, view, from, to } = this.#stored;
    if (this.#keyspace === undefined) copyRange(bytes, view, from, to, target, targetView, at);
    else openString(this.#keyspace, this.#handle).copyTo(target, at, from, to);
  }

  /** Returns enough of the value to compare it with any operand of up to `operandBytes`. */
  comparable(operandBytes: number): Buffer {
    const { bytes, from, to } = this.#stored;
    const prefixBytes = operandBytes + 1;
    if (this.#format !== undefined)
      return this.#format.format(bytes, from, prefixBytes).subarray(0, prefixBytes);
    if (this.#keyspace === undefined) return bytes.subarray(from, to);
    return openString(this.#keyspace, this.#handle).bytes(0, Math.min(to, prefixBytes));
  }

  #reset(keyspace: Keyspace | undefined, format: TextFormat | undefined): void {
    this.#keyspace = keyspace;
    this.#format = format;
    this.#formatted = undefined;
  }

  /** Returns the bounds of the value. A chunked string has no bytes in the result until it is copied. */
  #text(): Span {
    if (this.#format === undefined) return this.#stored;
    if (this.#formatted === undefined) {
      const text = this.#format.format(this.#stored.bytes, this.#stored.from);
      this.#formatted = new Span().set(text, 0, text.length);
    }
    return this.#formatted;
  }

  #contiguous(): Span {
    if (this.#keyspace !== undefined)
      this.set(openString(this.#keyspace, this.#handle).bytes(), 0, this.length);
    return this.#text();
  }
}
