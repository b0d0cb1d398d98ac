import { limits } from "../../base/limits.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { OutputPool } from "../../protocol/reply-writer.ts";
import { FrameWriter, frameTypes } from "./frames.ts";
import { type Header, KnownFields } from "./known-fields.ts";
import type { Http2Stream } from "./stream.ts";

/**
 * Sends the frames of one connection, in one write a turn. Bodies go out as far as the client and the socket take them; streams
 * with more wait here, and each sends one frame in its turn.
 */
export class Outlet {
  readonly #socket: Stream;
  readonly #out: FrameWriter;
  readonly #flushSoon: () => void;
  readonly #waiting = new Set<Http2Stream>();
  readonly #write: (bytes: Buffer) => boolean;
  readonly known: KnownFields = new KnownFields();
  /** Bytes that the client allows for a new stream. */
  streamWindow: number = initialWindow;
  /** Memory of the bodies that wait, of all streams. */
  #waitingBytes = 0;
  readonly #overflowed: () => void;
  /** Bytes of bodies that the client allows for all streams together. */
  #window = initialWindow;
  #isFlushing = false;

  /** `flushSoon` has `flush` called at the end of this turn. `overflowed` is called when too much waits for the client. */
  constructor(socket: Stream, pool: OutputPool, flushSoon: () => void, overflowed: () => void) {
    this.#overflowed = overflowed;
    this.#socket = socket;
    this.#out = new FrameWriter(pool);
    this.#flushSoon = flushSoon;
    this.#write = (bytes) => socket.write(bytes);
  }

  /** Begins a frame. The caller writes its `size` bytes of payload into the result. */
  frame(type: number, flagBits: number, stream: number, size: number): FrameWriter {
    this.#wantsFlush();
    this.#out.frame(type, flagBits, stream, size);
    return this.#out;
  }

  body(stream: number, bytes: Buffer, from: number, to: number): void {
    this.frame(frameTypes.data, 0, stream, to - from).bytes(bytes, from, to);
    this.#window -= to - from;
  }

  header(stream: number, { start, field }: Header, flagBits: number): void {
    const { known } = this;
    const place = known.placeOf(field);
    const fieldBytes = field.length === 0 ? 0 : place === 0 ? 1 + field.length : 1;
    const size = Number(known.mustClear) + start.length + fieldBytes;
    const out = this.frame(frameTypes.headers, flagBits, stream, size);
    if (known.mustClear) out.byte(emptyTable);
    known.mustClear = false;
    out.bytes(start, 0, start.length);
    if (field.length === 0) return;
    out.byte(place === 0 ? known.introduce(field) : place);
    if (place === 0) out.bytes(field, 0, field.length);
  }

  /** A frame whose payload is one number: a reset, or a window update. */
  number(type: number, stream: number, value: number): void {
    this.frame(type, 0, stream, 4).uint32(value);
  }

  /** Bytes of bodies that may be sent now. */
  get roomBytes(): number {
    return Math.min(this.#window, limits.outputHighWaterBytes - this.unsentBytes);
  }

  get unsentBytes(): number {
    return this.#out.length + this.#socket.unsentBytes;
  }

  /** The client allows more bytes. Returns false if that is more than a window may have. */
  allow(bytes: number): boolean {
    this.#window += bytes;
    if (this.#waiting.size > 0) this.#wantsFlush();
    return this.#window <= windowMax;
  }

  /** The stream has bytes that wait for room. */
  waits(stream: Http2Stream): void {
    this.#waiting.add(stream);
    this.#wantsFlush();
  }

  /** Counts memory that a stream holds for the client; negative: that it has released. */
  hold(bytes: number): void {
    this.#waitingBytes += bytes;
    if (bytes > 0 && this.#waitingBytes > limits.outputBytesMax) this.#overflowed();
  }

  forget(stream: Http2Stream): void {
    this.#waiting.delete(stream);
  }

  flush(): void {
    this.#isFlushing = false;
    for (const stream of this.#waiting) {
      if (this.roomBytes <= 0) break;
      this.#waiting.delete(stream);
      // Added again, it stands behind the others.
      if (stream.sendNext()) this.#waiting.add(stream);
    }
    // While the socket has unsent bytes, frames gather here: handed over one by one, each would keep a whole buffer.
    if (this.#socket.unsentBytes === 0) this.#out.flush(this.#write);
    if (this.#waiting.size > 0 && this.roomBytes > 0) this.#wantsFlush();
  }

  #wantsFlush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#flushSoon();
  }
}

/** What both sides allow before they say more, and the most that they can allow. */
export const initialWindow = 65_535;
export const windowMax = 0x7fffffff;
/** Says in a header that the table has no room from now on. */
const emptyTable = 0x20;
