import type { KvClient } from "../client/api/client.ts";
import type { Lease } from "../client/api/lease.ts";
import { ConnectionError, KvClientError } from "../client/errors.ts";
import { nameOf } from "../client/options/options.ts";
import type { Reply } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import { failuresOf, toErrorReply } from "./client-setup.ts";
import { clusterClient } from "./cluster-client.ts";
import { noServer } from "./connection-errors.ts";
import type { Target } from "./target.ts";

export interface DialOptions {
  /** The timeout per command, or 0 for none. */
  readonly callMs: number;
  /** Called when the connection is lost. */
  readonly onLost?: ((error: Error) => void) | undefined;
  /** Aborts the connection attempt. */
  readonly signal?: AbortSignal | undefined;
}

/** A dedicated connection to one server, together with the `KvClient` that it was acquired from. */
export class ServerConnection {
  readonly client: KvClient;
  /** The connection errors of other servers, by address. */
  readonly failures: ReadonlyMap<string, ConnectionError>;
  readonly #lease: Lease;
  #isOver = false;

  constructor(
    client: KvClient,
    lease: Lease,
    failures: ReadonlyMap<string, ConnectionError>,
    onLost?: DialOptions["onLost"],
  ) {
    this.client = client;
    this.failures = failures;
    this.#lease = lease;
    // The client has other connections too. Only the loss of this one matters here.
    client.on("disconnect", ({ error }) => {
      if (error === undefined || lease.isOpen || this.#isOver) return;
      this.#isOver = true;
      onLost?.(error);
    });
  }

  /** The server's address, such as "127.0.0.1:6379". */
  get address(): string {
    return this.#lease.address;
  }

  /**
   * Sends one command. Resolves with the reply, which may be an error reply. Rejects with `KvClientError` if
   * no reply arrives.
   */
  call(words: readonly RequestArgument[], timeoutMs?: number): Promise<Reply> {
    const timeout = timeoutMs === undefined ? {} : { timeout: timeoutMs };
    return this.#lease.send(words, { as: "bytes", ...timeout }).catch(toErrorReply);
  }

  /** Closes the connection gracefully. Call this after all replies have arrived. */
  async close(): Promise<void> {
    this.#isOver = true;
    this.#lease.release();
    await this.client.close();
  }

  /** Closes the connection immediately. Pending calls reject with `reason`. */
  destroy(reason: string): void {
    this.#isOver = true;
    this.client.destroy(reason);
  }
}

/**
 * Connects to the first of the target's servers that accepts a connection, and selects the database. Rejects
 * with `ConnectionError`, or with `KvClientError` ABORTED if the signal aborts.
 */
export async function dial(target: Target, options: DialOptions): Promise<ServerConnection> {
  const client = clusterClient(target, { timeoutMs: options.callMs, isLazy: true });
  try {
    return await firstOf(client, target, options);
  } catch (error) {
    client.destroy();
    throw error;
  }
}

async function firstOf(
  client: KvClient,
  target: Target,
  { onLost, signal }: DialOptions,
): Promise<ServerConnection> {
  const failures = failuresOf(client, target);
  const met: ConnectionError[] = [];
  for (const address of target.addresses) {
    const node = nameOf(address);
    try {
      const lease = await client.acquire({ node, ...(signal !== undefined && { signal }) });
      return new ServerConnection(client, lease, failures, onLost);
    } catch (error) {
      if (signal?.aborted) throw new KvClientError("ABORTED", "interrupted", "no", { cause: error });
      if (!(error instanceof KvClientError)) throw error;
      met.push(failures.get(node) ?? new ConnectionError("UNREACHABLE", error.message));
    }
  }
  throw noServer(met);
}
