import { Fifo } from "../../base/fifo.ts";
import { copyForQueue } from "../../base/memory/allocations.ts";
import { type FrameWriter, windowMax } from "./frame-writer.ts";
import { flags, framePayloadMax, frameTypes } from "./frames.ts";
import type { Fields } from "./hpack.ts";
import type { Header } from "./known-fields.ts";

/** Receives what a client sends on one stream: the header fields, then `opened`, then the body. */
export interface StreamHandler extends Fields {
  /** Called when the header block is complete. */
  opened(): void;
  /**
   * Called with the next chunk of the body, bytes[from, to), which may be empty and is valid only during the
   * call. `isLast` means that the client has ended the stream.
   */
  received(bytes: Buffer, from: number, to: number, isLast: boolean): void;
  /** Called when all queued data has been sent after a `write` that returned false. */
  drained(): void;
  /** Called when the client resets the stream or disconnects. No further calls follow. */
  aborted(): void;
}

/**
 * The server side of one HTTP/2 stream. Data that exceeds the stream's or the connection's flow-control
 * window is queued here until the client extends it.
 */
export class Http2Stream {
  readonly id: number;
  /** Receives the client's headers and data. */
  handler: StreamHandler = nullHandler;
  /** The DATA bytes received since the last WINDOW_UPDATE was sent for this stream. */
  receivedBytes = 0;
  hasClientEnded = false;
  /** The number of queued bytes not yet sent. */
  waitingBytes = 0;

  readonly #writer: FrameWriter;
  readonly #over: (stream: Http2Stream) => void;
  /**
   * The bytes granted by WINDOW_UPDATE frames minus the bytes sent. The stream's window is this plus
   * `FrameWriter.streamWindow`.
   */
  #credit = 0;
  /** The queued body chunks. `#sent` bytes of the first one have been sent. */
  #waiting: Fifo<Buffer> | undefined;
  #sent = 0;
  /** The trailer to send once the queued body has been sent. */
  #last: Header | undefined;
  #hasEnded = false;

  /** `over` is called when the response is complete. */
  constructor(id: number, writer: FrameWriter, over: (stream: Http2Stream) => void) {
    this.id = id;
    this.#writer = writer;
    this.#over = over;
  }

  /** Sends the response header. */
  respond(header: Header): void {
    if (!this.#hasEnded) this.#writer.header(this.id, header, flags.endHeaders);
  }

  /**
   * Sends bytes[from, to) of the body. Returns false if some bytes had to be queued. Queued bytes are copied,
   * unless `isImmutable` promises that they will not change.
   */
  write(bytes: Buffer, from: number, to: number, isImmutable: boolean): boolean {
    if (this.#hasEnded) return true;
    const at = this.waitingBytes === 0 ? this.#send(bytes, from, to) : from;
    if (at === to) return true;
    const rest = bytes.subarray(at, to);
    const part = isImmutable ? rest : copyForQueue(rest);
    // Any allocation can evict the client, which drops this stream.
    if (this.#hasEnded) return false;
    this.#waiting ??= new Fifo();
    this.#waiting.push(part);
    this.#writer.waits(this);
    this.#wait(to - at, 1);
    return false;
  }

  /** Ends the stream with a trailer, which is sent after any queued body data. */
  end(header: Header): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.waitingBytes > 0) this.#last = header;
    else this.#finish(header);
  }

  /** Discards queued data and stops sending. */
  drop(): void {
    this.#hasEnded = true;
    this.#wait(-this.waitingBytes, -(this.#waiting?.size ?? 0));
    this.#waiting = undefined;
    this.#last = undefined;
    this.#writer.forget(this);
  }

  /** Applies a WINDOW_UPDATE for this stream. Returns false if the window exceeds the protocol's maximum. */
  allow(bytes: number): boolean {
    this.#credit += bytes;
    if (this.waitingBytes > 0) this.#writer.waits(this);
    return this.#window() <= windowMax;
  }

  /** Sends one frame of queued data. Returns whether the stream should be scheduled again. */
  sendNext(): boolean {
    const part = this.#waiting?.peek();
    if (part === undefined) return false;
    const at = this.#send(part, this.#sent, Math.min(part.length, this.#sent + framePayloadMax));
    if (at === this.#sent || this.#waiting === undefined) return false;
    this.#wait(this.#sent - at, at === part.length ? -1 : 0);
    this.#sent = at;
    if (at === part.length) {
      this.#waiting!.shift();
      this.#sent = 0;
    }
    if (this.waitingBytes > 0) return true;
    if (this.#last !== undefined) this.#finish(this.#last);
    else this.handler.drained();
    return false;
  }

  /** Sends as much of bytes[from, to) as flow control allows. Returns the offset of the first unsent byte. */
  #send(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to) {
      const size = Math.min(to - at, framePayloadMax, this.#window(), this.#writer.sendableBytes);
      if (size <= 0) break;
      this.#writer.body(this.id, bytes, at, at + size);
      this.#credit -= size;
      at += size;
    }
    return at;
  }

  /** The stream's flow-control window. It can be negative after the client lowers its initial window size. */
  #window(): number {
    return this.#writer.streamWindow + this.#credit;
  }

  #wait(bytes: number, parts: number): void {
    this.waitingBytes += bytes;
    this.#writer.charge(bytes + parts * partOverheadBytes, this.waitingBytes);
  }

  #finish(header: Header): void {
    this.#writer.header(this.id, header, flags.endHeaders | flags.endStream);
    // Tell the client to stop sending the request, since the response is complete.
    if (!this.hasClientEnded) this.#writer.number(frameTypes.reset, this.id, 0);
    this.#over(this);
  }
}

/** The memory overhead of one queued buffer. */
const partOverheadBytes = 128;

/** A handler that ignores all events. */
export const nullHandler: StreamHandler = {
  field() {},
  opened() {},
  received() {},
  drained() {},
  aborted() {},
};
