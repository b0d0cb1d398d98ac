import type { Stream } from "../../platform/net/net.ts";
import type { ServerContext } from "../../server/context.ts";
import type { CountedClient } from "../../server/memory/client-memory.ts";

export type MemoryHost = Pick<ServerContext, "clientMemory" | "parts">;

/**
 * Counts the buffered requests and unread responses of one etcd connection toward `maxmemory-clients`, which
 * limits the clients of all ports together.
 */
export class ConnectionMemory implements CountedClient {
  countedBytes = 0;
  isGone: boolean;
  readonly #host: MemoryHost;
  readonly #stream: Stream | undefined;

  /** `stream` is undefined for the node's own requests, which are not counted. */
  constructor(host: MemoryHost, stream?: Stream) {
    this.#host = host;
    this.#stream = stream;
    this.isGone = stream === undefined;
  }

  /** Counts more bytes. Above the limit, this disconnects the largest clients, possibly this one. */
  add(bytes: number): void {
    if (!this.isGone) this.#host.clientMemory.count(this, this.countedBytes + bytes);
  }

  subtract(bytes: number): void {
    if (!this.isGone) this.#host.clientMemory.release(this, bytes);
  }

  cutOff(reason: string): void {
    this.close();
    this.#host.parts.logger.info(`etcd client ${this.#stream!.remoteAddress} is disconnected: ${reason}`);
    this.#stream!.destroy();
  }

  close(): void {
    this.isGone = true;
    this.#host.clientMemory.release(this);
  }
}
