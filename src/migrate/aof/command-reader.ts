import { KvorumError } from "../../base/errors.ts";
import type { ReadableFile } from "../../platform/disk/disk.ts";

const readBytes = 1_048_576; // 1 MiB
/** The maximum command size, equal to Redis's default `client-query-buffer-limit`. */
const commandBytesMax = 1_073_741_824; // 1 GiB
/** The maximum length of a RESP header: "*" or "$", a number, and CRLF. */
const headerBytesMax = 24;

/**
 * Reads the RESP commands of an AOF. Unlike `RequestDecoder`, it does not enforce client limits, skips
 * annotation lines ("#…"), and rejects inline commands.
 */
export class CommandReader {
  readonly #file: ReadableFile;
  readonly #size: number;
  #bytes: Buffer = Buffer.alloc(0);
  /** The file offset of `#bytes`. `#at` is the number of its bytes that have been consumed. */
  #offset: number;
  #at = 0;

  constructor(file: ReadableFile, from: number, size: number) {
    this.#file = file;
    this.#offset = from;
    this.#size = size;
  }

  /**
   * The file offset after the last complete command. If the file has been read to the end and this is less
   * than its size, the file is truncated.
   */
  get position(): number {
    return this.#offset + this.#at;
  }

  /** Reads more of the file. Resolves with false at its end. */
  async fill(): Promise<boolean> {
    const rest = this.#bytes.subarray(this.#at);
    const from = this.position + rest.length;
    if (from >= this.#size) return false;
    if (rest.length >= commandBytesMax)
      this.#refuse(`a command of more than ${commandBytesMax} bytes`, this.#at);
    // Read at least as much as is already buffered, so that the total copying for a large command stays
    // linear.
    const more = Math.min(Math.max(readBytes, rest.length), this.#size - from);
    const bytes = Buffer.allocUnsafe(rest.length + more);
    rest.copy(bytes);
    const count = await this.#file.read(bytes, rest.length, more, from);
    this.#offset = this.position;
    this.#at = 0;
    this.#bytes = bytes.subarray(0, rest.length + count);
    return count > 0;
  }

  /**
   * Returns the arguments of the next command, or undefined if `fill` must be called first. Throws
   * `KvorumError` if the file is corrupt.
   */
  next(): Buffer[] | undefined {
    const bytes = this.#bytes;
    while (bytes[this.#at] === 0x23) {
      const end = bytes.indexOf(0x0a, this.#at);
      if (end < 0) return undefined;
      this.#at = end + 1;
    }
    const header = this.#header("*", this.#at);
    if (header === undefined) return undefined;
    if (header.size === 0) this.#refuse("a command without a name", this.#at);
    const words: Buffer[] = [];
    let at = header.end;
    while (words.length < header.size) {
      const bulk = this.#header("$", at);
      if (bulk === undefined || bulk.end + bulk.size + 2 > bytes.length) return undefined;
      at = bulk.end + bulk.size;
      if (bytes[at] !== 0x0d || bytes[at + 1] !== 0x0a) this.#refuse("an argument without CRLF", at);
      words.push(bytes.subarray(bulk.end, at));
      at += 2;
    }
    this.#at = at;
    return words;
  }

  #header(mark: string, at: number): { readonly size: number; readonly end: number } | undefined {
    const bytes = this.#bytes;
    if (at === bytes.length) return undefined;
    if (bytes[at] !== mark.charCodeAt(0)) this.#refuse(`expected "${mark}"`, at);
    let size = 0;
    let end = at + 1;
    for (; bytes[end]! >= 0x30 && bytes[end]! <= 0x39 && end - at < headerBytesMax; end++)
      size = size * 10 + bytes[end]! - 0x30;
    if (end + 2 > bytes.length) return undefined;
    if (end === at + 1 || bytes[end] !== 0x0d || bytes[end + 1] !== 0x0a)
      this.#refuse("an invalid length", at);
    return { size, end: end + 2 };
  }

  #refuse(what: string, at: number): never {
    throw new KvorumError(
      "ERR",
      `${this.#file.path}: the AOF is corrupt at byte ${this.#offset + at} (${what}); check it with redis-check-aof`,
    );
  }
}
