import { limits } from "../base/limits.ts";
import { viewOf } from "../base/words.ts";
import { costs } from "./costs.ts";
import { refuseData } from "./fault.ts";
import { canUnpackTo } from "./lzf.ts";
import { Text } from "./text.ts";
import type { Dialect } from "./version.ts";

/**
 * A resumable parser. It yields when it needs more input, and continues after the caller has added some. Code
 * that parses a file in chunks thus reads as if it had the whole file.
 */
export type Steps<Result = void> = Generator<undefined, Result, undefined>;

/**
 * Reads the primitives that RDB files and DUMP payloads share. The `has…` methods check whether an item is
 * completely buffered; the other methods assume that it is. The encodings are:
 *
 *     length   00nnnnnn | 01nnnnnn + 1 byte | 0x80 + u32 | 0x81 + u64        big-endian
 *     string   length, bytes | 0xc0 + i8 | 0xc1 + i16 | 0xc2 + i32           an integer stands for its digits
 *              | 0xc3, compressed length, length, LZF data
 */
export class RdbInput {
  /**
   * Reusable holders for decoded strings. A value is valid until it is overwritten or more input is added.
   */
  readonly first: Text = new Text();
  readonly second: Text = new Text();
  /**
   * Holds an encoded collection (such as a listpack) while its entries are read into `first` and `second`.
   */
  readonly packed: Text = new Text();
  /** Unread bytes are bytes[at, end). */
  bytes: Buffer;
  at: number;
  end: number;
  /** File offset of the start of `bytes`, for error messages. */
  passed: number;
  /** String values longer than this are skipped without being buffered. */
  stringBytesMax: number = Number.POSITIVE_INFINITY;
  dialect: Dialect = "redis7";
  /** See `ValueSink.spend`. */
  spend: (steps: number) => void = () => {};
  readonly textBytesMax: number;
  /** Offset just past the length that `#lengthAt` last decoded. */
  #lengthEnd = 0;

  /** A string longer than `textBytesMax` bytes is rejected before any memory is allocated for it. */
  constructor(bytes: Buffer, from: number, to: number, textBytesMax: number = limits.rdbTextBytesMax) {
    this.bytes = bytes;
    this.at = from;
    this.end = to;
    this.passed = -from;
    this.textBytesMax = textBytesMax;
  }

  /**
   * Sets whether `first` and `second` reproduce an old bug that rounded integers near 2^53; see
   * `Text.roundsLargeIntegers`.
   */
  setRounding(roundsLargeIntegers: boolean): void {
    this.first.roundsLargeIntegers = roundsLargeIntegers;
    this.second.roundsLargeIntegers = roundsLargeIntegers;
  }

  /** Throws KvorumError for invalid data at the current read position. */
  refuse(what: string): never {
    refuseData(this.passed + this.at, what);
  }

  hasBytes(count: number): boolean {
    return this.end - this.at >= count;
  }

  byte(): number {
    return this.bytes[this.at++]!;
  }

  int32(): number {
    this.at += 4;
    return viewOf(this.bytes).getInt32(this.at - 4, true);
  }

  /** Reads a little-endian 64-bit integer. */
  int64(): number {
    const view = viewOf(this.bytes);
    this.at += 8;
    return view.getInt32(this.at - 4, true) * 2 ** 32 + view.getUint32(this.at - 8, true);
  }

  double(): number {
    this.at += 8;
    return viewOf(this.bytes).getFloat64(this.at - 8, true);
  }

  /** Points `into` at the next `size` raw bytes and consumes them. */
  take(into: Text, size: number): void {
    into.set(this.bytes, this.at, this.at + size);
    this.at += size;
  }

  hasLength(): boolean {
    return this.#lengthAt(this.at) >= 0;
  }

  length(): number {
    const length = this.#lengthAt(this.at);
    this.at = this.#lengthEnd;
    return length;
  }

  /** Whether the next `count` strings, plus `trailingBytes` bytes after them, are completely buffered. */
  hasTexts(count: number, trailingBytes = 0): boolean {
    let at = this.at;
    for (let i = 0; i < count; i++) {
      if (at >= this.end) return false;
      at = this.#textEnd(at);
    }
    return at + trailingBytes <= this.end;
  }

  text(into: Text): void {
    const { bytes, at } = this;
    const first = bytes[at]!;
    if (first < 0xc0) {
      this.take(into, this.length());
      return;
    }
    const view = viewOf(bytes);
    if (first === 0xc0) into.setInteger(view.getInt8(at + 1));
    else if (first === 0xc1) into.setInteger(view.getInt16(at + 1, true));
    else if (first === 0xc2) into.setInteger(view.getInt32(at + 1, true));
    else this.#unpack(into);
    this.at = this.#textEnd(at);
  }

  skipText(): void {
    this.at = this.#textEnd(this.at);
  }

  /**
   * The uncompressed length of the next string; -1 if its header is incomplete, and 0 if it is encoded as an
   * integer.
   */
  textLength(): number {
    if (!this.hasBytes(1)) return -1;
    const first = this.bytes[this.at]!;
    if (first < 0xc0) return this.#lengthAt(this.at);
    if (first !== 0xc3) return 0;
    return this.#lengthAt(this.at + 1) < 0 ? -1 : this.#lengthAt(this.#lengthEnd);
  }

  /**
   * Consumes the header of the next string and returns its stored size, which is the compressed size if it is
   * compressed.
   */
  enterText(): number {
    if (this.bytes[this.at] !== 0xc3) return this.length();
    this.at++;
    const packedBytes = this.length();
    this.length();
    return packedBytes;
  }

  #unpack(into: Text): void {
    const packedBytes = this.#lengthAt(this.at + 1);
    const length = this.#lengthAt(this.#lengthEnd);
    const from = this.#lengthEnd;
    const isPlausible = canUnpackTo(packedBytes, length);
    if (isPlausible) this.spend(length * costs.unpackedByte);
    if (!isPlausible || !into.unpack(this.bytes, from, from + packedBytes, length))
      this.refuse("a damaged compressed text");
  }

  /** Returns the offset just past the string at `at`. It exceeds `end` if the string is incomplete. */
  #textEnd(at: number): number {
    const first = this.bytes[at]!;
    if (first < 0x40) return at + 1 + first;
    if (first >= 0xc0) return this.#specialEnd(at, first);
    const length = this.#lengthAt(at);
    if (length < 0) return Infinity;
    this.#checkLength(length);
    return this.#lengthEnd + length;
  }

  #specialEnd(at: number, first: number): number {
    if (first === 0xc0) return at + 2;
    if (first === 0xc1) return at + 3;
    if (first === 0xc2) return at + 5;
    if (first !== 0xc3) this.refuse(`a text in the unknown form ${first & 63}`);
    const packedBytes = this.#lengthAt(at + 1);
    const length = packedBytes < 0 ? -1 : this.#lengthAt(this.#lengthEnd);
    if (length < 0) return Infinity;
    this.#checkLength(packedBytes);
    this.#checkLength(length);
    return this.#lengthEnd + packedBytes;
  }

  #checkLength(length: number): void {
    if (length > this.textBytesMax)
      this.refuse(`a text of ${length} bytes, where ${this.textBytesMax} are the most`);
  }

  /**
   * Decodes the length at `at` and stores the offset after it in `#lengthEnd`. Returns -1 if it is
   * incomplete.
   */
  #lengthAt(at: number): number {
    if (at >= this.end) return -1;
    const { bytes } = this;
    const first = bytes[at]!;
    const size = first < 0x40 ? 1 : first < 0x80 ? 2 : first === 0x80 ? 5 : first === 0x81 ? 9 : 0;
    if (size === 0) this.refuse(`${first} in the place of a length`);
    if (at + size > this.end) return -1;
    this.#lengthEnd = at + size;
    if (size === 1) return first;
    if (size === 2) return ((first & 63) << 8) | bytes[at + 1]!;
    const view = viewOf(bytes);
    if (size === 5) return view.getUint32(at + 1);
    return view.getUint32(at + 1) * 2 ** 32 + view.getUint32(at + 5);
  }
}

export function* readLength(input: RdbInput): Steps<number> {
  while (!input.hasLength()) yield;
  return input.length();
}

export function* readText(input: RdbInput, into: Text): Steps {
  while (!input.hasTexts(1)) yield;
  input.text(into);
}

/**
 * Skips the next string without buffering it if it is longer than `stringBytesMax`. Returns whether it did.
 */
export function* skipLongText(input: RdbInput): Steps<boolean> {
  while (input.textLength() < 0) yield;
  if (input.textLength() <= input.stringBytesMax) return false;
  for (let left = input.enterText(); ;) {
    const here = Math.min(left, input.end - input.at);
    input.at += here;
    left -= here;
    if (left === 0) return true;
    yield;
  }
}
