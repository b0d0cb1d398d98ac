import { limits } from "../base/limits.ts";
import { viewOf } from "../base/words.ts";
import { refuseData } from "./fault.ts";
import { canUnpackTo } from "./lzf.ts";
import { Text } from "./text.ts";

/**
 * Steps of reading. A step ends with `yield` where bytes are missing, and goes on when the caller has added more. So code that
 * reads a file in pieces is as plain as code that has it whole.
 */
export type Steps<Result = void> = Generator<undefined, Result, undefined>;

/**
 * Bytes in the form that RDB files and DUMP payloads share. A method that begins with `has` tells whether something is there as a
 * whole, the others read it without asking again.
 *
 *     length   00nnnnnn | 01nnnnnn + 1 byte | 0x80 + u32 | 0x81 + u64        big endian
 *     text     length, bytes | 0xc0 + i8 | 0xc1 + i16 | 0xc2 + i32           a number stands for its digits
 *              | 0xc3, compressed length, length, bytes in LZF
 */
export class RdbInput {
  /** Texts that were read last. They stay until another one takes the same place, or bytes are added. */
  readonly first: Text = new Text();
  readonly second: Text = new Text();
  /** A small collection, while `first` and `second` take its entries. */
  readonly packed: Text = new Text();
  /** Unread bytes are bytes[at, end). */
  bytes: Buffer;
  at: number;
  end: number;
  /** Bytes of the file before `bytes`: errors name places in the file. */
  passed: number;
  /** A value that is one longer text is passed over without being held in memory. */
  stringBytesMax: number = Number.POSITIVE_INFINITY;
  readonly #textBytesMax: number;
  /** Place behind the length that #lengthAt read last. */
  #behind = 0;

  /** A text of more than `textBytesMax` bytes is refused before memory is taken for it. */
  constructor(bytes: Buffer, from: number, to: number, textBytesMax: number = limits.rdbTextBytesMax) {
    this.bytes = bytes;
    this.at = from;
    this.end = to;
    this.passed = -from;
    this.#textBytesMax = textBytesMax;
  }

  /** Sets `Text.roundsLargeIntegers` for the elements that are read from this input. */
  setRounding(roundsLargeIntegers: boolean): void {
    this.first.roundsLargeIntegers = roundsLargeIntegers;
    this.second.roundsLargeIntegers = roundsLargeIntegers;
  }

  /** Throws KvorumError: something is wrong at the place that is read next. */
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

  /** A number in eight bytes, little endian. */
  int64(): number {
    const view = viewOf(this.bytes);
    this.at += 8;
    return view.getInt32(this.at - 4, true) * 2 ** 32 + view.getUint32(this.at - 8, true);
  }

  double(): number {
    this.at += 8;
    return viewOf(this.bytes).getFloat64(this.at - 8, true);
  }

  /** Takes bytes whose number the caller knows as a text. */
  take(into: Text, size: number): void {
    into.set(this.bytes, this.at, this.at + size);
    this.at += size;
  }

  hasLength(): boolean {
    return this.#lengthAt(this.at) >= 0;
  }

  length(): number {
    const length = this.#lengthAt(this.at);
    this.at = this.#behind;
    return length;
  }

  /** Whether so many texts are there, and so many bytes behind them. */
  hasTexts(count: number, bytesBehind = 0): boolean {
    let at = this.at;
    for (let i = 0; i < count; i++) {
      if (at >= this.end) return false;
      at = this.#textEnd(at);
    }
    return at + bytesBehind <= this.end;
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

  /** The length of the next text; -1 if it is not there yet. A number counts as short. */
  textLength(): number {
    if (!this.hasBytes(1)) return -1;
    const first = this.bytes[this.at]!;
    if (first < 0xc0) return this.#lengthAt(this.at);
    if (first !== 0xc3) return 0;
    return this.#lengthAt(this.at + 1) < 0 ? -1 : this.#lengthAt(this.#behind);
  }

  /** Goes to the bytes of the next text, and returns their number: fewer than its length if it is compressed. */
  enterText(): number {
    if (this.bytes[this.at] !== 0xc3) return this.length();
    this.at++;
    const packedBytes = this.length();
    this.length();
    return packedBytes;
  }

  #unpack(into: Text): void {
    const packedBytes = this.#lengthAt(this.at + 1);
    const length = this.#lengthAt(this.#behind);
    const from = this.#behind;
    if (!canUnpackTo(packedBytes, length) || !into.unpack(this.bytes, from, from + packedBytes, length))
      this.refuse("a damaged compressed text");
  }

  /** The place behind the text at `at`. It is beyond `end` if the text is not there as a whole. */
  #textEnd(at: number): number {
    const first = this.bytes[at]!;
    if (first < 0x40) return at + 1 + first;
    if (first >= 0xc0) return this.#specialEnd(at, first);
    const length = this.#lengthAt(at);
    if (length < 0) return Infinity;
    this.#checkLength(length);
    return this.#behind + length;
  }

  #specialEnd(at: number, first: number): number {
    if (first === 0xc0) return at + 2;
    if (first === 0xc1) return at + 3;
    if (first === 0xc2) return at + 5;
    if (first !== 0xc3) this.refuse(`a text in the unknown form ${first & 63}`);
    const packedBytes = this.#lengthAt(at + 1);
    const length = packedBytes < 0 ? -1 : this.#lengthAt(this.#behind);
    if (length < 0) return Infinity;
    this.#checkLength(packedBytes);
    this.#checkLength(length);
    return this.#behind + packedBytes;
  }

  #checkLength(length: number): void {
    if (length > this.#textBytesMax)
      this.refuse(`a text of ${length} bytes, where ${this.#textBytesMax} are the most`);
  }

  /** The length at `at`, and the place behind it in #behind; -1 if it is not there as a whole. */
  #lengthAt(at: number): number {
    if (at >= this.end) return -1;
    const { bytes } = this;
    const first = bytes[at]!;
    const size = first < 0x40 ? 1 : first < 0x80 ? 2 : first === 0x80 ? 5 : first === 0x81 ? 9 : 0;
    if (size === 0) this.refuse(`${first} in the place of a length`);
    if (at + size > this.end) return -1;
    this.#behind = at + size;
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

/** Passes over the next text, however long, if it has more than `stringBytesMax` bytes. */
export function* skipLongText(input: RdbInput): Steps<boolean> {
  while (input.textLength() < 0) yield;
  if (input.textLength() <= input.stringBytesMax) return false;
  for (let left = input.enterText(); ; ) {
    const here = Math.min(left, input.end - input.at);
    input.at += here;
    left -= here;
    if (left === 0) return true;
    yield;
  }
}
