import { copyRange, viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";

/** The size of Node.js' own pool for short buffers. One outstanding request keeps its whole block allocated. */
const blockBytes = 8_192;

/** Stores short requests one after the other, so that they need no Buffer each and a link sends them as one range. */
export class RequestBlock {
  bytes: Buffer = Buffer.alloc(0);
  /** The end of the last request. */
  length = 0;
  #view: DataView = new DataView(this.bytes.buffer);

  /** Appends a command, in a new block if necessary. Returns false if it is too long. */
  append({ bytes, from, to }: Arguments): boolean {
    if (to - from > blockBytes / 4) return false;
    if (this.length + to - from > this.bytes.length) {
      this.bytes = Buffer.allocUnsafeSlow(blockBytes);
      this.#view = new DataView(this.bytes.buffer);
      this.length = 0;
    }
    copyRange(bytes, viewOf(bytes), from, to, this.bytes, this.#view, this.length);
    this.length += to - from;
    return true;
  }
}
