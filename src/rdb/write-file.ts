import { Crc64 } from "./crc64.ts";
import { codes } from "./file.ts";
import { type RdbVersion, valkeyVersion } from "./version.ts";
import { RdbBodyWriter } from "./write-body.ts";

/**
 * Writes an RDB file that any Redis or Valkey release supporting that RDB version can load. Usage:
 *
 *     const file = new RdbWriter(10);
 *     const value = file.key(0, deadline, bytes, from, to);
 *     value.begin("list", count);
 *     …
 *     value.end();
 *     …
 *     await stream.write(file.take());     whenever file.waitingBytes is large, even within a value
 *     …
 *     await stream.write(file.end());
 */
export class RdbWriter extends RdbBodyWriter {
  readonly #checksum = new Crc64();

  /**
   * `auxFields` are auxiliary fields for the whole file, such as its creation time ("ctime"). Redis ignores
   * unknown ones.
   */
  constructor(version: RdbVersion, auxFields: Readonly<Record<string, string>> = {}) {
    super(version);
    const { out } = this;
    const head = Buffer.from(
      version === valkeyVersion ? `VALKEY0${version}` : `REDIS${String(version).padStart(4, "0")}`,
    );
    out.raw(head, 0, head.length);
    for (const [name, value] of Object.entries(auxFields)) this.aux(name, value);
  }

  /** Adds a function library. Libraries must precede all keys, and need RDB version 10 or later. */
  library(code: Buffer): void {
    this.out.byte(codes.functions);
    this.out.text(code, 0, code.length);
  }

  /**
   * Number of bytes that `take` would return. A collection whose size was not declared in advance is held
   * back until it is complete.
   */
  get waitingBytes(): number {
    return this.out.finalBytes;
  }

  /** Removes and returns the output that has been completed since the last call. */
  take(): Buffer {
    return this.passThrough(this.out.take());
  }

  /** Adds encoded bytes, which follow those taken so far, to the checksum. Returns them. */
  passThrough(bytes: Buffer): Buffer {
    this.#checksum.add(bytes, 0, bytes.length);
    return bytes;
  }

  /** Finishes the file, and returns the remaining output, including the checksum. */
  end(): Buffer {
    this.out.byte(codes.end);
    const last = this.take();
    const checksum = Buffer.alloc(8);
    this.#checksum.write(checksum, 0);
    return Buffer.concat([last, checksum]);
  }
}
