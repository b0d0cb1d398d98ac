import { exists } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import { KvClientError } from "../errors.ts";
import { awaitHistoryUnlessEnded } from "./history.ts";
import { grantLease, type KeyLease, type LeaseOptions } from "./key-lease.ts";
import { type Coordinator, identityOf, readKeys } from "./keys.ts";
import { readAllKeys } from "./listing.ts";
import { KeyWatch } from "./watch.ts";

/** The description of a service instance: any JSON-serializable object with an address. */
export interface Instance {
  /** The address at which clients reach the instance, such as "10.0.0.5:8080". */
  readonly address: string;
  readonly [fact: string]: unknown;
}

/** The registry of a service's running instances. See `KvClient.service`. */
export class Service<T extends Instance = Instance> {
  readonly #client: Coordinator;
  readonly #prefix: string;

  constructor(client: Coordinator, name: string) {
    if (name === "") throw new KvClientError("ERR", "name: expected a non-empty string");
    this.#client = client;
    // Escape slashes, which would nest this service under another one.
    this.#prefix = `services/${name.replace(/[%/]/g, encodeURIComponent)}/`;
  }

  /**
   * Registers an instance. It is removed when the registration is closed, or `ttl` milliseconds after its
   * process dies. If the process was disconnected for longer than that, or the key is deleted, the instance
   * is registered again.
   */
  async register(instance: T, options: LeaseOptions = {}): Promise<Registration> {
    const registration = new Registration(this.#client, this.#prefix + instance.address, instance, options);
    await registration.begin();
    return registration;
  }

  /**
   * Returns the currently registered instances, ordered by address. Keys that do not hold a valid instance
   * are skipped.
   */
  async list(): Promise<readonly T[]> {
    const { entries } = await readKeys<string>(this.#client, this.#prefix);
    return entries.flatMap(({ value }) => instanceIn<T>(value));
  }

  /** Yields the current list of instances, and then the new list after each change. */
  async *instances(signal?: AbortSignal): AsyncGenerator<readonly T[], void, undefined> {
    if (!(await awaitHistoryUnlessEnded(this.#client, this.#prefix, signal))) return;
    const begin = await readAllKeys<string>(this.#client, this.#prefix);
    const present = new Map(begin.entries.map((entry) => [identityOf(entry), entry.value]));
    yield listOf(present);
    let hasChanged = false;
    for await (const change of new KeyWatch(this.#client, this.#prefix, { initial: true, signal }, begin)) {
      const { value, bookmark } = change;
      const key = identityOf(change);
      hasChanged ||= value !== (present.get(key) ?? null);
      if (value === null) present.delete(key);
      else present.set(key, value);
      if (bookmark === undefined || !hasChanged) continue;
      hasChanged = false;
      yield listOf(present);
    }
  }
}

function listOf<T>(present: ReadonlyMap<string, string>): readonly T[] {
  return [...present].sort(([a], [b]) => (a < b ? -1 : 1)).flatMap(([, value]) => instanceIn<T>(value));
}

/**
 * Parses a value into zero or one instances. Invalid values are skipped, so that a stray key under the prefix
 * does not break the list.
 */
function instanceIn<T>(value: string): T[] {
  try {
    const instance = JSON.parse(value) as Partial<Instance> | null;
    return typeof instance?.address === "string" ? [instance as T] : [];
  } catch {
    return [];
  }
}

/** Keeps an instance registered for as long as this process runs. */
export class Registration implements AsyncDisposable {
  readonly #client: Coordinator;
  readonly #key: string;
  readonly #value: string;
  readonly #options: LeaseOptions;
  #lease: KeyLease | undefined;
  #isClosed = false;

  constructor(client: Coordinator, key: string, instance: Instance, options: LeaseOptions) {
    this.#client = client;
    this.#key = key;
    this.#value = JSON.stringify(instance);
    this.#options = options;
  }

  async begin(): Promise<void> {
    const lease = await grantLease(this.#client, this.#options);
    try {
      if (!this.#isClosed) await lease.set(this.#key, this.#value);
    } catch (error) {
      await lease.release().catch(() => {});
      throw error;
    }
    // The registration was closed meanwhile.
    if (this.#isClosed) return lease.release();
    this.#lease = lease;
    // A lease granted during an outage may already have expired. Check now, because a listener added to an
    // aborted signal is never called.
    if (lease.signal.aborted) return void this.#beginAgain();
    lease.signal.addEventListener("abort", () => void this.#beginAgain(), { once: true });
    void this.#guardKey(lease);
  }

  /**
   * Periodically restores the key if it is missing: it may have been deleted, or removed when a later
   * registration of the same address ended.
   */
  async #guardKey(lease: KeyLease): Promise<void> {
    const { signal, ttl } = lease;
    const client = this.#client;
    for (;;) {
      await client.until(client.monotonicMs() + ttl / 3, signal);
      if (signal.aborted) return;
      try {
        if (!(await client.run(exists(prefixed(client.prefix, this.#key)), { signal })))
          await lease.set(this.#key, this.#value, { ifAbsent: true });
      } catch {
        // Retry at the next interval.
      }
    }
  }

  /** Registers again after the lease was lost, for example because this process was paused or partitioned. */
  async #beginAgain(): Promise<void> {
    const { signal } = this.#client;
    while (!this.#isClosed && !signal.aborted) {
      try {
        await this.begin();
        return;
      } catch {
        await this.#client.until(this.#client.monotonicMs() + againMs, signal);
      }
    }
  }

  /** Unregisters the instance. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lease?.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

const againMs = 1_000;
