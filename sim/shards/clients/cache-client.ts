import { ReplyError } from "../../../src/protocol/reply.ts";
import { handshakeOf, NodeRedisCache, trackingModes } from "../../run/caching/node-redis-cache.ts";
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
  #cache = new NodeRedisCache(false);
  #connection: Connection | undefined;
  #mode = "";
  #keyCount = 0;
  #isFinishing = false;

  /** Stops reading, and leaves once all cached keys have been changed and invalidated. */
  override leave(): void {
    this.#isFinishing = true;
  }

  protected async work(): Promise<void> {
    if (!this.#connection?.isOpen) this.#cache.invalidate(this.#cache.keys);
    if (this.#isFinishing && this.#cache.keys.length === 0) super.leave();
    else if (!this.#connection?.isOpen) await this.#connect();
    else if (this.#isFinishing || this.random.chance(0.2)) await this.#change(this.#connection);
    else await this.#read(this.#connection);
  }

  async #connect(): Promise<void> {
    const connection = this.dial(
      this.random.chance(0.3) ? this.pickClusterAddress() : this.pickNode().client,
    );
    this.#connection = connection;
    this.#mode = this.random.pick(trackingModes);
    this.#cache = new NodeRedisCache(this.#mode === "ON BCAST");
    connection.onPush = this.#cache.onPush;
    await this.use(connection, async () => {
      for (const command of handshakeOf(this.#mode))
        if ((await connection.send(command)) instanceof ReplyError) connection.close();
    });
  }

  async #read(connection: Connection): Promise<void> {
    const load = async (): Promise<void> => {
      const key = `${this.parts.workload.pickTag(this.random)}${this.name}.${this.#keyCount++}`;
      if (this.#mode === "ON OPTIN") void connection.send(["CLIENT", "CACHING", "YES"]);
      const read = this.#cache.read(key, () => connection.send(["GET", key]));
      // The invalidation for the client's own write may arrive in one packet with the reply to the read.
      if (this.#mode !== "ON NOLOOP" && this.random.chance(0.2))
        await connection.send(["EVAL", setAndDelete, "1", key]);
      await read;
    };
    await this.use(connection, () => Promise.all(Array.from({ length: readsPerRound }, load)));
  }

  /** Changes the oldest cached key and all others of its slot, and waits for their invalidations. */
  async #change(connection: Connection): Promise<void> {
    const [oldest] = this.#cache.keys;
    if (oldest === undefined) return;
    const tag = oldest.slice(0, oldest.indexOf("}") + 1);
    const keys = this.#cache.keys.filter((key) => key.startsWith(tag));
    const script = ["EVAL", setAndDelete, String(keys.length), ...keys];
    if ((await this.connected(tag, (writer) => this.call(writer, tag, script))) !== null) return;
    for (
      let round = 0;
      (await this.use(connection, () => connection.send(["PING"]))) !== undefined;
      round++
    ) {
      const stale = keys.find((key) => this.#cache.get(key) !== undefined);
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
}

/** Changes its keys without leaving any in the store. */
const setAndDelete = "for _, key in ipairs(KEYS) do redis.call('SET', key, 1) redis.call('DEL', key) end";
