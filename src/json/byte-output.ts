import { allocateBuffer } from "../base/memory/allocations.ts";
import { Meter } from "../base/meter.ts";
import { copyBytes } from "../base/words.ts";

/** A growing buffer that one command after another reuses. Growth leaves the previous `bytes` readable. */
export abstract class ByteOutput {
  bytes: Buffer = none;
  length = 0;
  meter: Meter = new Meter();

  /** Throws KvorumError if the output may not have `length` bytes. */
  protected abstract check(length: number): void;

  /** Empties the output, and releases a large buffer. */
  reset(meter: Meter): this {
    this.meter = meter;
    this.length = 0;
    if (this.bytes.length > retainedBytesMax) this.bytes = none;
    return this;
  }

  /** Appends `size` bytes that the caller must fill in, and returns their offset. */
  extend(size: number): number {
    const at = this.length;
    this.check(at + size);
    if (at + size > this.bytes.length) this.reserve(size);
    this.length = at + size;
    return at;
  }

  /** Makes space for `size` more bytes, so that they are not copied later. The space at least doubles if it grows. */
  reserve(size: number): void {
    if (this.length + size <= this.bytes.length) return;
    const wanted = this.length + Math.max(size, this.length) + spareBytes;
    const grown = wanted > pooledBytesMax ? allocateBuffer(wanted) : Buffer.allocUnsafe(wanted);
    copyBytes(this.bytes, 0, this.length, grown, 0);
    this.bytes = grown;
  }

  byte(value: number): void {
    const at = this.extend(1);
    this.bytes[at] = value;
  }

  /** Appends source[from, to), and returns the offset of the copy. */
  copy(source: Buffer, from: number, to: number): number {
    const at = this.extend(to - from);
    copyBytes(source, from, to, this.bytes, at);
    return at;
  }

  /** Appends a string that has one character per byte. */
  latin1(text: string): void {
    const at = this.extend(text.length);
    for (let i = 0; i < text.length; i++) this.bytes[at + i] = text.charCodeAt(i);
  }
}

const none: Buffer = Buffer.alloc(0);
const spareBytes = 128;
const pooledBytesMax = 4_000;
const retainedBytesMax = 262_144;
