import { Fifo } from "../../base/fifo.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import { KvClientError } from "../errors.ts";
import type { Connection } from "./connection.ts";
import type { Open } from "./lane.ts";

/** Options for the connections to one node that `acquire` lends to callers. */
export interface PoolOptions {
  /** Minimum number of connections kept open once `connect()` has been called. Defaults to 0. */
  readonly min?: number;
  /** Maximum number of idle connections. Defaults to 10. */
  readonly max?: number;
  /** Maximum number of open connections. Further callers wait. Defaults to 100. */
  readonly maxOpen?: number;
  /**
   * The milliseconds after which an idle connection is closed, if more than `min` are open. Defaults to one
   * minute.
   */
  readonly idleTimeout?: number;
  /** Maximum number of callers waiting for a connection. Defaults to 1,000. */
  readonly maxWaiting?: number;
  /** Maximum time in milliseconds that a caller waits for a connection. Defaults to 5 seconds. */
  readonly acquireTimeout?: number;
}

export const poolDefaults: Required<PoolOptions> = {
  min: 0,
  max: 10,
  maxOpen: 100,
  idleTimeout: 60_000,
  maxWaiting: 1_000,
  acquireTimeout: 5_000,
};

interface PoolWaiter {
  readonly resolve: (connection: Connection) => void;
  readonly reject: (error: Error) => void;
  timer: Timer | undefined;
  isOver: boolean;
}

/** The interval at which the pool checks for connections that have exceeded `idleTimeout`. */
const sweepMs = 1_000;

/**
 * A pool of connections to one node, each lent to one caller at a time. A connection is in one of these
 * states:
 *
 *     opening ──► lent ⇄ #idle (last in, first out)
 *                  └── closed: it broke, or `max` are already idle
 */
export class ConnectionPool {
  readonly #options: Required<PoolOptions>;
  readonly #open: Open;
  readonly #clock: Clock;
  /** Idle connections, as a stack: the most recently used one is last and is reused first. */
  readonly #idle: { readonly connection: Connection; readonly sinceMs: number }[] = [];
  readonly #lent = new Set<Connection>();
  #opening = 0;
  readonly #waiters = new Fifo<PoolWaiter>();
  /** Number of entries in `#waiters` that are still waiting. */
  #waiting = 0;
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(open: Open, clock: Clock, options: PoolOptions = {}) {
    this.#options = { ...poolDefaults, ...options };
    this.#open = open;
    this.#clock = clock;
  }

  /** Number of connections that are open or being opened. */
  get size(): number {
    return this.#idle.length + this.#lent.size + this.#opening;
  }

  /** Number of connections that are checked out or being opened. */
  get inUse(): number {
    return this.#lent.size + this.#opening;
  }

  get idle(): number {
    return this.#idle.length;
  }

  /** Opens connections until there are `min`, and maintains that number. Rejects if one cannot be opened. */
  async warmUp(): Promise<void> {
    if (this.#isClosed) throw closed();
    if (this.#options.min > 0) this.#startSweep();
    const missing = Math.max(0, this.#options.min - this.size);
    const opened = await Promise.allSettled(Array.from({ length: missing }, () => this.#connect()));
    for (const one of opened) if (one.status === "fulfilled") this.release(one.value);
    const failed = opened.find((one) => one.status === "rejected");
    if (failed !== undefined) throw failed.reason;
  }

  /**
   * Checks out a connection until `release` is called. Rejects with `KvClientError` BUSY if too many callers
   * are waiting or the wait times out, with CLOSED if the pool is closed, or with the error of a failed
   * connection attempt.
   */
  async acquire(): Promise<Connection> {
    if (this.#isClosed) throw closed();
    for (let last = this.#idle.pop(); last !== undefined; last = this.#idle.pop()) {
      if (last.connection.isOpen) return this.#lend(last.connection);
    }
    if (this.size < this.#options.maxOpen) return this.#connect();
    return this.#wait();
  }

  /**
   * Returns a connection to the pool. If `isBroken` is set, the connection cannot be reused and is closed
   * instead.
   */
  release(connection: Connection, isBroken: boolean = false): void {
    if (!this.#lent.delete(connection)) return;
    if (!connection.isOpen || isBroken || this.#isClosed) {
      void connection.close();
      this.#serveWithNew();
      return;
    }
    const waiter = this.#nextWaiter();
    if (waiter !== undefined) waiter.resolve(this.#lend(connection));
    else if (this.#idle.length < this.#options.max) this.#keep(connection);
    else void connection.close();
  }

  /** Closes the pool and its idle connections. Checked-out connections stay open until they are released. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sweep?.cancel();
    for (let waiter = this.#nextWaiter(); waiter !== undefined; waiter = this.#nextWaiter())
      waiter.reject(closed());
    await Promise.all(this.#idle.splice(0).map(({ connection }) => connection.close()));
  }

  destroy(error: Parameters<Connection["destroy"]>[0]): void {
    void this.close();
    for (const connection of this.#lent) connection.destroy(error);
    this.#lent.clear();
  }

  async #connect(): Promise<Connection> {
    this.#opening++;
    let connection: Connection | undefined;
    try {
      connection = await this.#open(() => this.#lost(connection));
    } finally {
      this.#opening--;
      // The attempt failed, so the next waiting caller may try to open a connection.
      if (connection === undefined) this.#serveWithNew();
    }
    if (!this.#isClosed) return this.#lend(connection);
    void connection.close();
    throw closed();
  }

  #lend(connection: Connection): Connection {
    connection.isLent = true;
    this.#lent.add(connection);
    return connection;
  }

  #keep(connection: Connection): void {
    connection.isLent = false;
    this.#idle.push({ connection, sinceMs: this.#clock.monotonicMs() });
    this.#startSweep();
  }

  #startSweep(): void {
    this.#sweep ??= this.#clock.every(sweepMs, () => this.#keepToBounds());
  }

  /**
   * Removes a connection that was lost while idle. A lent connection is removed when its caller releases it.
   */
  #lost(connection: Connection | undefined): void {
    const at = this.#idle.findIndex((one) => one.connection === connection);
    if (at >= 0) this.#idle.splice(at, 1);
  }

  /** Closes connections that have been idle for too long, and opens new ones if there are fewer than `min`. */
  #keepToBounds(): void {
    const { min, idleTimeout } = this.#options;
    const before = this.#clock.monotonicMs() - idleTimeout;
    while (this.#idle.length > 0 && this.#idle[0]!.sinceMs <= before && this.size > min) {
      void this.#idle.shift()!.connection.close();
    }
    // If a connection cannot be opened, the next sweep tries again.
    if (this.size < min) this.warmUp().catch(() => {});
    if (this.#idle.length > 0 || min > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #wait(): Promise<Connection> {
    const { maxWaiting, acquireTimeout, maxOpen } = this.#options;
    if (this.#waiting >= maxWaiting) {
      throw new KvClientError(
        "BUSY",
        `${maxWaiting} callers are already waiting for a connection: release connections sooner, or increase pool.maxWaiting`,
      );
    }
    return new Promise((resolve, reject) => {
      const waiter: PoolWaiter = { resolve, reject, timer: undefined, isOver: false };
      waiter.timer = this.#clock.after(acquireTimeout, () => {
        this.#settled(waiter);
        // All callers have the same timeout, so those that have timed out are at the front of the queue.
        while (this.#waiters.peek()?.isOver) this.#waiters.shift();
        reject(
          new KvClientError(
            "BUSY",
            `all ${maxOpen} connections were in use for ${acquireTimeout} ms: release them sooner, or increase pool.maxOpen`,
          ),
        );
      });
      this.#waiters.push(waiter);
      this.#waiting++;
    });
  }

  /** After a connection was closed, opens a new one for the next waiting caller. */
  #serveWithNew(): void {
    if (this.#isClosed || this.size >= this.#options.maxOpen) return;
    const waiter = this.#nextWaiter();
    if (waiter !== undefined) this.#connect().then(waiter.resolve, waiter.reject);
  }

  #nextWaiter(): PoolWaiter | undefined {
    for (let waiter = this.#waiters.shift(); waiter !== undefined; waiter = this.#waiters.shift()) {
      if (waiter.isOver) continue;
      this.#settled(waiter);
      return waiter;
    }
    return undefined;
  }

  #settled(requester: PoolWaiter): void {
    requester.isOver = true;
    requester.timer?.cancel();
    this.#waiting--;
  }
}

function closed(): KvClientError {
  return new KvClientError("CLOSED", "the pool is closed");
}
