import { limits } from "../base/limits.ts";
import { allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import { Arguments } from "./arguments.ts";
import { writeNumber, writeText } from "./text-bytes.ts";
import { readWholeCommand } from "./whole-command.ts";

const CR = 13;
const DOLLAR = 36;
const ZERO = 48;

/**
 * Collects the arguments of a command that may have millions of them, such as a transaction. They are stored
 * as RESP bulk strings in a few large chunks, so there is no object per argument and growth copies nothing.
 */
export class BulkList {
  count = 0;
  /** Total size of the chunks, including their unused space. */
  capacity = 0;
  /** The finished chunks. No bulk string spans two chunks. */
  readonly #chunks: Buffer[] = [];
  #open: Buffer = none;
  #end = 0;

  /** Appends a copy of bytes[from, to). */
  add(bytes: Buffer, from: number = 0, to: number = bytes.length): void {
    const at = this.#append(to - from);
    copyBytes(bytes, from, to, this.#open, at);
  }

  /** Appends a latin1 string. */
  addText(text: string): void {
    const at = this.#append(text.length);
    writeText(this.#open, at, text);
  }

  /** Appends copies of the arguments with indexes [first, end). */
  addArguments(args: Arguments, first: number, end: number): void {
    for (let i = first; i < end; i++) this.add(args.bytes, args.start[i]!, args.end[i]!);
  }

  /** Visits the bulk strings in order, each as bytes[from, to), until `visit` returns false. */
  scan(visit: (bytes: Buffer, from: number, to: number, index: number) => boolean): void {
    let index = 0;
    for (const chunk of this.#filled()) {
      for (let at = 0; at < chunk.length; ) {
        let length = 0;
        for (at++; chunk[at] !== CR; at++) length = length * 10 + chunk[at]! - ZERO;
        if (!visit(chunk, at + 2, at + 2 + length, index++)) return;
        at += length + 4;
      }
    }
  }

  /** Returns a new list with the first `count` bulk strings. */
  copyOfFirst(count: number): BulkList {
    const copy = new BulkList();
    this.scan((bytes, from, to, index) => {
      if (index < count) copy.add(bytes, from, to);
      return index < count;
    });
    return copy;
  }

  /** Returns a command that consists of these arguments, followed by those of `rest`. */
  toCommand(rest?: BulkList): Arguments {
    const header = Buffer.from(`*${this.count + (rest?.count ?? 0)}\r\n`, "latin1");
    const chunks = [header, ...this.#filled(), ...(rest === undefined ? [] : rest.#filled())];
    const args = new Arguments();
    readWholeCommand(Buffer.concat(chunks), 0, args);
    return args;
  }

  #filled(): Buffer[] {
    return [...this.#chunks, this.#open.subarray(0, this.#end)];
  }

  /** Writes the framing of a bulk string of `length` bytes. Returns the offset of its contents in `#open`. */
  #append(length: number): number {
    if (this.#end + length + framingBytesMax > this.#open.length) this.#beginChunk(length + framingBytesMax);
    const open = this.#open;
    open[this.#end] = DOLLAR;
    let at = writeNumber(open, this.#end + 1, length);
    at += writeText(open, at, "\r\n");
    this.#end = at + length + writeText(open, at + length, "\r\n");
    this.count++;
    return at;
  }

  #beginChunk(bytes: number): void {
    if (this.#end > 0) this.#chunks.push(this.#open.subarray(0, this.#end));
    // A chunk is a fraction of the total size, so that little space is unused whatever the arguments' sizes.
    const usual = Math.min(chunkBytesMin + (this.capacity >>> 3), limits.bulkBlockBytes);
    // A long argument gets a chunk of its own, with space for the short ones that follow it.
    this.#open = allocatePooled(bytes > usual / 8 ? bytes + chunkBytesMin : usual);
    this.#end = 0;
    this.capacity += this.#open.length;
  }
}

/** The `$`, the length and two CRLFs. */
const framingBytesMax = 16;
const chunkBytesMin = 256;
const none: Buffer = Buffer.alloc(0);
