import { limits } from "../../base/limits.ts";
import type { Key, Value } from "../api/commands.ts";
import { KvClientError } from "../errors.ts";
import { type Abortable, aborts } from "../operations/aborts.ts";
import type { Coordinator } from "./keys.ts";

export interface LeaseOptions {
  /** Ms after which the keys of a program that has died are deleted; 10_000 by default. */
  readonly ttl?: number;
}

/**
 * Owns keys that are deleted when this program dies: see `KvClient.lease`. The client renews the lease by itself, and `signal` is
 * aborted when it is lost.
 */
export class KeyLease implements AsyncDisposable {
  /** The number by which the server knows the lease. etcd's clients see the same one. */
  readonly id: number;
  readonly ttl: number;
  readonly #client: Coordinator;
  readonly #end = new AbortController();
  readonly #closing: Abortable = { abort: () => this.#lose("the client was closed") };
  /** Until then the server surely keeps the keys: counted from before each renewal was sent. */
  #safeUntilMs: number;

  constructor(client: Coordinator, id: number, ttl: number, grantedMs: number) {
    this.#client = client;
    this.id = id;
    this.ttl = ttl;
    this.#safeUntilMs = grantedMs + surely(ttl);
    aborts.add(this.#closing, client.signal);
    void this.#renew(grantedMs);
    void this.#guard();
  }

  /** Aborted when the lease is lost or released: what the program does in its name must stop. Its reason is a KvClientError. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /**
   * Sets a key that ends with the lease. Resolves with the revision that created the key: of several owners, one after the other, a
   * later one has a higher revision. With `ifAbsent` it resolves with null if the key exists.
   */
  async set(key: Key, value: Value): Promise<number>;
  async set(key: Key, value: Value, options: { readonly ifAbsent: true }): Promise<number | null>;
  async set(key: Key, value: Value, options?: { readonly ifAbsent: true }): Promise<number | null> {
    const words = ["LEASE", "SET", this.id, key, value, ...(options?.ifAbsent === true ? ["NX"] : [])];
    return this.#client.run({ kind: "write", words, convert: (reply) => reply as number | null }, undefined);
  }

  /** Ends the lease now and deletes its keys. */
  async release(): Promise<void> {
    if (this.signal.aborted) return;
    this.#lose("the lease was released");
    const words = ["LEASE", "REVOKE", this.id];
    await this.#client.run({ kind: "write", words, convert: () => {} }, { timeout: this.ttl });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Renews after each third of the life. A renewal that has failed is repeated soon, while the lease can still be saved. */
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
      else if (answer !== undefined) this.#safeUntilMs = sentMs + surely(this.ttl);
      nextMs = sentMs + this.ttl / (answer === undefined ? 20 : 3);
    }
  }

  /** Tells the program in time that the lease may be lost, whatever the renewals do meanwhile. */
  async #guard(): Promise<void> {
    while (!this.signal.aborted) {
      if (this.#client.monotonicMs() >= this.#safeUntilMs)
        this.#lose(`the lease of ${this.ttl} ms could not be renewed in time, so its keys may be deleted`);
      else await this.#client.until(this.#safeUntilMs, this.signal);
    }
  }

  #lose(reason: string): void {
    aborts.remove(this.#closing, this.#client.signal);
    this.#end.abort(new KvClientError("NOLEASE", reason));
  }
}

/** For how much of its life a lease surely lasts by this program's clock, since the cluster's time may run a little faster. */
function surely(ttl: number): number {
  return ttl / (1 + limits.clusterTimeSlew);
}

/** Begins a lease. */
export async function grantLease(client: Coordinator, options: LeaseOptions = {}): Promise<KeyLease> {
  const { ttl = ttlByDefault } = options;
  if (!Number.isInteger(ttl) || ttl < ttlMin)
    throw new KvClientError(
      "ERR",
      `ttl: expected a whole number of ms from ${ttlMin} on, got ${String(ttl)}`,
    );
  const sentMs = client.monotonicMs();
  const words = ["LEASE", "GRANT", ttl];
  const id = await client.run({ kind: "write", words, convert: Number }, undefined);
  return new KeyLease(client, id, ttl, sentMs);
}

const ttlByDefault = 10_000;
/** Shorter lives would be lost in a change of the leader. */
const ttlMin = 500;
