import { KvorumError } from "../base/errors.ts";

export type RequestArgument = string | Uint8Array | number | bigint;

/**
 * Encodes a command as a RESP array of bulk strings: strings as UTF-8, bytes unchanged, and numbers in
 * decimal.
 */
export function encodeRequest(args: readonly RequestArgument[]): Buffer {
  // Use a shared writer. A new one would allocate a native buffer on every call, which takes longer than the
  // encoding.
  try {
    sharedWriter.command(args);
    return Buffer.from(sharedWriter.written);
  } finally {
    sharedWriter.clear(false);
  }
}

const CR = 13;
const LF = 10;
const STAR = 42;
const DOLLAR = 36;
const ZERO = 48;
/** Upper bound on the framing of one argument: its header and CRLFs. */
const framingBytes = 32;
/** Up to this length, a loop over the characters is faster than a native call. */
const shortText = 48;
/** A buffer that has grown beyond this size is released by `clear`. */
const keepBytesMax = 262_144; // 256 KiB

/**
 * Encodes commands into a growing buffer. Call `command` for a whole command, or `begin` with the argument
 * count and then write each argument.
 */
export class RequestWriter {
  readonly #startBytes: number;
  #bytes: Buffer;
  #end = 0;

  constructor(startBytes: number) {
    this.#startBytes = startBytes;
    this.#bytes = Buffer.allocUnsafeSlow(startBytes);
  }

  get length(): number {
    return this.#end;
  }

  /** The encoded bytes. Valid until the next call that writes or clears. */
  get written(): Buffer {
    return this.#bytes.subarray(0, this.#end);
  }

  /**
   * Resets the writer. Pass `isTaken` if the caller retains the written bytes, so that a new buffer is
   * allocated.
   */
  clear(isTaken: boolean): void {
    this.#end = 0;
    if (isTaken || this.#bytes.length > keepBytesMax) this.#bytes = Buffer.allocUnsafeSlow(this.#startBytes);
  }

  /** Discards the output after the first `length` bytes. */
  truncate(length: number): void {
    this.#end = length;
  }

  /**
   * Writes a command. Throws KvorumError if `args` is empty or contains NaN; the caller must then `truncate`
   * the partial output.
   */
  command(args: readonly RequestArgument[]): void {
    this.begin(args.length);
    for (let i = 0; i < args.length; i++) this.argument(args[i]!, i);
  }

  begin(count: number): void {
    if (count === 0) throw new KvorumError("ERR", "a command has at least its name");
    this.#reserve(framingBytes);
    this.#header(STAR, count);
  }

  /** Writes one argument. Throws KvorumError for NaN; the error names the argument by `index`. */
  argument(arg: RequestArgument, index: number): void {
    if (typeof arg === "string") this.text(arg);
    else if (typeof arg === "number") this.text(numberText(arg, index));
    else if (typeof arg === "bigint") this.text(arg.toString());
    else this.#blob(arg);
  }

  /** Writes a non-negative safe integer as an argument. */
  integer(value: number): void {
    const digits = digitsOf(value);
    this.#reserve(framingBytes + digits);
    this.#header(DOLLAR, digits);
    this.#digits(value, digits);
    this.#lineEnd();
  }

  /** Writes arguments that are already RESP-encoded. */
  raw(bytes: Buffer): void {
    this.#reserve(bytes.length);
    bytes.copy(this.#bytes, this.#end);
    this.#end += bytes.length;
  }

  text(text: string): void {
    if (text.length > shortText || !this.#ascii(text)) this.#unicode(text);
  }

  /**
   * Fast path for a short ASCII argument. Returns false, and writes nothing, if it has non-ASCII characters.
   */
  #ascii(text: string): boolean {
    const { length } = text;
    this.#reserve(framingBytes + length);
    const before = this.#end;
    this.#header(DOLLAR, length);
    const bytes = this.#bytes;
    let at = this.#end;
    for (let i = 0; i < length; i++) {
      const code = text.charCodeAt(i);
      if (code > 127) {
        this.#end = before;
        return false;
      }
      bytes[at++] = code;
    }
    this.#end = at;
    this.#lineEnd();
    return true;
  }

  #unicode(text: string): void {
    const size = Buffer.byteLength(text);
    this.#reserve(framingBytes + size);
    this.#header(DOLLAR, size);
    this.#bytes.write(text, this.#end);
    this.#end += size;
    this.#lineEnd();
  }

  #blob(blob: Uint8Array): void {
    this.#reserve(framingBytes + blob.length);
    this.#header(DOLLAR, blob.length);
    this.#bytes.set(blob, this.#end);
    this.#end += blob.length;
    this.#lineEnd();
  }

  /** Writes a header such as `*3\r\n` or `$12\r\n`. */
  #header(kind: number, count: number): void {
    const bytes = this.#bytes;
    bytes[this.#end++] = kind;
    if (count < 10) bytes[this.#end++] = ZERO + count;
    else this.#digits(count, digitsOf(count));
    this.#lineEnd();
  }

  /** Writes `value`, which has `digits` decimal digits, from right to left. */
  #digits(value: number, digits: number): void {
    const bytes = this.#bytes;
    let rest = value;
    for (let at = this.#end + digits - 1; at >= this.#end; at--) {
      const shorter = Math.floor(rest / 10);
      bytes[at] = ZERO + (rest - shorter * 10);
      rest = shorter;
    }
    this.#end += digits;
  }

  #lineEnd(): void {
    this.#bytes[this.#end++] = CR;
    this.#bytes[this.#end++] = LF;
  }

  #reserve(count: number): void {
    if (this.#end + count <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(this.#end + count, this.#bytes.length * 2));
    this.#bytes.copy(grown, 0, 0, this.#end);
    this.#bytes = grown;
  }
}

const sharedWriter: RequestWriter = new RequestWriter(1_024);

function digitsOf(value: number): number {
  let digits = 1;
  for (let bound = 10; value >= bound && digits < 16; bound *= 10) digits++;
  return digits;
}

function numberText(value: number, index: number): string {
  if (Number.isNaN(value)) throw new KvorumError("ERR", `argument ${index} is not a number`);
  // Redis expects "inf" rather than JavaScript's "Infinity".
  if (!Number.isFinite(value)) return value > 0 ? "inf" : "-inf";
  return String(value);
}
