import { limits } from "../../base/limits.ts";
import type { Key, Value } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import { KvClientError } from "../errors.ts";
import { type Abortable, aborts } from "../operations/aborts.ts";
import type { Coordinator } from "./keys.ts";

export interface LeaseOptions {
  /**
   * The lease's TTL in milliseconds: its keys are deleted this long after the process dies. Defaults to
   * 10_000.
   */
  readonly ttl?: number;
}

/**
 * A lease whose keys are deleted if this process dies. See `KvClient.lease`. The client renews it
 * automatically, and aborts `signal` if it is lost.
 */
export class KeyLease implements AsyncDisposable {
  /** The lease ID. etcd clients see the same ID. */
  readonly id: number;
  readonly ttl: number;
  readonly #client: Coordinator;
  readonly #end = new AbortController();
  readonly #closing: Abortable = { abort: () => this.#lose("the client was closed") };
  /**
   * The time until which the lease is guaranteed to be valid, measured from just before the last successful
   * renewal was sent.
   */
  #safeUntilMs: number;

  constructor(client: Coordinator, id: number, ttl: number, grantedMs: number) {
    this.#client = client;
    this.id = id;
    this.ttl = ttl;
    this.#safeUntilMs = grantedMs + guaranteedMs(ttl);
    aborts.add(this.#closing, client.signal);
    void this.#renew(grantedMs);
    void this.#guard();
  }

  /**
   * Aborted when the lease is lost or released. Work that depends on the lease must then stop. The reason is
   * a `KvClientError`.
   */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /**
   * Sets a key that is attached to the lease. Resolves with the key's create revision, which is higher for
   * each successive owner. With `ifAbsent`, resolves with null if the key exists.
   */
  async set(key: Key, value: Value): Promise<number>;
  async set(key: Key, value: Value, options: { readonly ifAbsent: true }): Promise<number | null>;
  async set(key: Key, value: Value, options?: { readonly ifAbsent: true }): Promise<number | null> {
    const fullKey = prefixed(this.#client.prefix, key);
    const words = ["LEASE", "SET", this.id, fullKey, value, ...(options?.ifAbsent === true ? ["NX"] : [])];
    return this.#client.run({ kind: "write", words, convert: (reply) => reply as number | null }, undefined);
  }

  /** Revokes the lease and deletes its keys. */
  async release(): Promise<void> {
    if (this.signal.aborted) return;
    this.#lose("the lease was released");
    const words = ["LEASE", "REVOKE", this.id];
    await this.#client.run({ kind: "write", words, convert: () => {} }, { timeout: this.ttl });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /**
   * Renews the lease every third of its TTL. A failed renewal is retried sooner, before the lease expires.
   */
  async #renew(grantedMs: number): Promise<void> {
    const { signal } = this;
    let nextMs = grantedMs + this.ttl / 3;
    while (!signal.aborted) {
      await this.#client.until(nextMs, signal);
      if (signal.aborted) return;
      const sentMs = this.#client.monotonicMs();
      const words = ["LEASE", "RENEW", this.id];
      const timeout = Math.ceil(this.ttl / 3);
      const answer = await this.#client
        .run({ kind: "write", words, convert: Number }, { timeout, signal })
        .catch(() => undefined);
      if (answer === 0) this.#lose("the lease has ended on the server, and its keys are deleted");
      else if (answer !== undefined) this.#safeUntilMs = sentMs + guaranteedMs(this.ttl);
      nextMs = sentMs + this.ttl / (answer === undefined ? 20 : 3);
    }
  }

  /** Aborts `signal` as soon as the lease may have expired, even if a renewal is still in flight. */
  async #guard(): Promise<void> {
    while (!this.signal.aborted) {
      if (this.#client.monotonicMs() >= this.#safeUntilMs)
        this.#lose(
          `the lease of ${this.ttl} ms could not be renewed before it expired, so its keys may be deleted`,
        );
      else await this.#client.until(this.#safeUntilMs, this.signal);
    }
  }

  #lose(reason: string): void {
    aborts.remove(this.#closing, this.#client.signal);
    this.#end.abort(new KvClientError("NOLEASE", reason));
  }
}

/**
 * Returns how long a lease with this TTL is certain to last on the local clock. Leases expire by cluster time
 * (the timestamps of log entries), which may run slightly faster.
 */
function guaranteedMs(ttl: number): number {
  return ttl / (1 + limits.clusterTimeSlew);
}

/** Grants a new lease. */
export async function grantLease(client: Coordinator, options: LeaseOptions = {}): Promise<KeyLease> {
  const { ttl = ttlByDefault } = options;
  if (!Number.isInteger(ttl) || ttl < ttlMin)
    throw new KvClientError("ERR", `ttl: expected an integer of at least ${ttlMin} ms, got ${String(ttl)}`);
  const sentMs = client.monotonicMs();
  const words = ["LEASE", "GRANT", ttl];
  const id = await client.run({ kind: "write", words, convert: Number }, undefined);
  return new KeyLease(client, id, ttl, sentMs);
}

const ttlByDefault = 10_000;
/** The minimum TTL. A shorter lease would not survive a leader change. */
const ttlMin = 500;
