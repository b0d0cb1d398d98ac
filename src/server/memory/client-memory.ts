import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import type { Settings } from "../../settings/settings.ts";

/** A connection whose memory counts toward `maxmemory-clients`. */
export interface CountedClient {
  /** The memory that `ClientMemory` has counted for this client. */
  countedBytes: number;
  readonly isGone: boolean;
  /** The state of a Redis client. */
  readonly state?: { readonly noEvict: boolean };
  /** Disconnects the client, and calls `ClientMemory.release`. */
  destroy(reason: string): void;
}

interface Server {
  readonly settings: Pick<Settings, "clientBytesMax" | "memoryBytes">;
  readonly parts: { readonly process: { residentBytes(): number } };
  readonly stats: { evictedClients: number };
}

/**
 * Tracks the memory of all clients: incomplete commands, queued transactions, watched keys and unread
 * replies. Each connection reports at the end of an event loop iteration and when one of its buffers grows,
 * so a single command costs nothing. Above `maxmemory-clients`, the largest clients are disconnected, as in
 * Redis. What a connection needs while idle is exempt, because `Settings.clientsMax` limits that. Otherwise each new
 * connection would take memory from the established ones.
 *
 * Buffers grow with the bytes received, not with the length that a client announces, so the total exceeds the
 * limit by at most the last growth of one buffer.
 */
export class ClientMemory {
  bytes = 0;
  /** Bytes of the large replies of this event loop iteration, which not even a disconnect frees before it ends. */
  newReplyBytes = 0;
  /** Bytes of the unread etcd responses, including those that `bytes` exempts or does not count yet. */
  responseBytes = 0;
  /** The etcd clients that have unread responses, and the bytes of those. */
  readonly readers: Map<CountedClient, number> = new Map();
  readonly #server: Server;
  /** The clients whose memory is counted, on any port. */
  readonly #clients = new Set<CountedClient>();
  /** The sum of `exemptBytesOf` for `#clients`. */
  #exemptBytes = 0;

  constructor(server: Server) {
    this.#server = server;
  }

  /** Whether further commands must wait for the next event loop iteration. */
  get isIterationFull(): boolean {
    return this.newReplyBytes > 0 && this.newReplyBytes > this.#server.settings.clientBytesMax / 4;
  }

  /** Whether unread etcd responses have brought the process above this fraction of its memory limit. */
  hasTooManyResponses(share: number = limits.containerResponseShare): boolean {
    const { settings, parts } = this.#server;
    return (
      this.responseBytes > settings.clientBytesMax / 2 &&
      parts.process.residentBytes() > settings.memoryBytes * share
    );
  }

  /**
   * Disconnects the etcd clients with the most unread responses if the process is about to run out of memory,
   * and returns whether it did. Unlike `enforce`, this may be called during any allocation, even in a script.
   */
  evictReaders(): boolean {
    if (!this.hasTooManyResponses(limits.containerEvictShare)) return false;
    const { settings, stats } = this.#server;
    const before = stats.evictedClients;
    let totalBytes = 0;
    for (const [client, bytes] of [...this.readers].sort(([, a], [, b]) => a - b)) {
      totalBytes += bytes;
      if (totalBytes <= settings.clientBytesMax / 2) continue;
      stats.evictedClients++;
      client.destroy(
        `the node is near its memory limit, and this client has ${bytes} bytes of unread responses`,
      );
    }
    return stats.evictedClients > before;
  }

  /** Sets the current memory use of `client`. */
  count(client: CountedClient, bytes: number): void {
    if (client.countedBytes === 0) this.#add(client);
    this.bytes += bytes - client.countedBytes;
    client.countedBytes = bytes;
    if (this.bytes > this.#server.settings.clientBytesMax) this.enforce();
  }

  /** Stops counting some memory of a client, by default all of it. This never disconnects a client. */
  release(client: CountedClient, bytes: number = client.countedBytes): void {
    this.bytes -= bytes;
    client.countedBytes -= bytes;
    if (client.countedBytes === 0 && this.#clients.delete(client)) this.#exemptBytes -= exemptBytesOf(client);
    assert(this.#clients.size > 0 || this.bytes === 0, "all counted memory belongs to a client");
  }

  /** Disconnects the clients that use the most memory until the total is within `maxmemory-clients`. */
  enforce(): void {
    const { clientBytesMax } = this.#server.settings;
    while (this.bytes - this.#exemptBytes > clientBytesMax) {
      const victim = this.#largest();
      if (victim === undefined) return;
      const held = victim.countedBytes;
      this.#server.stats.evictedClients++;
      victim.destroy(
        `all clients hold ${this.bytes} bytes, over maxmemory-clients (${clientBytesMax}), and this one the most: ${held}`,
      );
    }
  }

  #add(client: CountedClient): void {
    this.#clients.add(client);
    this.#exemptBytes += exemptBytesOf(client);
  }

  /**
   * Returns the client to disconnect: the one that uses the most memory. Clients with CLIENT NO-EVICT come
   * last.
   */
  #largest(): CountedClient | undefined {
    let found: CountedClient | undefined;
    for (const client of this.#clients) {
      if (client.isGone || client.countedBytes <= exemptBytesOf(client)) continue;
      if (found === undefined || comesBefore(client, found)) found = client;
    }
    return found;
  }
}

/** Returns the memory of an idle client. The extra KiB is for a name, a subscription or a blocked command. */
function exemptBytesOf({ state }: CountedClient): number {
  return state === undefined ? 0 : limits.clientBytes + 1_024;
}

function comesBefore(a: CountedClient, b: CountedClient): boolean {
  const isProtected = b.state?.noEvict === true;
  if ((a.state?.noEvict === true) !== isProtected) return isProtected;
  return a.countedBytes > b.countedBytes;
}
