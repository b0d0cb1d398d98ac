import { limits } from "../../base/limits.ts";
import { isSome, type Value } from "../api/commands.ts";
import { KvClientError } from "../errors.ts";
import { grantLease, type KeyLease, type LeaseOptions } from "./key-lease.ts";
import { type Coordinator, either, type Reading, readKeys } from "./keys.ts";
import { KeyWatch } from "./watch.ts";

export interface QueueOptions extends LeaseOptions {
  /** Ms to wait for one's turn. By default as long as it takes; 0: not at all. */
  readonly wait?: number;
  /** Ends the wait. */
  readonly signal?: AbortSignal;
}

/**
 * A place in a queue of programs, of which the first one has its turn: the holder of a lock, or the leader. Each has a key below the
 * name, which ends with its lease. The oldest key is the first. `etcdctl lock` and `etcdctl elect` make the same keys, so they take
 * part in the same queues.
 */
export class Turn implements AsyncDisposable {
  /**
   * Grows with each holder. Send it along with everything that is done in the lock's name, and let the receiver refuse a lower one than
   * it has seen: then a holder that was suspended and has lost the lock can do no harm.
   */
  readonly token: number;
  /**
   * The key of this turn. A transaction that begins with `.if(lock.key, "created", "=", lock.token)` does nothing any more when the turn
   * is over.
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

  /** Aborted when the turn is over: what the program does in its name must stop. A deleted key is noticed within about a second. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** Changes the value that others see. Rejects with NOLEASE if the turn is over. */
  async announce(value: Value): Promise<void> {
    const { key, token, signal } = this;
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

  /** Gives the turn to the next one. */
  release(): Promise<void> {
    return this.#lease.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  /** Reads the key again and again. A watch would make the database keep a history, also where nobody waits for a lock. */
  async #guardKey(): Promise<void> {
    const { key, token, signal } = this;
    const client = this.#client;
    const everyMs = Math.min(this.#lease.ttl / 3, limits.lockCheckMsMax);
    for (;;) {
      await client.until(client.monotonicMs() + everyMs, signal);
      if (signal.aborted) return;
      const reading = await readKeys(client, key, { signal }, { limit: 1 }).catch(() => undefined);
      // A stale read may be older than the key.
      if (reading === undefined || reading.revision < token) continue;
      const [entry] = reading.entries;
      if (entry?.created !== token || entry.lease !== this.#lease.id) this.#lose();
    }
  }

  #lose(): void {
    const message = `the lease has ended or lost its key ${this.key}, so the next program has its turn`;
    this.#end.abort(new KvClientError("NOLEASE", message));
    this.release().catch(() => {});
  }
}

/** Waits for one's turn. Resolves with null if it does not come within `wait`. */
export async function takeTurn(
  client: Coordinator,
  name: string,
  value: Value,
  options: QueueOptions,
): Promise<Turn | null> {
  const { wait, signal, ...ofLease } = options;
  if (name === "") throw new KvClientError("ERR", "name: expected a text that is not empty");
  const untilMs = wait === undefined ? Number.POSITIVE_INFINITY : client.monotonicMs() + wait;
  const lease = await grantLease(client, ofLease);
  const prefix = `${name}/`;
  const key = prefix + lease.id.toString(16);
  try {
    const token = await lease.set(key, value, { ifAbsent: true });
    // A key that is overwritten keeps its age, and would stand in front of the holder.
    if (token === null)
      throw new KvClientError(
        "ERR",
        `the key ${key} holds other data: choose a name below which no keys lie`,
      );
    const isFirst = await comesFirst(client, prefix, key, untilMs, either(signal, lease.signal));
    // The program was suspended or cut off for longer than the lease lasts: others are in front again.
    if (lease.signal.aborted) throw lease.signal.reason;
    if (isFirst) return new Turn(client, lease, key, token);
    if (signal?.aborted === true) throw new KvClientError("ABORTED", `the wait for ${name} was ended`);
  } catch (error) {
    await lease.release().catch(() => {});
    throw error;
  }
  await lease.release();
  return null;
}

/**
 * Reads who waits in a queue, the first program in front. Other keys may lie below the same prefix: a place in the queue has the number of
 * its lease as name.
 */
export async function readQueue(client: Coordinator, prefix: string): Promise<Reading<string>> {
  const reading = await readKeys<string>(client, prefix);
  const entries = reading.entries
    .filter(({ key, lease }) => lease !== undefined && key === prefix + lease.toString(16))
    .sort((a, b) => a.created - b.created);
  return { ...reading, entries };
}

/** Waits until a key is the first one of a queue. Returns false if that takes longer than until `untilMs`. */
async function comesFirst(
  client: Coordinator,
  prefix: string,
  key: string,
  untilMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  while (!signal.aborted) {
    const { entries, revision } = await readQueue(client, prefix);
    const place = entries.findIndex((entry) => entry.key === key);
    if (place < 0) throw new KvClientError("NOLEASE", "the lease ended while it waited for its turn");
    if (place === 0) return true;
    const leftMs = untilMs - client.monotonicMs();
    if (leftMs <= 0) return false;
    if (!(await isDeleted(client, entries[place - 1]!.key, revision, leftMs, signal))) return false;
  }
  return false;
}

/** Waits only for the one in front, so that not all who wait wake up with each change. */
async function isDeleted(
  client: Coordinator,
  key: string,
  since: number,
  leftMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const patience = new AbortController();
  if (leftMs < Number.POSITIVE_INFINITY)
    void client.pause(leftMs, patience.signal).then(() => patience.abort());
  try {
    for await (const change of new KeyWatch(client, key, { since, signal: either(signal, patience.signal) }))
      if (change.type === "delete" && change.key === key) return true;
    return false;
  } catch (error) {
    // The changes since then are forgotten: read the queue anew.
    if ((error as KvClientError).code === "COMPACTED") return true;
    throw error;
  } finally {
    patience.abort();
  }
}
