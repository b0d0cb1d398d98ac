import { type Int64, parseInt64 } from "../base/int64.ts";
import { limits } from "../base/limits.ts";
import { allocateBuffer, allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import { readText } from "./text-bytes.ts";

/**
 * A parsed command: its RESP bytes and the offsets of each argument, without copies or strings. A connection
 * reuses one instance for all its commands.
 *
 *     *2\r\n$3\r\nGET\r\n$1\r\na\r\n
 *     ^from       ^start[0]   ^start[1]
 *                    ^end[0]   ^end[1] ^to
 */
export class Arguments {
  /** The slot of argument 1 while a routed command is being submitted, so that it is hashed once; otherwise -1. */
  routedSlot = -1;
  /** The buffer that `start` and `end` index into. The connection reuses it after the command completes. */
  bytes: Buffer = noBytes;
  /** Number of arguments, including the command name. */
  count = 0;
  /** Offset of the first byte of each argument. */
  start: Int32Array = new Int32Array(16);
  /** Offset just past the last byte of each argument. */
  end: Int32Array = new Int32Array(16);
  /** Byte range [from, to) of the whole RESP-encoded command, as stored in a log entry. */
  from = 0;
  to = 0;

  /** Grows the offset arrays to hold `count` arguments, preserving their contents. */
  reserve(count: number): void {
    if (count <= this.start.length) return;
    const capacity = Math.max(count, this.start.length * 2);
    const start = new Int32Array(capacity);
    const end = new Int32Array(capacity);
    start.set(this.start);
    end.set(this.end);
    this.start = start;
    this.end = end;
  }

  /** Memory used by the `start` and `end` arrays, in bytes. */
  get offsetsBytes(): number {
    return this.start.length * 8;
  }

  /**
   * Points this object at the command nested in `outer` after its first `skipped` arguments, without copying
   * bytes. An example is the SET in `SESSION ID … SET …`.
   */
  takeRest(outer: Arguments, skipped: number): void {
    this.count = outer.count - skipped;
    this.reserve(this.count);
    for (let i = 0; i < this.count; i++) {
      this.start[i] = outer.start[skipped + i]!;
      this.end[i] = outer.end[skipped + i]!;
    }
    this.bytes = outer.bytes;
    this.from = outer.from;
    this.to = outer.to;
  }

  /**
   * Returns a deep copy, which stays valid after the connection reuses its buffer. Its bytes are written to
   * `bytes` at offset `at`.
   */
  copy(bytes: Buffer = allocatePooled(this.to - this.from), at: number = 0): Arguments {
    const shift = at - this.from;
    const copy = new Arguments();
    copy.takeRest(this, 0);
    copy.bytes = bytes;
    copyBytes(this.bytes, this.from, this.to, bytes, at);
    for (let i = 0; i < copy.count; i++) {
      copy.start[i]! += shift;
      copy.end[i]! += shift;
    }
    copy.from = at;
    copy.to += shift;
    return copy;
  }

  /** Like `copy`, for a command that may wait for a long time. See `copyToKeep` in allocations.ts. */
  copyToKeep(): Arguments {
    return this.copy(allocateBuffer(this.to - this.from));
  }

  /** Drops the reference to the bytes, so that they can be garbage collected. */
  clear(): void {
    this.bytes = noBytes;
    this.count = 0;
  }

  /** Releases the memory of a large command: drops its bytes, and shrinks oversized offset arrays. */
  release(): void {
    if (this.to - this.from > limits.wholeArgumentBytesMax) this.clear();
    if (this.start.length <= limits.argumentsKept) return;
    this.count = 0;
    this.start = new Int32Array(limits.argumentsKept);
    this.end = new Int32Array(limits.argumentsKept);
  }

  lengthOf(index: number): number {
    return this.end[index]! - this.start[index]!;
  }

  /** The index of the longest argument. */
  get longest(): number {
    let longest = 0;
    for (let i = 1; i < this.count; i++) if (this.lengthOf(i) > this.lengthOf(longest)) longest = i;
    return longest;
  }

  /** Returns an argument as a latin1 string. It allocates, so avoid it on hot paths. */
  text(index: number): string {
    return readText(this.bytes, this.start[index]!, this.end[index]!);
  }

  /** Parses an argument as a 64-bit integer. Returns undefined if it is not one. */
  integer(index: number): Int64 | undefined {
    return parseInt64(this.bytes, this.start[index]!, this.end[index]!);
  }

  /**
   * Returns the argument as Redis quotes it in error messages: as a C string, cut off at the first NUL byte.
   */
  quoted(index: number): string {
    const text = this.text(index);
    const zero = text.indexOf("\0");
    return zero < 0 ? text : text.slice(0, zero);
  }

  /** Returns a copy of an argument's bytes, which stays valid after the command completes. */
  copyOf(index: number): Buffer {
    const copy = allocatePooled(this.lengthOf(index));
    copyBytes(this.bytes, this.start[index]!, this.end[index]!, copy, 0);
    return copy;
  }

  /** Returns copies of the first `count` arguments. */
  copiesOf(count: number = this.count): Buffer[] {
    const copies: Buffer[] = [];
    for (let i = 0; i < count; i++) copies.push(this.copyOf(i));
    return copies;
  }

  /** Whether an argument equals `word`, ignoring case. `word` must be lowercase. */
  is(index: number, word: string): boolean {
    const start = this.start[index]!;
    if (this.end[index]! - start !== word.length) return false;
    for (let i = 0; i < word.length; i++) {
      if (lower(this.bytes[start + i]!) !== word.charCodeAt(i)) return false;
    }
    return true;
  }
}

const noBytes: Buffer = Buffer.alloc(0);

/** Converts an ASCII byte to lowercase. */
export function lower(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte;
}
