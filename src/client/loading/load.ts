import { isUint8Array } from "node:util/types";
import type { Clock } from "../../platform/clock.ts";
import type { Key, Value } from "../api/commands.ts";
import * as commands from "../api/commands.ts";
import type { ReadOptions } from "../api/runner.ts";
import type { Coordinator } from "../coordination/keys.ts";
import { KvClientError } from "../errors.ts";
import { withTimeout } from "../operations/timeout.ts";
import { LoadClaim } from "./claim.ts";

/** Computes the value of a key that does not exist. `signal` is aborted when the result is no longer needed. */
export type Loader = (context: { readonly signal: AbortSignal }) => Value | PromiseLike<Value>;

export interface GetOrSetOptions extends ReadOptions {
  /** The TTL in milliseconds of a value that this call stores. By default, it does not expire. */
  readonly ttl?: number;
  /** How long the loader may take, in milliseconds, or 0 for no limit. Defaults to 10_000. */
  readonly loadTimeout?: number;
}

export interface LoadParts {
  readonly client: Coordinator;
  readonly clock: Clock;
  /** Called if a value was loaded, but the cluster did not accept it. */
  readonly onNotStored: (error: Error) => void;
}

/** One client's attempt to get a missing value, from the client that has the claim or else from its own loader. */
export class Load {
  readonly #parts: LoadParts;
  readonly #key: Key;
  readonly #claim: LoadClaim;
  readonly #end = new AbortController();

  constructor(parts: LoadParts, key: Key) {
    this.#parts = parts;
    this.#key = key;
    this.#claim = new LoadClaim(parts.client, key);
  }

  /** Stops waiting, and aborts the loader's signal. */
  abort(reason: unknown): void {
    this.#end.abort(reason);
  }

  async run(loader: Loader, options: GetOrSetOptions): Promise<Buffer> {
    let value: Buffer;
    try {
      const stored = await this.#awaitTurn();
      if (stored !== null) return stored;
      value = await this.#call(loader, options);
    } catch (error) {
      this.abort(error);
      await this.#claim.release();
      throw error;
    }
    return this.#store(value, options).catch(async (error: Error) => {
      this.#parts.onNotStored(error);
      await this.#claim.release();
      return value;
    });
  }

  /** Resolves with the value once another client has stored it, or with null when this client has to load it. */
  async #awaitTurn(): Promise<Buffer | null> {
    const { client } = this.#parts;
    const { signal } = this.#end;
    const startMs = client.monotonicMs();
    const claims = new Set<string>();
    for (;;) {
      const { value, claim } = await this.#read();
      if (value !== null) return value;
      if (claim !== undefined) claims.add(claim);
      if (await this.#claim.take(claim).catch((error: KvClientError) => this.#skipIfFull(error))) break;
      if (claims.size > failedHoldersMax) return null;
      const waitedMs = client.monotonicMs() - startMs;
      await client.pause(Math.min(Math.max(waitedMs / 10, pollMsMin), pollMsMax), signal);
    }
    // Another client may have stored the value and released its claim since the last read.
    const { value } = await this.#read();
    if (value !== null) await this.#claim.release();
    return value;
  }

  /** Lets this client load without a claim if the store is full. Rethrows any other error. */
  #skipIfFull(error: KvClientError): true {
    if (error.code !== "OOM") throw error;
    this.#parts.onNotStored(error);
    return true;
  }

  async #call(loader: Loader, { loadTimeout = loadTimeoutByDefault }: GetOrSetOptions): Promise<Buffer> {
    const { signal } = this.#end;
    const finished = new AbortController();
    signal.throwIfAborted();
    void this.#claim.renew(finished.signal);
    const value = await withTimeout(Promise.try(loader, { signal }), {
      clock: this.#parts.clock,
      timeoutMs: loadTimeout,
      signal,
      waitsFor: "the loader of getOrSet: make it faster, or increase loadTimeout",
    }).finally(() => finished.abort());
    return bytesOf(value);
  }

  /** Stores the value unless a newer load is running. Resolves with the key's value if it has one already. */
  async #store(value: Buffer, { ttl, w }: GetOrSetOptions): Promise<Buffer> {
    const { value: newer, claim } = await this.#read();
    if (this.#claim.isSupersededBy(claim)) return newer ?? value;
    const words = ["SET", this.#key, value, "NX", "GET", ...(ttl === undefined ? [] : ["PX", ttl])];
    const command = { kind: "write", words, bulkForm: "bytes", convert: commands.bulk<Buffer> } as const;
    const existing = newer ?? (await this.#parts.client.run(command, w === undefined ? undefined : { w }));
    await this.#claim.release(claim);
    return existing ?? value;
  }

  async #read(): Promise<{ readonly value: Buffer | null; readonly claim: string | undefined }> {
    const command = commands.getMany<Buffer>([this.#key, this.#claim.key], "bytes");
    const options = { consistency: "linearizable", signal: this.#end.signal } as const;
    const [value = null, claim] = await this.#parts.client.run(command, options);
    return { value, claim: claim?.toString() };
  }
}

function bytesOf(value: unknown): Buffer {
  if (isUint8Array(value)) return Buffer.from(value);
  if (typeof value === "string" || typeof value === "bigint" || Number.isFinite(value))
    return Buffer.from(String(value));
  const got = value === null || typeof value === "number" ? value : typeof value;
  throw new KvClientError(
    "ERR",
    `getOrSet: expected the loader to return a string, bytes or a finite number, got ${got}: serialize the value, for example with JSON.stringify`,
  );
}

const loadTimeoutByDefault = 10_000;
/** After this many holders have stored nothing, all waiting clients load at once instead of failing one after another. */
const failedHoldersMax = 2;
/** A waiting client polls after a tenth of the time that it has waited, within these bounds. */
const pollMsMin = 5;
const pollMsMax = 200;
