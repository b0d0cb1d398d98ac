import { errorCodes, frameHeaderBytes, framePayloadMax, preface } from "./frames.ts";

/** An HTTP/2 connection error caused by the client's frames. */
export class FrameError extends Error {
  override readonly name = "FrameError";
  /** One of `errorCodes`. */
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** Receives complete frames. The payload is bytes[from, to) and is valid only during the call. */
export interface FrameHandler {
  frame(type: number, flagBits: number, stream: number, bytes: Buffer, from: number, to: number): void;
}

/**
 * Splits a connection's bytes into frames. A complete frame is read in place; only a frame that spans two
 * reads is copied.
 */
export class FrameReader {
  /** The start of an incomplete frame, in partial[0, length). */
  #partial: Buffer = none;
  #length = 0;
  #hasBegun = false;

  /** Reads bytes[0, length). Throws FrameError. */
  read(bytes: Buffer, length: number, handler: FrameHandler): void {
    let at = this.#length > 0 ? this.#complete(bytes, length, handler) : 0;
    while (at < length) {
      const size = this.#sizeOf(bytes, at, length);
      if (size > length - at) {
        this.#keep(bytes, at, length, size);
        return;
      }
      this.#take(bytes, at, size, handler);
      at += size;
    }
  }

  /**
   * Returns the size of the preface or frame that starts at bytes[at]. If the frame header is incomplete,
   * returns the header size.
   */
  #sizeOf(bytes: Buffer, at: number, end: number): number {
    if (!this.#hasBegun) return preface.length;
    if (end - at < frameHeaderBytes) return frameHeaderBytes;
    const payload = (bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!;
    if (payload > framePayloadMax) throw new FrameError(errorCodes.frameSize, "a frame that is too long");
    return frameHeaderBytes + payload;
  }

  #take(bytes: Buffer, at: number, size: number, handler: FrameHandler): void {
    if (!this.#hasBegun) {
      if (bytes.toString("latin1", at, at + size) !== preface)
        throw new FrameError(errorCodes.protocol, "no HTTP/2");
      this.#hasBegun = true;
      return;
    }
    const stream = bytes.readUInt32BE(at + 5) & 0x7fffffff;
    handler.frame(bytes[at + 3]!, bytes[at + 4]!, stream, bytes, at + frameHeaderBytes, at + size);
  }

  /**
   * Appends bytes to the partial frame and dispatches it once it is complete. Returns the number of bytes
   * consumed.
   */
  #complete(bytes: Buffer, length: number, handler: FrameHandler): number {
    let at = 0;
    for (;;) {
      const size = this.#sizeOf(this.#partial, 0, this.#length);
      if (size === this.#length) {
        const partial = this.#partial;
        this.#partial = none;
        this.#length = 0;
        this.#take(partial, 0, size, handler);
        return at;
      }
      if (at === length) return at;
      const end = Math.min(length, at + size - this.#length);
      this.#keep(bytes, at, end, size);
      at = end;
    }
  }

  #keep(bytes: Buffer, from: number, to: number, size: number): void {
    if (size > this.#partial.length) {
      const grown = Buffer.allocUnsafe(size);
      this.#partial.copy(grown, 0, 0, this.#length);
      this.#partial = grown;
    }
    this.#length += bytes.copy(this.#partial, this.#length, from, to);
  }
}

const none: Buffer = Buffer.alloc(0);
