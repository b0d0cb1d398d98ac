import { limits } from "../../base/limits.ts";
import { ByteCollector } from "../../base/memory/byte-collector.ts";
import type { Client } from "../calls/client.ts";

/** A message up to this size is accepted however little memory is left. */
const smallMessageBytes = 16_384;

/**
 * Buffers the fragments of one gRPC message. The size limit applies to all of a client's buffered fragments
 * together, since it can send many messages concurrently.
 */
export class Parts {
  bytes = 0;
  readonly #client: Client;
  #collected: ByteCollector | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Appends a copy of bytes[from, to). Returns false if the client has exceeded its buffer limit, or the node is full. */
  add(bytes: Buffer, from: number, to: number): boolean {
    if (from === to) return true;
    this.#collected ??= new ByteCollector();
    this.#collected.add(bytes, from, to);
    this.bytes += to - from;
    this.#client.partBytes += to - from;
    this.#client.memory.add(to - from);
    if (this.bytes > smallMessageBytes && this.#client.memory.isNodeFull()) return false;
    const { partBytes, isUnauthenticated } = this.#client;
    return partBytes <= (isUnauthenticated ? limits.unauthenticatedRequestBytesMax : limits.etcdPartBytesMax);
  }

  /** Returns the concatenated fragments and resets the buffer. */
  take(): Buffer {
    const whole = this.#collected?.take() ?? Buffer.alloc(0);
    this.drop();
    return whole;
  }

  drop(): void {
    if (this.bytes === 0) return;
    this.#client.partBytes -= this.bytes;
    this.#client.memory.subtract(this.bytes);
    this.bytes = 0;
    this.#collected = undefined;
  }
}
