import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Connection } from "../connection/connection.ts";
import type { ConnectionPool } from "../connection/pool.ts";
import { answeredError, ConnectionError, KvClientError } from "../errors.ts";
import { aborted } from "../operations/timeout.ts";
import { optionsOfLease } from "../options/operation-options.ts";
import { changesConnection, isRead } from "./call.ts";
import type { ReadOptions } from "./keyspace.ts";

export interface AcquireOptions {
  /**
   * The "HOST:PORT" of the node to connect to, as seen from this client. Defaults to the leader, or any node
   * while no leader is known. `acquire` rejects immediately with UNREACHABLE if a recent attempt to reach the
   * node failed.
   */
  readonly node?: string;
  /**
   * The timeout in milliseconds for getting the connection. With the default of 0, only `connectTimeout` and
   * `pool.acquireTimeout` apply.
   */
  readonly timeout?: number;
  /** Aborts the wait for the connection. It does not abort calls on the connection. */
  readonly signal?: AbortSignal;
}

/**
 * A dedicated connection to one node, held from `acquire()` until `release()`. Use it for WATCH, MULTI and
 * other commands that change connection state. Failed commands are not retried.
 */
export class Lease {
  readonly #pool: ConnectionPool;
  readonly #connection: Connection;
  readonly #timeoutMs: number;
  readonly #wrote: () => void;
  #isDirty = false;
  #isReleased = false;

  /**
   * `timeoutMs` is the default timeout for calls, or 0 for none. `wrote` is called after each write that was
   * applied.
   */
  constructor(pool: ConnectionPool, connection: Connection, timeoutMs: number, wrote: () => void) {
    this.#wrote = wrote;
    this.#pool = pool;
    this.#connection = connection;
    this.#timeoutMs = timeoutMs;
  }

  /** "HOST:PORT" of the node. */
  get address(): string {
    return this.#connection.address;
  }

  /** Whether the connection is open and has not been released. */
  get isOpen(): boolean {
    return !this.#isReleased && this.#connection.isOpen;
  }

  /**
   * Sends one command and resolves with its reply. Rejects with `KvClientError`, including for error replies.
   */
  call(...words: readonly RequestArgument[]): Promise<Reply> {
    return this.send(words);
  }

  /** Sends one command like `call`, with options. The default `timeout` is the client's. */
  async send(
    words: readonly RequestArgument[],
    options: Pick<ReadOptions, "as" | "timeout" | "signal"> = {},
  ): Promise<Reply> {
    optionsOfLease.check(options);
    const { as, timeout = this.#timeoutMs, signal } = options;
    if (this.#isReleased) throw new KvClientError("CLOSED", "the connection was released");
    if (signal?.aborted) throw aborted(signal);
    if (changesConnection(words)) this.#isDirty = true;
    const reply = await this.#connection
      .call(words, { deadlineMs: timeout, bulkForm: as, signal })
      .catch((error: unknown) => {
        // A reply is still outstanding, so the connection cannot be reused.
        this.#isDirty = true;
        if (!(error instanceof ConnectionError)) throw error;
        throw new KvClientError(error.code, error.message, error.applied, { cause: error });
      });
    const error = reply instanceof ReplyError ? answeredError(reply, false) : undefined;
    // Treat anything but a known read, such as EXEC, as a write. Writes are tracked so that stale reads see
    // them, and a wrong guess only costs one extra query.
    if (!isRead(words) && (error === undefined || error.applied === "yes")) this.#wrote();
    if (error !== undefined) throw error;
    return reply;
  }

  /**
   * Returns the connection to the pool, or closes it if a command has changed its state (SELECT, WATCH, …).
   */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    this.#pool.release(this.#connection, this.#isDirty);
  }

  [Symbol.dispose](): void {
    this.release();
  }
}
