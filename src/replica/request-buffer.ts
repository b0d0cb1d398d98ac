import { allocatePooled } from "../base/memory/allocations.ts";
import { copyBytes } from "../base/words.ts";
import type { Arguments } from "../protocol/arguments.ts";
import { readWholeCommand } from "../protocol/whole-command.ts";

const none: Buffer = Buffer.alloc(0);

/** Copies of reads that are executed later, each with its database. */
export class RequestBuffer {
  length = 0;
  #bytes: Buffer = none;

  /** Copies a request, and returns its offset. */
  add(args: Arguments, db: number): number {
    const offset = this.length;
    this.length += args.to - args.from + 1;
    if (this.length > this.#bytes.length) {
      const grown = allocatePooled(Math.max(256, this.length, this.#bytes.length * 2));
      if (offset > 0) this.#bytes.copy(grown, 0, 0, offset);
      this.#bytes = grown;
    }
    this.#bytes[offset] = db;
    copyBytes(args.bytes, args.from, args.to, this.#bytes, offset + 1);
    return offset;
  }

  /** Reads the request at `offset` into `args`, and returns its database. */
  read(offset: number, args: Arguments): number {
    readWholeCommand(this.#bytes, offset + 1, args);
    return this.#bytes[offset]!;
  }
}
