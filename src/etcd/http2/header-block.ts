import { limits } from "../../base/limits.ts";
import { FrameError } from "./frame-reader.ts";
import { errorCodes, flags } from "./frames.ts";

/** Joins the frames of one header. When `isWhole`, its packed fields are bytes[from, to). */
export class HeaderBlock {
  isWhole = true;
  stream = 0;
  /** The client sends nothing behind this header. */
  isLast = false;
  bytes: Buffer = none;
  from = 0;
  to = 0;
  #parts: Buffer[] = [];
  #size = 0;

  /** Takes a frame of the type headers. */
  begin(flagBits: number, stream: number, bytes: Buffer, from: number, to: number): void {
    this.stream = stream;
    this.isLast = (flagBits & flags.endStream) !== 0;
    this.isWhole = (flagBits & flags.endHeaders) !== 0;
    this.bytes = bytes;
    this.from = from;
    this.to = to;
    if (flagBits & flags.padded) this.to -= bytes[this.from++] ?? 0;
    // The weight of the stream and the one on which it depends: ignored, as RFC 9113 wants.
    if (flagBits & flags.priority) this.from += 5;
    if (this.to < this.from) throw new FrameError(errorCodes.protocol, "a padding that is too long");
    if (this.isWhole) return;
    this.#parts = [Buffer.from(bytes.subarray(this.from, this.to))];
    this.#size = this.to - this.from;
  }

  /** Takes a frame of the type continuation. */
  goOn(flagBits: number, bytes: Buffer, from: number, to: number): void {
    if (this.isWhole) throw new FrameError(errorCodes.protocol, "a continuation of nothing");
    // A frame may be empty, and counts for a little more than it has.
    this.#size += to - from + 64;
    if (this.#size > limits.http2HeaderBytesMax)
      throw new FrameError(errorCodes.calm, "a header that is too long");
    this.#parts.push(Buffer.from(bytes.subarray(from, to)));
    this.isWhole = (flagBits & flags.endHeaders) !== 0;
    if (!this.isWhole) return;
    this.bytes = Buffer.concat(this.#parts);
    this.from = 0;
    this.to = this.bytes.length;
    this.#parts = [];
  }
}

const none: Buffer = Buffer.alloc(0);
