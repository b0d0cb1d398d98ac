import { Duplex } from "node:stream";
import type { Idleness, Net, Stream, StreamHandler } from "./net.ts";

/** Adapts a connection to the Duplex stream that the Node.js HTTP server expects. */
export class Bridge implements StreamHandler {
  readonly duplex: Duplex;
  readonly #stream: Stream;
  readonly #arrivals: Net["arrivals"];
  #sent: (() => void) | undefined;
  #hasResponded = false;
  #isDelayed = false;

  /** With `arrivals`, the client's next request is not read while connections are arriving. */
  constructor(stream: Stream, arrivals?: Net["arrivals"]) {
    this.#stream = stream;
    this.#arrivals = arrivals;
    this.duplex = new Duplex({
      allowHalfOpen: true,
      read: () => {
        if (!this.#isDelayed) stream.resume();
      },
      write: (bytes: Buffer, _encoding, done) => {
        this.#hasResponded = true;
        // Node.js ends each HTTP response with an empty write, which would cost a system call.
        if (bytes.length === 0 || stream.write(bytes)) done();
        else this.#sent = done;
      },
      final: (done) => {
        stream.end();
        done();
      },
      destroy: (_error, done) => {
        stream.destroy();
        // A client that aborts the connection is not an error.
        done(null);
      },
    });
  }

  get idleness(): Idleness {
    // Node.js sets this internal field from the end of a request's headers until its response has been sent.
    if ((this.duplex as { _httpMessage?: unknown })._httpMessage) return undefined;
    return this.#hasResponded ? "keepAlive" : "unused";
  }

  received(buffer: Buffer, length: number): boolean {
    this.#isDelayed ||=
      this.#arrivals?.delay(() => {
        this.#isDelayed = false;
        if (this.duplex.readableLength < this.duplex.readableHighWaterMark) this.#stream.resume();
      }) === true;
    return this.duplex.push(Buffer.from(buffer.subarray(0, length))) && !this.#isDelayed;
  }

  drained(): void {
    const sent = this.#sent;
    this.#sent = undefined;
    sent?.();
  }

  ended(): void {
    this.duplex.push(null);
  }

  closed(): void {
    this.duplex.destroy();
  }
}
