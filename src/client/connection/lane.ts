import { ConnectionError, withApplied } from "../errors.ts";
import type { PendingRequest } from "../operations/pending-request.ts";
import type { Connection } from "./connection.ts";
import { transactionRefusal } from "./handshake.ts";

/** Opens a connection. Rejects with ConnectionError. */
export type Open = (onClosed: (error: ConnectionError | undefined) => void) => Promise<Connection>;

/**
 * A connection to one node, shared by all operations with the same consistency. The first operation opens it,
 * and operations that arrive in the meantime are queued. So are those that arrive while the permission for its first
 * transaction is checked.
 */
export class Lane {
  readonly #open: Open;
  #connection: Connection | undefined;
  #opening: Promise<ConnectionError | undefined> | undefined;
  #waiting: PendingRequest[] = [];
  #multiPermission: "unknown" | "checking" | "granted" = "unknown";
  #isClosed = false;
  /** Whether the connection was used since the last call of `isIdle`. */
  #wasUsed = false;

  constructor(open: Open) {
    this.#open = open;
  }

  get isOpen(): boolean {
    return this.#connection?.isOpen === true;
  }

  get protocol(): 2 | 3 | undefined {
    return this.#connection?.protocol;
  }

  /** The number of replies that are expected, including those of queued requests. */
  get pending(): number {
    return (this.#connection?.inFlight ?? 0) + this.#waiting.length;
  }

  /** See `Connection.isCollecting`. */
  get isCollecting(): boolean {
    return this.#connection?.isCollecting === true;
  }

  /** The request that gets the next reply. */
  get oldest(): PendingRequest | undefined {
    return this.#connection?.oldest ?? this.#waiting[0];
  }

  /**
   * Sends the waiter's commands, connecting first if necessary. The waiter receives the replies or an error.
   */
  send(waiter: PendingRequest): void {
    this.#wasUsed = true;
    const connection = this.#connection;
    if (connection?.isOpen) {
      if (waiter.isTransaction && this.#multiPermission === "unknown") void this.#checkMulti(connection);
      if (this.#multiPermission === "checking") this.#waiting.push(waiter);
      else {
        const refusal = connection.send(waiter);
        if (refusal !== undefined) waiter.failed(refusal);
      }
    } else if (this.#isClosed) waiter.failed(closed());
    else {
      this.#waiting.push(waiter);
      void this.open();
    }
  }

  /** Opens the connection if necessary. Resolves with undefined, or with the error if it cannot be opened. */
  open(): Promise<ConnectionError | undefined> {
    if (this.isOpen) return Promise.resolve(undefined);
    if (this.#isClosed) return Promise.resolve(closed());
    this.#opening ??= this.#connect().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  /** Whether the connection has been unused since the previous call to this method. */
  isIdle(): boolean {
    const isIdle = !this.#wasUsed && this.#opening === undefined && (this.#connection?.inFlight ?? 0) === 0;
    this.#wasUsed = false;
    return isIdle;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#opening;
    await this.#connection?.close();
  }

  destroy(error: ConnectionError): void {
    this.#isClosed = true;
    this.failWaiting(error);
    this.#connection?.destroy(error);
  }

  async #connect(): Promise<ConnectionError | undefined> {
    try {
      const connection = await this.#open(() => {
        this.#connection = undefined;
      });
      if (this.#isClosed) connection.destroy(closed());
      if (!connection.isOpen) throw closed();
      this.#connection = connection;
      this.#multiPermission = "unknown";
      this.#sendWaiting();
      return undefined;
    } catch (error) {
      this.failWaiting(error as ConnectionError);
      return error as ConnectionError;
    }
  }

  async #checkMulti(connection: Connection): Promise<void> {
    this.#multiPermission = "checking";
    const refusal = await transactionRefusal((words) => connection.call(words)).catch(
      (error: ConnectionError) => withApplied(error, "no"),
    );
    this.#multiPermission = refusal === undefined ? "granted" : "unknown";
    this.#sendWaiting(refusal);
  }

  /** Sends the queued requests. With `refusal`, it fails the transactions among them instead. */
  #sendWaiting(refusal?: ConnectionError): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const waiter of waiting)
      if (refusal !== undefined && waiter.isTransaction) waiter.failed(refusal);
      else if (!waiter.isOver) this.send(waiter);
  }

  /** Fails the requests that wait for the connection. None of them has been sent. */
  failWaiting(error: ConnectionError): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const waiter of waiting) waiter.failed(error);
  }
}

/**
 * Returns the error for a closed `Lane`. Nothing was sent, so the operation can be retried on another node.
 */
function closed(): ConnectionError {
  return new ConnectionError("CLOSED", "the connection was closed by this client");
}
