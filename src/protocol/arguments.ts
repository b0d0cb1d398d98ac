import { limits } from "../base/limits.ts";
import { copyBytes } from "../base/words.ts";

/**
 * One command: its bytes in RESP, and where each argument lies in them. Nothing is copied and no string is made. A
 * connection fills the same object again for each command.
 *
 *     *2\r\n$3\r\nGET\r\n$1\r\na\r\n
 *     ^from       ^start[0]   ^start[1]
 *                    ^end[0]   ^end[1] ^to
 */
export class Arguments {
  /** The bytes that `start` and `end` point into. The connection reuses them when the command is done. */
  bytes: Buffer = noBytes;
  /** Number of arguments, the command's name included. */
  count = 0;
  /** First byte of each argument. */
  start: Int32Array = new Int32Array(16);
  /** The byte behind each argument. */
  end: Int32Array = new Int32Array(16);
  /** The whole command in RESP: [from, to). This is what a log entry holds. */
  from = 0;
  to = 0;

  /** Makes room for `count` arguments, and keeps the present ones. */
  reserve(count: number): void {
    if (count <= this.start.length) return;
    const room = Math.max(count, this.start.length * 2);
    const start = new Int32Array(room);
    const end = new Int32Array(room);
    start.set(this.start);
    end.set(this.end);
    this.start = start;
    this.end = end;
  }

  /** Bytes of memory that `start` and `end` take. */
  get roomBytes(): number {
    return this.start.length * 8;
  }

  /** Takes over the command that follows the first `skipped` arguments of another one, without a copy: SESSION ID … SET …. */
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

  /** Copies the command with its bytes, for a caller that keeps it longer than its connection does. */
  copy(): Arguments {
    const { from } = this;
    const copy = new Arguments();
    copy.takeRest(this, 0);
    copy.bytes = Buffer.from(this.bytes.subarray(from, this.to));
    for (let i = 0; i < copy.count; i++) {
      copy.start[i]! -= from;
      copy.end[i]! -= from;
    }
    copy.from = 0;
    copy.to = copy.bytes.length;
    return copy;
  }

  /** Drops the bytes, so that the garbage collector can have them. */
  clear(): void {
    this.bytes = noBytes;
    this.count = 0;
  }

  /** Gives memory back after a command with very many arguments. */
  release(): void {
    if (this.start.length <= limits.argumentsKept) return;
    this.count = 0;
    this.start = new Int32Array(limits.argumentsKept);
    this.end = new Int32Array(limits.argumentsKept);
  }

  lengthOf(index: number): number {
    return this.end[index]! - this.start[index]!;
  }

  /** The argument as text. Allocates: for rare commands, options and error messages. */
  text(index: number): string {
    return this.bytes.toString("latin1", this.start[index]!, this.end[index]!);
  }

  /** The argument as Redis quotes it in errors: its texts are C strings, which end at a zero byte. */
  quoted(index: number): string {
    const text = this.text(index);
    const zero = text.indexOf("\0");
    return zero < 0 ? text : text.slice(0, zero);
  }

  /** Copies the bytes of an argument, for a caller that keeps them longer than the command. */
  copyOf(index: number): Buffer {
    const copy = Buffer.allocUnsafe(this.lengthOf(index));
    copyBytes(this.bytes, this.start[index]!, this.end[index]!, copy, 0);
    return copy;
  }

  /** Copies the first arguments in the same way. */
  copiesOf(count: number = this.count): Buffer[] {
    const copies: Buffer[] = [];
    for (let i = 0; i < count; i++) copies.push(this.copyOf(i));
    return copies;
  }

  /** Whether the argument is this word, in any case. `word` is given in lower case. */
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

/** ASCII lower case of one byte. */
export function lower(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte;
}
