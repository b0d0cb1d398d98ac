import type { BufferPool } from "../../base/memory/buffer-pool.ts";

/** The connection preface, which a client sends before its first frame. */
export const preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/**
 * The size of an HTTP/2 frame header (RFC 9113): length (3 bytes), type, flags and stream ID (4 bytes).
 * Stream 0 is the connection itself.
 */
export const frameHeaderBytes = 9;
/** The default maximum frame payload size, which applies unless the peer allows more. */
export const framePayloadMax = 16_384;

export const frameTypes = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const flags = { endStream: 1, ack: 1, endHeaders: 4, padded: 8, priority: 32 } as const;

export const settingIds = { table: 1, streams: 3, window: 4, frame: 5, headerList: 6 } as const;

/** The error codes for RST_STREAM and GOAWAY frames. */
export const errorCodes = {
  none: 0,
  protocol: 1,
  flowControl: 3,
  streamClosed: 5,
  frameSize: 6,
  refused: 7,
  cancel: 8,
  compression: 9,
  calm: 11,
} as const;

/** Buffers the outgoing frames of one connection. */
export class FrameBuffer {
  /** The buffered frames are in buffer[0, length). */
  buffer: Buffer = none;
  length = 0;
  readonly #pool: BufferPool;
  #output: ReturnType<BufferPool["take"]> | undefined;

  constructor(pool: BufferPool) {
    this.#pool = pool;
  }

  /** Writes a frame header. The caller must then write `size` bytes of payload. */
  frame(type: number, flagBits: number, stream: number, size: number): void {
    this.#reserve(frameHeaderBytes + size);
    const { buffer } = this;
    let at = this.length;
    buffer[at++] = size >>> 16;
    buffer[at++] = size >>> 8;
    buffer[at++] = size;
    buffer[at++] = type;
    buffer[at++] = flagBits;
    this.length = at;
    this.uint32(stream);
  }

  byte(value: number): void {
    this.buffer[this.length++] = value;
  }

  uint16(value: number): void {
    this.buffer[this.length++] = value >>> 8;
    this.buffer[this.length++] = value;
  }

  uint32(value: number): void {
    this.uint16(value >>> 16);
    this.uint16(value);
  }

  /** Writes bytes[from, to). */
  bytes(bytes: Buffer, from: number, to: number): void {
    const { buffer, length } = this;
    // For short ranges a loop is faster than a native call.
    if (to - from <= loopBytesMax) for (let i = from; i < to; i++) buffer[length + i - from] = bytes[i]!;
    else bytes.copy(buffer, length, from, to);
    this.length = length + to - from;
  }

  /**
   * Passes all buffered frames to `send`. If it returns true, the buffer goes back to the pool; otherwise
   * `send` takes ownership of it.
   */
  flush(send: (bytes: Buffer) => boolean): void {
    const output = this.#output;
    if (output === undefined || this.length === 0) return;
    const waiting = this.buffer.subarray(0, this.length);
    this.buffer = none;
    this.#output = undefined;
    this.length = 0;
    if (send(waiting)) this.#pool.give(output);
  }

  #reserve(bytes: number): void {
    const wanted = this.length + bytes;
    if (wanted <= this.buffer.length) return;
    const grown = this.#pool.take(Math.max(wanted, this.buffer.length * 2));
    this.buffer.copy(grown.buffer, 0, 0, this.length);
    if (this.#output !== undefined) this.#pool.give(this.#output);
    this.#output = grown;
    this.buffer = grown.buffer;
  }
}

const none: Buffer = Buffer.alloc(0);
const loopBytesMax = 64;
