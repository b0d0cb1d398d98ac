import { noteAllocation } from "../../base/memory/allocations.ts";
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
  /** Called when the client is evicted, which can happen in the middle of any request. */
  onCutOff: (() => void) | undefined;
  #newResponseBytes = 0;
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
    noteAllocation(bytes);
    if (!this.isGone) this.#host.clientMemory.count(this, this.countedBytes + bytes);
  }

  /** See `ClientMemory.hasTooManyResponses`. */
  isNodeFull(share?: number): boolean {
    return this.#host.clientMemory.hasTooManyResponses(share);
  }

  subtract(bytes: number): void {
    if (!this.isGone) this.#host.clientMemory.release(this, bytes);
  }

  /** Counts a response in `ClientMemory.responseBytes` until the next `outputChanged`. */
  responded(bytes: number): void {
    if (this.#stream === undefined) return;
    this.#newResponseBytes += bytes;
    this.#host.clientMemory.responseBytes += bytes;
  }

  /** Records that the unread output has grown or shrunk by `bytes`, which include the new responses. */
  outputChanged(bytes: number): void {
    const { clientMemory } = this.#host;
    clientMemory.responseBytes += bytes - this.#newResponseBytes;
    this.#newResponseBytes = 0;
    if (bytes === 0 || this.isGone) return;
    const unreadBytes = (clientMemory.readers.get(this) ?? 0) + bytes;
    if (unreadBytes > 0) clientMemory.readers.set(this, unreadBytes);
    else clientMemory.readers.delete(this);
  }

  destroy(reason: string): void {
    this.close();
    this.#host.parts.logger.info(`etcd client ${this.#stream!.remoteAddress} is disconnected: ${reason}`);
    this.#stream!.destroy();
    this.onCutOff?.();
  }

  close(): void {
    this.isGone = true;
    this.outputChanged(0);
    this.#host.clientMemory.readers.delete(this);
    this.#host.clientMemory.release(this);
  }
}
