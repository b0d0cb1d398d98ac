import { limits } from "../../base/limits.ts";
import { isSome, type Value } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import type { ReadOptions } from "../api/runner.ts";
import { KvClientError } from "../errors.ts";
import { grantLease, type KeyLease, type LeaseOptions } from "./key-lease.ts";
import { type Coordinator, either, type KeyEntry, type Reading, readKeys } from "./keys.ts";
import { KeyWatch } from "./watch.ts";

export interface QueueOptions extends LeaseOptions {
  /** The maximum wait in milliseconds. Unlimited by default; 0 means do not wait. */
  readonly wait?: number;
  /** Aborts the wait. */
  readonly signal?: AbortSignal;
}

/**
 * A held lock or won election. Contenders form a queue: each creates a leased key under the name, and the one
 * with the oldest key is the holder. `etcdctl lock` and `etcdctl elect` create the same keys, so they join
 * the same queues.
 */
export class Turn implements AsyncDisposable {
  /**
   * The fencing token, which increases with each holder. Send it with every request made under the lock, and
   * have the receiver reject tokens lower than one it has seen. A paused process that has lost the lock can
   * then do no harm.
   */
  readonly token: number;
  /**
   * The holder's key. A transaction that starts with `.if(lock.key, "created", "=", lock.token)` has no
   * effect once the lock is lost. The key is relative to the client or view that acquired the lock.
   */
  readonly key: string;
  readonly #client: Coordinator;
  readonly #lease: KeyLease;
  readonly #end = new AbortController();

  constructor(client: Coordinator, lease: KeyLease, key: string, token: number) {
    this.#client = client;
    this.#lease = lease;
    this.key = key;
    this.token = token;
    if (lease.signal.aborted) this.#end.abort(lease.signal.reason);
    lease.signal.addEventListener("abort", () => this.#end.abort(lease.signal.reason), { once: true });
    void this.#guardKey();
  }

  /**
   * Aborted when the lock or leadership is lost or released. Work that depends on it must then stop. A
   * deleted key is detected within about a second.
   */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /**
   * Updates the holder's value, as returned by `Election.leader`. Rejects with NOLEASE if the lock or
   * leadership has been lost.
   */
  async announce(value: Value): Promise<void> {
    const { token, signal } = this;
    const key = prefixed(this.#client.prefix, this.key);
    const { id } = this.#lease;
    signal.throwIfAborted();
    const [isHeld] = await this.#client.runAll(
      [
        {
          kind: "read",
          words: ["IF", key, "CREATED", "=", token, "AND", key, "LEASE", "=", id],
          convert: isSome,
        },
        { kind: "write", words: ["LEASE", "SET", id, key, value], convert: () => {} },
      ],
      undefined,
    );
    if (isHeld === true) return;
    this.#lose();
    throw signal.reason;
  }

  /**
   * Asks the cluster whether the lock or leadership is still held, and so has been held without interruption.
   * Rejects with NOLEASE if it has been lost, or with another `KvClientError` if the cluster does not reply.
   */
  async verify(): Promise<void> {
    const { signal } = this;
    await this.#checkKey({ consistency: "linearizable" }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    });
    signal.throwIfAborted();
  }

  /** Releases the lock or leadership to the next waiter. */
  release(): Promise<void> {
    return this.#lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /**
   * Polls the key to detect its deletion. A watch would make the database start recording its change history,
   * even for uncontended locks.
   */
  async #guardKey(): Promise<void> {
    const { signal } = this;
    const client = this.#client;
    const everyMs = Math.min(this.#lease.ttl / 3, limits.lockCheckMsMax);
    for (;;) {
      await client.until(client.monotonicMs() + everyMs, signal);
      if (signal.aborted) return;
      // After a failed read, try again at the next interval.
      await this.#checkKey({}).catch(() => {});
    }
  }

  /** Reads the holder's key, and aborts `signal` if it has been deleted or replaced. */
  async #checkKey(options: ReadOptions): Promise<void> {
    const { key, token, signal } = this;
    const { revision, entries } = await readKeys(this.#client, key, { ...options, signal }, { limit: 1 });
    // Ignore a stale read from before the key was created.
    if (revision < token && options.consistency !== "linearizable") return;
    if (entries[0]?.created !== token || entries[0].lease !== this.#lease.id) this.#lose();
  }

  #lose(): void {
    const message = `the lease has ended or its key ${this.key} was deleted: stop the work that depends on it`;
    this.#end.abort(new KvClientError("NOLEASE", message));
    this.release().catch(() => {});
  }
}

/**
 * Joins the queue for `name` and waits until it is at the head. Resolves with null if that takes longer than
 * `wait`. `reads` are the options for reading the queue.
 */
export async function takeTurn(
  client: Coordinator,
  name: string,
  value: Value,
  options: QueueOptions,
  reads: ReadOptions = {},
): Promise<Turn | null> {
  const { wait, signal, ...ofLease } = options;
  if (name === "") throw new KvClientError("ERR", "name: expected a non-empty string");
  const untilMs = wait === undefined ? Number.POSITIVE_INFINITY : client.monotonicMs() + wait;
  const lease = await grantLease(client, ofLease);
  const prefix = `${name}/`;
  const key = prefix + lease.id.toString(16);
  try {
    const token = await lease.set(key, value, { ifAbsent: true });
    // Never overwrite an existing key: it would keep its old create revision and jump ahead of the holder.
    if (token === null)
      throw new KvClientError(
        "ERR",
        `the key ${key} holds other data: choose a name that is not a prefix of other keys`,
      );
    const isFirst = await comesFirst(client, prefix, key, untilMs, either(signal, lease.signal), reads);
    // The lease expired while this process was paused or partitioned, so it has lost its position.
    if (lease.signal.aborted) throw lease.signal.reason;
    if (isFirst) return new Turn(client, lease, key, token);
    if (signal?.aborted === true) throw new KvClientError("ABORTED", `the wait for ${name} was aborted`);
  } catch (error) {
    await lease.release().catch(() => {});
    throw error;
  }
  await lease.release();
  return null;
}

/**
 * Reads the contenders in a queue, oldest first. Other keys under the prefix are ignored: a contender's key
 * is named after its lease ID.
 */
export async function readQueue(
  client: Coordinator,
  prefix: string,
  options?: ReadOptions,
): Promise<Reading<string>> {
  const reading = await readKeys<string>(client, prefix, options);
  const entries = reading.entries
    .filter((entry) => queueOf(entry) === prefix)
    .sort((a, b) => a.created - b.created);
  return { ...reading, entries };
}

/** Returns the prefix of the queue in which a key is a contender, or undefined for any other key. */
export function queueOf({ key, lease }: KeyEntry): string | undefined {
  const prefix = key.slice(0, key.lastIndexOf("/") + 1);
  return lease !== undefined && key === prefix + lease.toString(16) ? prefix : undefined;
}

/**
 * Waits until `key` is at the head of the queue. Resolves with false if that has not happened by `untilMs`.
 */
async function comesFirst(
  client: Coordinator,
  prefix: string,
  key: string,
  untilMs: number,
  signal: AbortSignal,
  reads: ReadOptions,
): Promise<boolean> {
  while (!signal.aborted) {
    const { entries, revision } = await readQueue(client, prefix, reads);
    const position = entries.findIndex((entry) => entry.key === key);
    if (position < 0)
      throw new KvClientError(
        "NOLEASE",
        `the lease expired or was revoked during the wait for ${prefix.slice(0, -1)}: try again`,
      );
    if (position === 0) return true;
    const leftMs = untilMs - client.monotonicMs();
    if (leftMs <= 0) return false;
    if (!(await isDeleted(client, entries[position - 1]!.key, revision, leftMs, signal))) return false;
  }
  return false;
}

/**
 * Waits for `key` to be deleted. Each waiter watches only its predecessor, which avoids waking all of them on
 * each change.
 */
async function isDeleted(
  client: Coordinator,
  key: string,
  since: number,
  leftMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const timeout = new AbortController();
  if (leftMs < Number.POSITIVE_INFINITY)
    void client.pause(leftMs, timeout.signal).then(() => timeout.abort());
  try {
    for await (const change of new KeyWatch(client, key, { since, signal: either(signal, timeout.signal) }))
      if (change.type === "delete" && change.key === key) return true;
    return false;
  } catch (error) {
    // The history has been compacted, so make the caller read the queue again.
    if ((error as KvClientError).code === "COMPACTED") return true;
    throw error;
  } finally {
    timeout.abort();
  }
}
