import { codes } from "./file.ts";
import { Output } from "./output.ts";
import type { RdbVersion } from "./version.ts";
import { ValueWriter } from "./write-value.ts";

/** Writes the keys of an RDB file, without its header and checksum. */
export class RdbBodyWriter {
  /** The type codes of the values written so far. */
  readonly types: Set<number> = new Set();
  readonly out: Output = new Output();
  readonly #value: ValueWriter;
  /** The encoded current key, buffered because it is written between the value's type and the value. */
  readonly #key = new Output();
  #db = -1;

  constructor(version: RdbVersion) {
    const { out } = this;
    out.samplesStrings = true;
    this.#value = new ValueWriter(out, version, (type) => {
      this.types.add(type);
      out.byte(type);
      out.raw(this.#key.bytes, 0, this.#key.end);
    });
  }

  /** Adds an auxiliary field. It must not interrupt a key. */
  aux(name: string, value: string): void {
    this.out.byte(codes.aux);
    for (const text of [name, value]) this.out.text(Buffer.from(text), 0, Buffer.byteLength(text));
  }

  /**
   * Starts a key, and returns the writer for its value. `deadline` is its expiry time in ms since 1970, or 0
   * if it has no TTL.
   */
  key(db: number, deadline: number, bytes: Buffer, from: number, to: number): ValueWriter {
    const out = this.out;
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

  /** Removes and returns the keys written so far. Those of another writer may follow them in the file. */
  takeSection(): Buffer {
    this.#db = -1;
    return this.out.take();
  }
}
