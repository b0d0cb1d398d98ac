import type { StreamHandler } from "../platform/net/net.ts";

/** How HTTP/2 begins without TLS. No request of HTTP/1.1 begins with these bytes. */
const http2 = "PRI";

/** Takes the first bytes of a connection, which tell its protocol. Then `choose` returns who takes them, and all that follows. */
export class EtcdOpening implements StreamHandler {
  readonly #choose: (isHttp2: boolean) => StreamHandler;
  readonly #closed: () => void;
  #handler: StreamHandler | undefined;
  #first: Buffer = Buffer.alloc(0);

  /** `closed` is called when the connection is closed. */
  constructor(closed: () => void, choose: (isHttp2: boolean) => StreamHandler) {
    this.#closed = closed;
    this.#choose = choose;
  }

  /** The protocol is known. */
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
    // A client that ends before it has sent a whole request gets no answer.
    this.#handler ??= this.#choose(false);
    this.#handler.ended();
  }

  closed(error: Error | undefined): void {
    this.#handler?.closed(error);
    this.#closed();
  }
}
