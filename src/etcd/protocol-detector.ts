import type { StreamHandler } from "../platform/net/net.ts";

/** The start of the HTTP/2 connection preface. No HTTP/1.1 request starts with these bytes. */
const http2 = "PRI";

/**
 * Detects a connection's protocol from its first bytes. `choose` then returns the handler that receives those
 * bytes and all later ones.
 */
export class HttpVersionDetector implements StreamHandler {
  readonly #choose: (isHttp2: boolean) => StreamHandler;
  readonly #closed: () => void;
  #handler: StreamHandler | undefined;
  #first: Buffer = Buffer.alloc(0);

  /** `closed` is called when the connection is closed. */
  constructor(closed: () => void, choose: (isHttp2: boolean) => StreamHandler) {
    this.#closed = closed;
    this.#choose = choose;
  }

  /** Whether the protocol has been detected. */
  get hasBegun(): boolean {
    return this.#handler !== undefined;
  }

  received(buffer: Buffer, length: number): boolean {
    if (this.#handler !== undefined) return this.#handler.received(buffer, length);
    this.#first = Buffer.concat([this.#first, buffer.subarray(0, length)]);
    const begun = this.#first.toString("latin1", 0, http2.length);
    if (begun.length < http2.length && http2.startsWith(begun)) return true;
    this.#handler = this.#choose(begun === http2);
    return this.#handler.received(this.#first, this.#first.length);
  }

  drained(): void {
    this.#handler?.drained();
  }

  ended(): void {
    // The client closed before its protocol was known. Treat it as an incomplete HTTP/1.1 request, which gets
    // no response.
    this.#handler ??= this.#choose(false);
    this.#handler.ended();
  }

  closed(error: Error | undefined): void {
    this.#handler?.closed(error);
    this.#closed();
  }
}
