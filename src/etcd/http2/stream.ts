import { Fifo } from "../../base/fifo.ts";
import { flags, framePayloadMax, frameTypes } from "./frames.ts";
import type { Fields } from "./hpack.ts";
import type { Header } from "./known-fields.ts";
import { type Outlet, windowMax } from "./outlet.ts";

/** Takes what a client sends on one stream: the fields of the header, `opened`, then the body. */
export interface StreamHandler extends Fields {
  /** The whole header has come. */
  opened(): void;
  /**
   * The next part of the body is bytes[from, to), which may be empty and are valid until this returns. `isLast`: the client sends
   * no more.
   */
  received(bytes: Buffer, from: number, to: number, isLast: boolean): void;
  /** The client has taken everything that waited after a `write` that returned false. */
  drained(): void;
  /** The client has given the stream up, or is gone. No other call follows. */
  aborted(): void;
}

/**
 * The server's side of one stream. The client allows a number of bytes for each stream and for the connection; what goes beyond
 * waits here until it allows more.
 */
export class Http2Stream {
  readonly id: number;
  /** Takes what the client sends. */
  handler: StreamHandler = nobody;
  /** Bytes of the body since the client was last allowed more. */
  receivedBytes = 0;
  hasClientEnded = false;
  /** Bytes that wait for the client. */
  waitingBytes = 0;

  readonly #outlet: Outlet;
  readonly #over: (stream: Http2Stream) => void;
  /** Bytes that the client has allowed by window updates, less those sent. Its window is this plus `Outlet.streamWindow`. */
  #credit = 0;
  /** Parts of the body that wait. Of the first one, `#sent` bytes are sent. */
  #waiting: Fifo<Buffer> | undefined;
  #sent = 0;
  /** The last header, which waits for the body. */
  #last: Header | undefined;
  #hasEnded = false;

  /** `over` is called when the answer is complete, or the stream was reset. */
  constructor(id: number, outlet: Outlet, over: (stream: Http2Stream) => void) {
    this.id = id;
    this.#outlet = outlet;
    this.#over = over;
  }

  /** Sends the first header. */
  respond(header: Header): void {
    if (!this.#hasEnded) this.#outlet.header(this.id, header, flags.endHeaders);
  }

  /**
   * Sends bytes[from, to) of the body. Returns false if some of them wait for the client. They are copied then, unless
   * `isLasting` says that nobody changes them.
   */
  write(bytes: Buffer, from: number, to: number, isLasting: boolean): boolean {
    if (this.#hasEnded) return true;
    const at = this.waitingBytes === 0 ? this.#send(bytes, from, to) : from;
    if (at === to) return true;
    const rest = bytes.subarray(at, to);
    this.#waiting ??= new Fifo();
    this.#waiting.push(isLasting ? rest : Buffer.from(rest));
    this.#outlet.waits(this);
    this.#wait(to - at, 1);
    return false;
  }

  /** Ends the stream with a last header, behind the body. */
  end(header: Header): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    if (this.waitingBytes > 0) this.#last = header;
    else this.#finish(header);
  }

  /** Ends the stream at once. What waits is dropped. */
  reset(code: number): void {
    this.#outlet.number(frameTypes.reset, this.id, code);
    this.drop();
    this.#over(this);
  }

  /** Sends nothing any more. */
  drop(): void {
    this.#hasEnded = true;
    this.#wait(-this.waitingBytes, -(this.#waiting?.size ?? 0));
    this.#waiting = undefined;
    this.#last = undefined;
    this.#outlet.forget(this);
  }

  /** The client allows more bytes. Returns false if that is more than a window may have. */
  allow(bytes: number): boolean {
    this.#credit += bytes;
    if (this.waitingBytes > 0) this.#outlet.waits(this);
    return this.#window <= windowMax;
  }

  /** Sends one frame of what waits. Returns whether the next one may follow in its turn. */
  sendNext(): boolean {
    const part = this.#waiting?.peek();
    if (part === undefined) return false;
    const at = this.#send(part, this.#sent, Math.min(part.length, this.#sent + framePayloadMax));
    if (at === this.#sent) return false;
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

  /** Sends as much of bytes[from, to) as may be sent now. Returns where the rest begins. */
  #send(bytes: Buffer, from: number, to: number): number {
    let at = from;
    while (at < to) {
      const size = Math.min(to - at, framePayloadMax, this.#window, this.#outlet.roomBytes);
      if (size <= 0) break;
      this.#outlet.body(this.id, bytes, at, at + size);
      this.#credit -= size;
      at += size;
    }
    return at;
  }

  /** Bytes that the client allows. Negative after it has lowered its setting. */
  get #window(): number {
    return this.#outlet.streamWindow + this.#credit;
  }

  #wait(bytes: number, parts: number): void {
    this.waitingBytes += bytes;
    this.#outlet.hold(bytes + parts * partOverheadBytes);
  }

  #finish(header: Header): void {
    this.#outlet.header(this.id, header, flags.endHeaders | flags.endStream);
    // The client need not send the rest of a request that is answered.
    if (!this.hasClientEnded) this.#outlet.number(frameTypes.reset, this.id, 0);
    this.#over(this);
  }
}

/** Memory of a waiting buffer besides its bytes. */
const partOverheadBytes = 128;

/** Ignores everything. */
export const nobody: StreamHandler = {
  field() {},
  opened() {},
  received() {},
  drained() {},
  aborted() {},
};
