import { ByteCollector } from "../../base/byte-collector.ts";
import { limits } from "../../base/limits.ts";
import type { Client } from "../calls/client.ts";

/** Collects the parts of a message. All parts of a client together have a bound, since it may send many messages at once. */
export class Parts {
  bytes = 0;
  readonly #client: Client;
  #collected: ByteCollector | undefined;

  constructor(client: Client) {
    this.#client = client;
  }

  /** Adds a copy of bytes[from, to). Returns false if the client sends too much at once. */
  add(bytes: Buffer, from: number, to: number): boolean {
    if (from === to) return true;
    this.#collected ??= new ByteCollector();
    this.#collected.add(bytes, from, to);
    this.bytes += to - from;
    this.#client.partBytes += to - from;
    const { partBytes, isStranger } = this.#client;
    return partBytes <= (isStranger ? limits.strangerRequestBytesMax : limits.etcdPartBytesMax);
  }

  /** Returns all parts as one, and begins anew. */
  take(): Buffer {
    const whole = this.#collected?.take() ?? Buffer.alloc(0);
    this.drop();
    return whole;
  }

  drop(): void {
    this.#client.partBytes -= this.bytes;
    this.bytes = 0;
    this.#collected = undefined;
  }
}
