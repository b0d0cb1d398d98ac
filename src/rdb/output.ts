import { parseInt64 } from "../base/int64.ts";
import { limits } from "../base/limits.ts";
import { allocateBuffer } from "../base/memory/allocations.ts";
import { viewOf } from "../base/words.ts";
import { packLzf } from "./lzf.ts";

/** Writes RDB primitives (the counterpart of RdbInput) to a growing buffer. */
export class Output {
  bytes: Buffer = allocateBuffer(startBytes);
  end = 0;
  /** Whether a long string is compressed only if a sample of it shrinks. The output may then differ from that of Redis. */
  samplesStrings = false;
  #view: DataView = viewOf(this.bytes);
  /** Offset of the length placeholder written by `openLength`, or -1 if there is none. */
  #openAt = -1;

  /** Ensures capacity for `count` more bytes. */
  reserve(count: number): void {
    if (this.end + count <= this.bytes.length) return;
    const grown = allocateBuffer(Math.max(this.end + count, this.bytes.length * 2));
    this.bytes.copy(grown, 0, 0, this.end);
    this.bytes = grown;
    this.#view = new DataView(grown.buffer);
  }

  byte(value: number): void {
    this.reserve(1);
    this.bytes[this.end++] = value;
  }

  raw(bytes: Buffer, from: number, to: number): void {
    this.reserve(to - from);
    const own = this.bytes;
    // `copyRange` would need a view of the source, and an export reads each key from another page.
    if (to - from > loopBytesMax) bytes.copy(own, this.end, from, to);
    else for (let i = from, at = this.end; i < to; i++) own[at++] = bytes[i]!;
    this.end += to - from;
  }

  /** Writes a little-endian integer of `size` bytes (1 to 4). */
  integer(value: number, size: number): void {
    this.reserve(size);
    for (let shift = 0; shift < size * 8; shift += 8) this.bytes[this.end++] = value >>> shift;
  }

  /** Writes a little-endian 64-bit integer. */
  int64(value: number | bigint): void {
    this.reserve(8);
    if (typeof value === "bigint") this.#view.setBigInt64(this.end, value, true);
    else {
      this.#view.setUint32(this.end, value, true);
      this.#view.setInt32(this.end + 4, Math.floor(value / 2 ** 32), true);
    }
    this.end += 8;
  }

  double(value: number): void {
    this.reserve(8);
    this.#view.setFloat64(this.end, value, true);
    this.end += 8;
  }

  length(length: number): void {
    this.reserve(lengthBytesMax);
    if (length < 0x40) this.bytes[this.end++] = length;
    else if (length < 0x4000) {
      this.bytes[this.end++] = 0x40 | (length >>> 8);
      this.bytes[this.end++] = length;
    } else if (length < 2 ** 32) this.#longLength(length);
    else {
      this.bytes[this.end] = 0x81;
      this.#view.setUint32(this.end + 1, Math.floor(length / 2 ** 32));
      this.#view.setUint32(this.end + 5, length);
      this.end += 9;
    }
  }

  /** Writes a placeholder for a length, to be filled in by `closeLength`. */
  openLength(): void {
    this.#openAt = this.end;
    this.#longLength(0);
  }

  closeLength(length: number): void {
    this.#view.setUint32(this.#openAt + 1, length);
    this.#openAt = -1;
  }

  /** Number of bytes that are final: those before the pending length placeholder, or all if there is none. */
  get finalBytes(): number {
    return this.#openAt < 0 ? this.end : this.#openAt;
  }

  /** Removes and returns the output up to the pending length placeholder, or all of it if there is none. */
  take(): Buffer {
    const end = this.finalBytes;
    if (end === 0) return noBytes;
    const taken = this.bytes.subarray(0, end);
    const left = this.bytes.subarray(end, this.end);
    this.bytes = allocateBuffer(Math.max(left.length, Math.min(taken.length, keptBytesMax), startBytes));
    this.#view = new DataView(this.bytes.buffer);
    left.copy(this.bytes);
    this.end = left.length;
    if (this.#openAt >= 0) this.#openAt = 0;
    return taken;
  }

  #longLength(length: number): void {
    this.reserve(lengthBytesMax);
    this.bytes[this.end] = 0x80;
    this.#view.setUint32(this.end + 1, length);
    this.end += 5;
  }

  /** Writes a string in the encoding that Redis would choose: integer, LZF-compressed or raw. */
  text(bytes: Buffer, from: number, to: number): void {
    const size = to - from;
    if (size <= numberBytesMax && this.#number(bytes, from, to)) return;
    if (size >= packedBytesMin && size <= limits.rdbPackedBytesMax && this.#packed(bytes, from, to)) return;
    this.length(size);
    this.raw(bytes, from, to);
  }

  #number(bytes: Buffer, from: number, to: number): boolean {
    const value = parseInt64(bytes, from, to);
    if (typeof value !== "number" || value !== (value | 0)) return false;
    const size = value === (value << 24) >> 24 ? 1 : value === (value << 16) >> 16 ? 2 : 4;
    this.byte(size === 1 ? 0xc0 : size === 2 ? 0xc1 : 0xc2);
    this.integer(value, size);
    return true;
  }

  #packed(bytes: Buffer, from: number, to: number): boolean {
    const size = to - from;
    this.reserve(1 + 2 * lengthBytesMax + size);
    // The lengths precede the compressed data but are only known afterward, so leave space for them.
    const start = this.end + 1 + 2 * lengthBytesMax;
    if (this.samplesStrings && size > 2 * sampleBytes) {
      const middle = from + (size >>> 1);
      if (packLzf(bytes, middle, middle + sampleBytes, this.bytes, start, sampleBytes) === 0) return false;
    }
    const packedBytes = packLzf(bytes, from, to, this.bytes, start, size - savedBytesMin);
    if (packedBytes === 0) return false;
    this.bytes[this.end++] = 0xc3;
    this.length(packedBytes);
    this.length(size);
    this.raw(this.bytes, start, start + packedBytes);
    return true;
  }
}

const noBytes: Buffer = Buffer.alloc(0);
/** Up to this length, a loop copies bytes faster than a native call. */
const loopBytesMax = 40;
const startBytes = 256;
/**
 * Maximum initial size of the buffer that `take` allocates for further output (1 MiB). Up to this limit, it
 * is as large as the data that `take` returned. It is only larger if the remaining output needs more.
 */
const keptBytesMax = 1_048_576;
const lengthBytesMax = 9;
/**
 * Encoding thresholds, as in Redis: a string of up to 11 bytes may be stored as an integer, and one of more
 * than 20 bytes is compressed if that saves at least 4 bytes.
 */
const numberBytesMax = 11;
const packedBytesMin = 21;
const savedBytesMin = 4;
const sampleBytes = 2_048;
