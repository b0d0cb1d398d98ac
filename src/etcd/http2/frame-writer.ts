import { limits } from "../../base/limits.ts";
import type { BufferPool } from "../../base/memory/buffer-pool.ts";
import type { Stream } from "../../platform/net/net.ts";
import { FrameBuffer, frameTypes } from "./frames.ts";
import { type Header, KnownFields } from "./known-fields.ts";
import type { Http2Stream } from "./stream.ts";

interface OutletEvents {
  /** Must schedule a call to `flush`. */
  flushSoon(): void;
  /** Called when `isCongested` has changed. */
  congestionChanged(): void;
  /** Called when more than `limits.outputBytesMax` is queued apart from the largest response. */
  overflowed(): void;
}

/**
 * Sends the frames of one HTTP/2 connection, batched into one socket write per flush. DATA is sent as far as
 * flow control and the socket allow. Streams with more data wait here and are served round-robin, one frame
 * at a time.
 */
export class FrameWriter {
  readonly #socket: Stream;
  readonly #out: FrameBuffer;
  readonly #waiting = new Set<Http2Stream>();
  readonly #write: (bytes: Buffer) => boolean;
  readonly known: KnownFields = new KnownFields();
  /** The client's initial flow-control window for each stream. */
  streamWindow: number = initialWindow;
  /** The memory held by the queued body data of all streams. */
  #waitingBytes = 0;
  /** The most bytes that one stream has had queued, but no more than all streams have queued now. */
  largestBytes = 0;
  /** Whether more than `limits.etcdOutputBytesMax` is queued. */
  isCongested = false;
  /** The number of DATA bytes sent so far. */
  sentBytes = 0;
  readonly #events: OutletEvents;
  /** The connection-level flow-control window. */
  #window = initialWindow;
  #isFlushing = false;

  constructor(socket: Stream, pool: BufferPool, events: OutletEvents) {
    this.#events = events;
    this.#socket = socket;
    this.#out = new FrameBuffer(pool);
    this.#write = (bytes) => socket.write(bytes);
  }

  /** Starts a frame. The caller must write `size` bytes of payload to the returned writer. */
  frame(type: number, flagBits: number, stream: number, size: number): FrameBuffer {
    this.#wantsFlush();
    this.#out.frame(type, flagBits, stream, size);
    return this.#out;
  }

  body(stream: number, bytes: Buffer, from: number, to: number): void {
    this.frame(frameTypes.data, 0, stream, to - from).bytes(bytes, from, to);
    this.#window -= to - from;
    this.sentBytes += to - from;
  }

  header(stream: number, { start, field }: Header, flagBits: number): void {
    const { known } = this;
    const indexByte = known.indexOf(field);
    const fieldBytes = field.length === 0 ? 0 : indexByte === 0 ? 1 + field.length : 1;
    const size = Number(known.mustClear) + start.length + fieldBytes;
    const out = this.frame(frameTypes.headers, flagBits, stream, size);
    if (known.mustClear) out.byte(emptyTable);
    known.mustClear = false;
    out.bytes(start, 0, start.length);
    if (field.length === 0) return;
    out.byte(indexByte === 0 ? known.introduce(field) : indexByte);
    if (indexByte === 0) out.bytes(field, 0, field.length);
  }

  /** Writes a frame whose payload is one 32-bit number: RST_STREAM or WINDOW_UPDATE. */
  number(type: number, stream: number, value: number): void {
    this.frame(type, 0, stream, 4).uint32(value);
  }

  /** The number of DATA bytes that can be sent now. */
  get sendableBytes(): number {
    return Math.min(this.#window, limits.outputHighWaterBytes - this.unsentBytes);
  }

  get unsentBytes(): number {
    return this.#out.length + this.#socket.unsentBytes;
  }

  /** The memory of all output that the client has not received. */
  get queuedBytes(): number {
    return this.#waitingBytes + this.unsentBytes;
  }

  /** Applies a connection-level WINDOW_UPDATE. Returns false if the window exceeds the protocol's maximum. */
  allow(bytes: number): boolean {
    this.#window += bytes;
    if (this.#waiting.size > 0) this.#wantsFlush();
    return this.#window <= windowMax;
  }

  /** Registers a stream that has data waiting to be sent. */
  waits(stream: Http2Stream): void {
    this.#waiting.add(stream);
    this.#wantsFlush();
  }

  /**
   * Accounts for memory that a stream has queued for the client. A negative value releases it. `streamBytes`
   * is the stream's new total.
   */
  charge(bytes: number, streamBytes: number): void {
    this.#waitingBytes += bytes;
    const isCongested = this.#waitingBytes > limits.etcdOutputBytesMax;
    this.largestBytes = Math.min(Math.max(this.largestBytes, streamBytes), this.#waitingBytes);
    if (bytes > 0 && this.#waitingBytes - this.largestBytes > limits.outputBytesMax)
      this.#events.overflowed();
    if (isCongested === this.isCongested) return;
    this.isCongested = isCongested;
    this.#events.congestionChanged();
  }

  forget(stream: Http2Stream): void {
    this.#waiting.delete(stream);
  }

  flush(): void {
    this.#isFlushing = false;
    for (const stream of this.#waiting) {
      if (this.sendableBytes <= 0) break;
      this.#waiting.delete(stream);
      // Re-adding moves the stream to the back of the queue.
      if (stream.sendNext()) this.#waiting.add(stream);
    }
    // While the socket has unsent bytes, keep batching frames here. Each separate write would pin a whole
    // pooled buffer.
    if (this.#socket.unsentBytes === 0) this.#out.flush(this.#write);
    if (this.#waiting.size > 0 && this.sendableBytes > 0) this.#wantsFlush();
  }

  #wantsFlush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#events.flushSoon();
  }
}

/** The default initial flow-control window. `windowMax` is the largest that the protocol allows. */
export const initialWindow = 65_535;
export const windowMax = 0x7fffffff;
/** The HPACK instruction that sets the dynamic table size to 0. */
const emptyTable = 0x20;
