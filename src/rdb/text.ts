import { parseInt64 } from "../base/int64.ts";
import { allocateBuffer } from "../base/memory/allocations.ts";
import { unpackLzf } from "./lzf.ts";

/**
 * A decoded RDB string: a range of the input, or of its own buffer if the string was compressed or encoded as
 * an integer. One instance is reused for many strings.
 */
export class Text {
  bytes: Buffer = noBytes;
  from = 0;
  to = 0;
  /**
   * Whether to round the last digit of an integer within 48 of 2^53. This reproduces a bug, so that log
   * entries written under engine version 7 (an older version of the command semantics) replay with their
   * original results.
   */
  roundsLargeIntegers = false;
  #own: Buffer = noBytes;
  /** The block in which `setInteger` writes its digits, which end at `#digitsEnd`. */
  #digits: Buffer = noBytes;
  #digitsEnd = 0;

  set(bytes: Buffer, from: number, to: number): void {
    this.bytes = bytes;
    this.from = from;
    this.to = to;
  }

  /** Copies the string to its own buffer, so that it stays valid when more input is added. */
  keep(): void {
    const size = this.to - this.from;
    const own = this.#ownBuffer(size);
    this.bytes.copy(own, 0, this.from, this.to);
    this.set(own, 0, size);
  }

  /** Sets the string to the decimal digits of a safe integer. */
  setInteger(value: number): void {
    if (this.#digits === noBytes) this.#reserveDigits();
    const bytes = this.#digits;
    let at = this.#digitsEnd;
    let rest = Math.abs(value);
    do {
      const tenth = Math.floor(rest / 10);
      bytes[--at] = this.roundsLargeIntegers ? 48 + rest - tenth * 10 : 48 + (rest - tenth * 10);
      rest = tenth;
    } while (rest > 0);
    if (value < 0) bytes[--at] = 45;
    this.set(bytes, at, this.#digitsEnd);
  }

  /** Sets the string to the decimal digits of the little-endian 64-bit integer at offset `at`. */
  setInt64(view: DataView, at: number): void {
    const high = view.getInt32(at + 4, true);
    if (high >= -exactHigh && high < exactHigh) {
      this.setInteger(high * 2 ** 32 + view.getUint32(at, true));
      return;
    }
    const bytes = this.#ownBuffer(digitsMax);
    this.set(bytes, 0, bytes.write(String(view.getBigInt64(at, true)), 0, "latin1"));
  }

  /** Sets the string by decompressing LZF data to `size` bytes. Returns false if the data is corrupt. */
  unpack(bytes: Buffer, from: number, to: number, size: number): boolean {
    const own = this.#ownBuffer(size);
    this.set(own, 0, size);
    return unpackLzf(bytes, from, to, own, size);
  }

  /** Parses the string as a sorted set score; NaN if it is not a number. */
  score(): number {
    const integer = parseInt64(this.bytes, this.from, this.to);
    if (integer !== undefined) return Number(integer);
    const text = this.bytes.toString("latin1", this.from, this.to);
    if (text === "inf") return Infinity;
    return text === "-inf" ? -Infinity : Number(text);
  }

  toString(): string {
    return this.bytes.toString("utf8", this.from, this.to);
  }

  #reserveDigits(): void {
    if (digitBlock.length - digitBlockUsed < digitsMax) {
      digitBlock = allocateBuffer(256 * digitsMax);
      digitBlockUsed = 0;
    }
    digitBlockUsed += digitsMax;
    this.#digits = digitBlock;
    this.#digitsEnd = digitBlockUsed;
  }

  #ownBuffer(size: number): Buffer {
    if (this.#own.length < size) this.#own = allocateBuffer(Math.max(size, digitsMax));
    return this.#own;
  }
}

/** Length of the longest 64-bit integer in decimal, including its sign. */
const digitsMax = 20;
/** A 64-bit integer is exact in a double if its upper 32 bits are in [-exactHigh, exactHigh). */
const exactHigh: number = 2 ** 21;
const noBytes: Buffer = Buffer.alloc(0);
/** Instances share blocks for their digits, because a buffer for each takes longer than decoding a small value. */
let digitBlock: Buffer = noBytes;
let digitBlockUsed = 0;
