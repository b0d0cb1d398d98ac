import { copyRange } from "../../../base/words.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { countOf, stringLength } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { chunkBytes, openString } from "../../structures/strings/string-reader.ts";

/**
 * The value of a `KeyVersion`, as a range of bytes. A chunked string is copied into one buffer only when `bytes` or
 * `view` is read, because most readers need only its length.
 */
export class VersionValue {
  readonly #span = new Span();
  /** The keyspace of a chunked string that has not been copied yet. */
  #keyspace: Keyspace | undefined;
  #handle = 0;

  get bytes(): Buffer {
    return this.#contiguous().bytes;
  }

  get view(): DataView {
    return this.#contiguous().view;
  }

  get from(): number {
    return this.#span.from;
  }

  get to(): number {
    return this.#span.to;
  }

  get length(): number {
    return this.#span.length;
  }

  /** Approximately how much larger a copy is than the stored string. 0 once the string has been copied. */
  get gapBytes(): number {
    if (this.#keyspace === undefined) return 0;
    return Math.max(0, this.length - countOf(this.#keyspace.arena, this.#handle) * chunkBytes);
  }

  set(bytes: Buffer, from: number, to: number, view?: DataView): void {
    this.#keyspace = undefined;
    this.#span.set(bytes, from, to, view);
  }

  setChunked(keyspace: Keyspace, handle: number): void {
    this.#keyspace = keyspace;
    this.#handle = handle;
    this.#span.from = 0;
    this.#span.to = stringLength(keyspace.arena, handle);
  }

  clear(): void {
    this.#keyspace = undefined;
    this.#span.to = this.#span.from;
  }

  /** Returns a copy, which stays valid after later writes. */
  copy(): Buffer {
    return this.#keyspace === undefined ? this.#span.copy() : this.bytes;
  }

  copyTo(target: Buffer, targetView: DataView, at: number): void {
    const { bytes, view, from, to } = this.#span;
    if (this.#keyspace === undefined) copyRange(bytes, view, from, to, target, targetView, at);
    else openString(this.#keyspace, this.#handle).copyTo(target, at, from, to);
  }

  /** Returns enough of the value to compare it with any operand of up to `operandBytes`. */
  comparable(operandBytes: number): Buffer {
    if (this.#keyspace === undefined) return this.bytes.subarray(this.from, this.to);
    return openString(this.#keyspace, this.#handle).bytes(0, Math.min(this.length, operandBytes + 1));
  }

  #contiguous(): Span {
    if (this.#keyspace !== undefined)
      this.set(openString(this.#keyspace, this.#handle).bytes(), 0, this.length);
    return this.#span;
  }
}
