import { Crc64 } from "./crc64.ts";
import { codes } from "./file.ts";
import { Output } from "./output.ts";
import { type RdbVersion, valkeyVersion } from "./version.ts";
import { ValueWriter } from "./write-value.ts";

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
export class RdbWriter {
  /** The type codes of the values written so far. */
  readonly types: Set<number> = new Set();
  readonly #out = new Output();
  readonly #checksum = new Crc64();
  readonly #value: ValueWriter;
  /** The encoded current key, buffered because it is written between the value's type and the value. */
  readonly #key = new Output();
  #db = -1;

  /**
   * `auxFields` are auxiliary fields for the whole file, such as its creation time ("ctime"). Redis ignores
   * unknown ones.
   */
  constructor(version: RdbVersion, auxFields: Readonly<Record<string, string>> = {}) {
    const out = this.#out;
    const head = Buffer.from(
      version === valkeyVersion ? `VALKEY0${version}` : `REDIS${String(version).padStart(4, "0")}`,
    );
    out.raw(head, 0, head.length);
    for (const [name, value] of Object.entries(auxFields)) {
      out.byte(codes.aux);
      for (const text of [name, value]) out.text(Buffer.from(text), 0, Buffer.byteLength(text));
    }
    this.#value = new ValueWriter(out, version, (type) => {
      this.types.add(type);
      out.byte(type);
      out.raw(this.#key.bytes, 0, this.#key.end);
    });
  }

  /** Adds a function library. Libraries must precede all keys, and need RDB version 10 or later. */
  library(code: Buffer): void {
    this.#out.byte(codes.functions);
    this.#out.text(code, 0, code.length);
  }

  /**
   * Starts a key, and returns the writer for its value. `deadline` is its expiry time in ms since 1970, or 0
   * if it has no TTL.
   */
  key(db: number, deadline: number, bytes: Buffer, from: number, to: number): ValueWriter {
    const out = this.#out;
    if (db !== this.#db) {
      out.byte(codes.database);
      out.length(db);
      this.#db = db;
    }
    if (deadline !== 0) {
      out.byte(codes.deadlineMs);
      out.int64(deadline);
    }
    this.#key.end = 0;
    this.#key.text(bytes, from, to);
    return this.#value;
  }

  /**
   * Number of bytes that `take` would return. A collection whose size was not declared in advance is held
   * back until it is complete.
   */
  get waitingBytes(): number {
    return this.#out.finalBytes;
  }

  /** Removes and returns the output that has been completed since the last call. */
  take(): Buffer {
    const taken = this.#out.take();
    this.#checksum.add(taken, 0, taken.length);
    return taken;
  }

  /** Finishes the file, and returns the remaining output, including the checksum. */
  end(): Buffer {
    this.#out.byte(codes.end);
    const last = this.take();
    const checksum = Buffer.alloc(8);
    this.#checksum.write(checksum, 0);
    return Buffer.concat([last, checksum]);
  }
}
