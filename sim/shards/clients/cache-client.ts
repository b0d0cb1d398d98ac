import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";

/** The number of keys that each round reads. */
const readsPerRound = 4;
/** The number of rounds for which a responsive member may owe an invalidation. They take at least 10 s. */
const staleRoundsMax = 100;
const staleRoundMs = 100;

/**
 * Caches keys with CLIENT TRACKING in a random mode, as a plain or a cluster client. It changes them on other
 * connections, and checks that each cached copy is then invalidated.
 */
export class CacheClient extends RedisClient {
  readonly #cached = new Set<string>();
  /** The outstanding reads. As in node-redis, a null invalidation drops them here, but their replies are still cached. */
  readonly #loading = new Map<string, { isValid: boolean }>();
  #connection: Connection | undefined;
  #mode = "";
  #keyCount = 0;
  #isFinishing = false;

  /** Stops reading, and leaves once all cached keys have been changed and invalidated. */
  override leave(): void {
    this.#isFinishing = true;
  }

  protected async work(): Promise<void> {
    if (!this.#connection?.isOpen) this.#cached.clear();
    if (this.#isFinishing && this.#cached.size === 0) super.leave();
    else if (!this.#connection?.isOpen) await this.#connect();
    else if (this.#isFinishing || this.random.chance(0.2)) await this.#change(this.#connection);
    else await this.#read(this.#connection);
  }

  async #connect(): Promise<void> {
    const connection = this.dial(
      this.random.chance(0.3) ? this.pickClusterAddress() : this.pickNode().client,
    );
    this.#connection = connection;
    this.#mode = this.random.pick(["ON", "ON NOLOOP", "ON OPTIN", "ON OPTOUT", "ON BCAST"]);
    connection.onPush = (push) => this.#invalidate((push as Reply[])[1] as string[] | null);
    await this.use(connection, async () => {
      for (const command of ["HELLO 3", `CLIENT TRACKING ${this.#mode}`])
        if ((await connection.send(command.split(" "))) instanceof ReplyError) connection.close();
    });
  }

  async #read(connection: Connection): Promise<void> {
    const load = async (): Promise<void> => {
      const key = `${this.parts.workload.pickTag(this.random)}${this.name}.${this.#keyCount++}`;
      const entry = { isValid: true };
      this.#loading.set(key, entry);
      if (this.#mode === "ON OPTIN") void connection.send(["CLIENT", "CACHING", "YES"]);
      if ((await connection.send(["GET", key])) === null && entry.isValid) this.#cached.add(key);
      this.#loading.delete(key);
    };
    await this.use(connection, () => Promise.all(Array.from({ length: readsPerRound }, load)));
  }

  /** Changes the oldest cached key and all others of its slot, and waits for their invalidations. */
  async #change(connection: Connection): Promise<void> {
    const [oldest] = this.#cached;
    if (oldest === undefined) return;
    const tag = oldest.slice(0, oldest.indexOf("}") + 1);
    const keys = [...this.#cached].filter((key) => key.startsWith(tag));
    const script = ["EVAL", setAndDelete, String(keys.length), ...keys];
    if ((await this.connected(tag, (writer) => this.call(writer, tag, script))) !== null) return;
    for (
      let round = 0;
      (await this.use(connection, () => connection.send(["PING"]))) !== undefined;
      round++
    ) {
      const stale = keys.find((key) => this.#cached.has(key));
      if (stale === undefined) return;
      if (round === staleRoundsMax) {
        this.parts.failed(
          `${connection.address} does not invalidate ${stale} with CLIENT TRACKING ${this.#mode}.`,
        );
        connection.close();
      }
      await this.pause(staleRoundMs);
    }
  }

  #invalidate(keys: readonly string[] | null): void {
    if (keys === null) {
      this.#cached.clear();
      // With BCAST, the server does not know the client's keys, so the null invalidation must suffice.
      if (this.#mode === "ON BCAST") for (const entry of this.#loading.values()) entry.isValid = false;
      this.#loading.clear();
    }
    for (const key of keys ?? []) {
      this.#cached.delete(key);
      const entry = this.#loading.get(key);
      if (entry !== undefined) entry.isValid = false;
    }
  }
}

/** Changes its keys without leaving any in the store. */
const setAndDelete = "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) redis.call('DEL', key) end";
