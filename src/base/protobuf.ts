import { allocateBuffer, copyForQueue } from "./memory/allocations.ts";

/**
 * The Protocol Buffers wire format, for messages that are read and written field by field.
 *
 *     const request = reader.open(bytes, 0, bytes.length);
 *     while (request.next()) {
 *       if (request.field === 1) key = request.bytes();
 *       else if (request.field === 3) limit = request.number();
 *       else request.skip();
 *     }
 *
 * A message is a sequence of fields, each with a tag (field number and wire type) and a value. Readers skip
 * unknown fields, and writers omit fields that have their default value.
 */
const varint = 0;
const fixed64 = 1;
const lengthDelimited = 2;
const fixed32 = 5;

/** Thrown for a malformed Protocol Buffers message. */
export class ProtobufError extends Error {
  override readonly name = "ProtobufError";
}

/**
 * Reusable message reader. Call `next` to advance to a field, then exactly one method to read or skip its
 * value.
 */
export class ProtobufReader {
  /** The number of the current field. */
  field = 0;
  /** The buffer holding the message, and the byte range set by the last `range` call. */
  buffer: Buffer = none;
  from = 0;
  to = 0;
  /**
   * The last varint read, as two 32-bit halves because a double cannot hold 64 bits. `high` carries the sign.
   */
  high = 0;
  low = 0;

  #at = 0;
  #end = 0;
  #wire = 0;

  open(buffer: Buffer, from: number, to: number): this {
    this.buffer = buffer;
    this.#at = from;
    this.#end = to;
    return this;
  }

  /** Advances to the next field. Returns false at the end of the message. */
  next(): boolean {
    if (this.#at >= this.#end) return false;
    this.#readVarint();
    this.field = this.low >>> 3;
    this.#wire = this.low & 7;
    if (this.field === 0 || this.high !== 0) throw new ProtobufError("a field without a number");
    return true;
  }

  /**
   * Whether the field is length-delimited. A repeated numeric field may arrive packed in one such field, or
   * as one field per element.
   */
  get isRange(): boolean {
    return this.#wire === lengthDelimited;
  }

  /** Reads an integer or enum. Values of more than 53 bits are rounded. */
  number(): number {
    this.int64();
    return this.high * 2 ** 32 + this.low;
  }

  boolean(): boolean {
    this.int64();
    return (this.high | this.low) !== 0;
  }

  /** Reads a 64-bit integer into `high` and `low`. */
  int64(): void {
    this.#expect(varint);
    this.#readVarint();
  }

  /**
   * Reads a length-delimited field (string, bytes or nested message), and sets `from` and `to` to its range
   * in `buffer`.
   */
  range(): void {
    this.#expect(lengthDelimited);
    this.#readVarint();
    this.from = this.#at;
    this.to = this.#at + this.low;
    if (this.high !== 0 || this.to > this.#end)
      throw new ProtobufError("a field that ends behind its message");
    this.#at = this.to;
  }

  /** Reads bytes without copying them. */
  bytes(): Buffer {
    this.range();
    return this.buffer.subarray(this.from, this.to);
  }

  text(): string {
    this.range();
    return this.buffer.toString("utf8", this.from, this.to);
  }

  /** Skips the value of a field that the caller does not know. */
  skip(): void {
    if (this.#wire === varint) this.#readVarint();
    else if (this.#wire === lengthDelimited) this.range();
    else if (this.#wire === fixed32) this.#at += 4;
    else if (this.#wire === fixed64) this.#at += 8;
    else throw new ProtobufError(`a field of an unknown kind, ${this.#wire}`);
    if (this.#at > this.#end) throw new ProtobufError("a field that ends behind its message");
  }

  #expect(wire: number): void {
    if (this.#wire !== wire) throw new ProtobufError(`field ${this.field} has a value of another kind`);
  }

  /**
   * Reads a varint: seven bits per byte, least significant first, with the top bit set if more bytes follow.
   */
  #readVarint(): void {
    const { buffer } = this;
    let low = 0;
    let high = 0;
    for (let shift = 0; shift < 70; shift += 7) {
      if (this.#at >= this.#end) throw new ProtobufError("a message that ends within a number");
      const byte = buffer[this.#at++]!;
      const bits = byte & 0x7f;
      if (shift < 28) low |= bits << shift;
      else if (shift === 28) {
        low |= bits << 28;
        high = bits >>> 4;
      } else high |= bits << (shift - 32);
      if (byte < 0x80) {
        this.low = low >>> 0;
        this.high = high | 0;
        return;
      }
    }
    throw new ProtobufError("a number of more than ten bytes");
  }
}

/** Reusable message writer. Write a nested message between calls of `begin` and `end`. */
export class ProtobufWriter {
  /** The output so far is buffer[0, length). The buffer is replaced by a larger one when it is full. */
  buffer: Buffer;
  length = 0;

  constructor(bytes: number = 1024) {
    this.buffer = allocateBuffer(bytes);
  }

  clear(): void {
    this.length = 0;
  }

  /** Returns a copy of the output and clears the writer. */
  take(): Buffer {
    const bytes = copyForQueue(this.buffer.subarray(0, this.length));
    this.clear();
    return bytes;
  }

  /** Writes an integer of up to 53 bits, or an enum. */
  number(field: number, value: number): void {
    if (value !== 0) this.int64(field, Math.floor(value / 2 ** 32), value);
  }

  boolean(field: number, value: boolean): void {
    if (value) this.int64(field, 0, 1);
  }

  /** Writes a 64-bit integer, given as two 32-bit halves. */
  int64(field: number, high: number, low: number): void {
    if ((high | low) === 0) return;
    this.#reserve(20);
    this.#varint(field << 3);
    let rest = low >>> 0;
    let above = high >>> 0;
    while (above !== 0) {
      this.buffer[this.length++] = (rest & 0x7f) | 0x80;
      rest = ((above & 0x7f) << 25) | (rest >>> 7);
      rest >>>= 0;
      above >>>= 7;
    }
    this.#varint(rest);
  }

  /** Writes bytes[from, to). */
  bytes(field: number, bytes: Uint8Array, from: number = 0, to: number = bytes.length): void {
    const size = to - from;
    if (size === 0) return;
    this.#reserve(size + 10);
    this.#varint((field << 3) | lengthDelimited);
    this.#varint(size);
    this.buffer.set(from === 0 && to === bytes.length ? bytes : bytes.subarray(from, to), this.length);
    this.length += size;
  }

  text(field: number, text: string): void {
    if (text !== "") this.bytes(field, Buffer.from(text));
  }

  /**
   * Starts a nested message, which is written even if it is empty. Returns its start offset, to be passed to
   * `end`.
   */
  begin(field: number): number {
    this.#reserve(10);
    this.#varint((field << 3) | lengthDelimited);
    return ++this.length;
  }

  /** Ends a nested message by writing its length prefix. */
  end(begin: number): void {
    const size = this.length - begin;
    let more = 0;
    for (let rest = size >>> 7; rest !== 0; rest >>>= 7) more++;
    if (more > 0) {
      this.#reserve(more);
      this.buffer.copyWithin(begin + more, begin, this.length);
    }
    this.length = begin - 1;
    this.#varint(size);
    this.length += size;
  }

  /** Appends fields that are already encoded. */
  raw(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.buffer.set(bytes, this.length);
    this.length += bytes.length;
  }

  #varint(value: number): void {
    let rest = value >>> 0;
    for (; rest > 0x7f; rest >>>= 7) this.buffer[this.length++] = (rest & 0x7f) | 0x80;
    this.buffer[this.length++] = rest;
  }

  #reserve(bytes: number): void {
    const wanted = this.length + bytes;
    if (wanted <= this.buffer.length) return;
    const grown = allocateBuffer(Math.max(wanted, this.buffer.length * 2));
    this.buffer.copy(grown, 0, 0, this.length);
    this.buffer = grown;
  }
}

const none: Buffer = Buffer.alloc(0);
