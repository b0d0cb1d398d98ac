import { viewOf } from "../../base/words.ts";
import { refuseData } from "../fault.ts";
import type { Text } from "../text.ts";

/** Base class for iterating over a small collection that Redis encodes as one string, such as a listpack. */
export abstract class Entries {
  protected readonly bytes: Buffer;
  protected readonly view: DataView;
  /** Offset of the next entry. */
  protected at: number;
  protected readonly end: number;
  readonly #form: string;
  readonly #fileOffset: number;

  /**
   * The first entry starts `headBytes` into `packed`. `form` (the encoding's name) and `fileOffset` are used
   * in error messages.
   */
  constructor(packed: Text, headBytes: number, form: string, fileOffset: number) {
    this.bytes = packed.bytes;
    this.view = viewOf(packed.bytes);
    this.at = packed.from + headBytes;
    this.end = packed.to;
    this.#form = form;
    this.#fileOffset = fileOffset;
    if (this.at > this.end) this.refuse("has no header");
  }

  /** Reads the next entry into `into`, where it is valid until `into` is reused. Returns false at the end. */
  abstract next(into: Text): boolean;

  /** Points `into` at the next `size` bytes and consumes them. */
  protected take(into: Text, size: number): void {
    this.need(size);
    into.set(this.bytes, this.at, this.at + size);
    this.at += size;
  }

  protected need(size: number): void {
    if (this.at + size > this.end) this.refuse("ends within an entry");
  }

  refuse(what: string): never {
    refuseData(this.#fileOffset, `the ${this.#form} ${what}`);
  }
}
