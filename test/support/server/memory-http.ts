import { type Clock, sleep } from "../../../src/platform/clock.ts";
import type { Stream } from "../../../src/platform/net/net.ts";
import type { MemoryNet, Peer } from "./memory-net.ts";

export type Headers = Readonly<Record<string, string | number>>;

/** One HTTP/1.1 connection on a `MemoryNet`, for responses with a Content-Length. */
export class MemoryHttp {
  readonly stream: Stream;
  isClosed = false;
  /** The header section of the last response. */
  head = "";
  #input = "";
  #onEvent = (): void => {};

  constructor(net: MemoryNet, port: number, peer?: Peer) {
    const received = (bytes: Buffer): boolean => {
      this.#input += bytes.toString("latin1");
      this.#onEvent();
      return true;
    };
    const closed = (): void => {
      this.isClosed = true;
      this.#onEvent();
    };
    const handler = { received, closed, connected() {}, drained() {}, ended() {} };
    this.stream = net.connect({ port, handler }, peer);
  }

  /** Sends a request such as "GET /ping". */
  send(request: string, headers: Headers = {}, body: string = ""): this {
    const all = Object.entries({ host: "localhost", "content-length": body.length, ...headers });
    const lines = [`${request} HTTP/1.1`, ...all.map((header) => header.join(": ")), "", body];
    this.stream.write(Buffer.from(lines.join("\r\n"), "latin1"));
    return this;
  }

  /** Resolves with the status and body of the next response, or with "closed". */
  async response(): Promise<string> {
    for (;;) {
      const [head = "", status] = /^HTTP\/1\.1 (\d+).*?\r\n\r\n/s.exec(this.#input) ?? [];
      const end = head.length + Number(/content-length: (\d+)/i.exec(head)?.[1] ?? 0);
      if (status !== undefined && (this.#input.length >= end || this.isClosed)) {
        const body = this.#input.slice(head.length, end);
        [this.head, this.#input] = [head, this.#input.slice(end)];
        return `${status} ${body}`;
      }
      if (this.isClosed) return "closed";
      await new Promise<void>((resolve) => {
        this.#onEvent = resolve;
      });
    }
  }

  call(request: string, headers?: Headers, body?: string): Promise<string> {
    return this.send(request, headers, body).response();
  }
}

/** Lets at least 5 ms of virtual time pass. The HTTP server of Node.js continues only when that time has advanced. */
export async function passWithHttp(clock: Clock, ms: number = 5): Promise<void> {
  for (const stepMs of [1, 1, 1, 1, ms - 4]) await sleep(clock, stepMs);
}
