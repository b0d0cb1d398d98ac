import { limits } from "../../base/limits.ts";
import { FrameError } from "./frame-reader.ts";
import { errorCodes, flags } from "./frames.ts";

/**
 * Reassembles a header block from HEADERS and CONTINUATION frames. Once `isWhole` is true, the HPACK data is
 * bytes[from, to).
 */
export class HeaderBlock {
  isWhole = true;
  stream = 0;
  /** Whether the END_STREAM flag is set: the client sends nothing after this header block. */
  isLast = false;
  bytes: Buffer = none;
  from = 0;
  to = 0;
  #parts: Buffer[] = [];
  #size = 0;

  /** Starts a block with a HEADERS frame. */
  begin(flagBits: number, stream: number, bytes: Buffer, from: number, to: number): void {
    this.stream = stream;
    this.isLast = (flagBits & flags.endStream) !== 0;
    this.isWhole = (flagBits & flags.endHeaders) !== 0;
    this.bytes = bytes;
    this.from = from;
    this.to = to;
    if (flagBits & flags.padded) this.to -= bytes[this.from++] ?? 0;
    // Skip the stream dependency and weight, which RFC 9113 deprecates.
    if (flagBits & flags.priority) this.from += 5;
    if (this.to < this.from) throw new FrameError(errorCodes.protocol, "a padding that is too long");
    if (this.isWhole) return;
    this.#parts = [Buffer.from(bytes.subarray(this.from, this.to))];
    this.#size = this.to - this.from;
  }

  /** Adds a CONTINUATION frame. */
  addContinuation(flagBits: number, bytes: Buffer, from: number, to: number): void {
    if (this.isWhole) throw new FrameError(errorCodes.protocol, "a continuation of nothing");
    // Charge 64 extra bytes per frame, so that a flood of empty frames also reaches the limit.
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
