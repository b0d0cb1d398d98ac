import type { Dialer } from "../../../src/platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import type { SimProcess } from "../../machine/process.ts";
import { Connection } from "../../shards/clients/connection.ts";
import { ClientProcess, type ClientProcessParts } from "../feature-client.ts";
import { handshakeOf, NodeRedisCache, trackingModes } from "./node-redis-cache.ts";

export interface CachingClientParts extends ClientProcessParts {
  readonly voters: number;
}

/** The mean time between two rounds. */
const thinkMs = 300;
/** The time after which the client gives up a connection attempt, and a round. */
const connectMsMax = 300;
const roundMsMax = 15_000;
/** A database that no other client uses. Flushing it invalidates all caches, but changes no key of the history. */
const spareDatabase = "9";

/**
 * Checks that a cache like node-redis' equals the store once its keys no longer change. Each round reads a few new
 * keys in a pipeline with its own writes, while a second connection writes them too. No later round writes them, so a
 * lost invalidation is not repaired before the check.
 */
export class CachingClient extends ClientProcess<CachingClientParts> {
  #connection: Connection | undefined;
  #writer: Connection | undefined;
  #cache = new NodeRedisCache(false);
  #mode = "";
  /** The keys of the last round, until they have been checked and deleted. */
  #keys: string[] = [];
  #count = 0;

  constructor(parts: CachingClientParts) {
    super("cache", "client-cache", parts);
  }

  protected async run(): Promise<void> {
    while (!this.isLeaving || (this.#keys.length > 0 && this.#connection?.isOpen)) {
      await this.pause(this.random.below(2 * thinkMs));
      const timeout = this.process.after(roundMsMax, () => this.#disconnect());
      if (!this.#connection?.isOpen) await this.#connect();
      else if (this.#keys.length === 0 || (await this.#check(this.#connection)))
        await this.#round(this.#connection);
      // The node may have left the cluster.
      else if (this.random.chance(0.2)) this.#disconnect();
      timeout.isCancelled = true;
    }
    this.#disconnect();
  }

  async #connect(): Promise<void> {
    this.#mode = this.random.pick(trackingModes);
    this.#cache = new NodeRedisCache(this.#mode === "ON BCAST");
    const connection = this.#dial();
    this.#connection = connection;
    connection.onPush = this.#cache.onPush;
    const replies = await connection.pipeline(handshakeOf(this.#mode));
    if (replies.some((reply) => reply instanceof ReplyError)) connection.close();
  }

  #dial(): Connection {
    const { sockets, pickAddress } = this.parts;
    const connection = new BusyConnection(sockets.dialerOf(this.process), pickAddress(), this.process);
    connection.readDelayMs = this.random.pick([0, 0, 5]);
    const timeout = this.process.after(connectMsMax, () => connection.close());
    void connection.opened.then(() => {
      timeout.isCancelled = true;
    });
    return connection;
  }

  #disconnect(): void {
    this.#connection?.close();
    this.#writer?.close();
  }

  async #round(connection: Connection): Promise<void> {
    const random = this.random;
    const send = (command: string): Promise<unknown> => connection.send(command.split(" "));
    const steps = this.#keys.length > 0 ? [send(`DEL ${this.#keys.join(" ")}`)] : [];
    this.#cache.invalidate(this.#keys);
    this.#keys = this.isLeaving ? [] : [`cached:${++this.#count}`, `cached:${++this.#count}`];
    if (this.#keys.length > 0) {
      if (random.chance(0.3)) await this.#read(connection, random.pick(this.#keys));
      if (random.chance(0.3)) void send(`CONSISTENCY WRITE ${random.pick([0, this.parts.voters])}`);
      if (random.chance(0.3)) void send(`CONSISTENCY READ ${random.pick(["LEASE", "QUORUM", "STALE"])}`);
      for (let left = 2 + random.below(4); left > 0; left--)
        steps.push(this.#step(connection, random.pick(this.#keys)));
      if (random.chance(0.4)) steps.push(this.#writeElsewhere(random.pick(this.#keys)));
    }
    await Promise.all(steps);
  }

  /** Sends a read, a write whose reply takes one of the server's paths, or a command that blocks. */
  #step(connection: Connection, key: string): Promise<unknown> {
    const random = this.random;
    if (random.chance(0.5)) return this.#read(connection, key);
    if (random.chance(0.1)) return connection.send(["BLPOP", "cached:empty", "0.02"]);
    if (this.#mode === "ON NOLOOP") this.#cache.invalidate([key]);
    const value = String(++this.#count);
    const set = ["SET", key, value];
    switch (random.pick(["set", "set", "expire", "transaction", "script", "mute"] as const)) {
      case "set":
        return connection.send(set);
      case "expire":
        return connection.send([...set, "PX", String(1 + random.below(thinkMs))]);
      case "transaction":
        return connection.pipeline([["MULTI"], set, ["EXEC"]]);
      case "script":
        return this.#read(connection, key, ["EVAL", setAndGet, "1", key, value]);
      case "mute":
        connection.stream.writeAll([["CLIENT", "REPLY", "SKIP"], set].map((words) => encodeRequest(words)));
        return connection.send(["PING"]);
    }
  }

  #read(connection: Connection, key: string, words: readonly string[] = ["GET", key]): Promise<void> {
    return this.#cache.read(key, () => {
      if (this.#mode === "ON OPTIN") void connection.send(["CLIENT", "CACHING", "YES"]);
      return connection.send(words);
    });
  }

  /** Writes a key on the second connection, sometimes after a flush. */
  async #writeElsewhere(key: string): Promise<void> {
    const random = this.random;
    await this.pause(random.below(5));
    // The round may have timed out, and nothing would then end the wait for a reply that was lost.
    if (!this.#connection?.isOpen) return;
    if (!this.#writer?.isOpen) this.#writer = this.#dial();
    const set = ["SET", key, String(++this.#count)];
    const flush = [["SELECT", spareDatabase], ...(random.chance(0.5) ? [set] : []), ["FLUSHDB"]];
    // In a transaction, FLUSHDB is never executed without SELECT.
    const commands = random.chance(0.2) ? [["MULTI"], ...flush, ["SELECT", "0"], ["EXEC"], set] : [set];
    if ((await this.#writer.pipeline(commands)).at(-1) instanceof ReplyError) this.#writer.close();
  }

  /** Compares the cache with a linearizable read. Returns false if that has failed. */
  async #check(connection: Connection): Promise<boolean> {
    const keys = this.#keys;
    const [, stored] = await connection.pipeline([
      ["CONSISTENCY", "READ", "LINEARIZABLE"],
      ["MGET", ...keys],
    ]);
    if (!Array.isArray(stored)) return false;
    const staleAt = (): number =>
      keys.findIndex((key, i) => ![undefined, stored[i] as Reply].includes(this.#cache.get(key)?.value));
    // A BCAST invalidation may follow the reply.
    if (staleAt() >= 0 && (await connection.send(["PING"])) !== "PONG") return false;
    const at = staleAt();
    if (at >= 0)
      this.violations.add(
        `A client of ${connection.address} with CLIENT TRACKING ${this.#mode} keeps ${keys[at]} = ${this.#cache.get(keys[at]!)!.value} in its cache, but the store has ${stored[at]}.`,
      );
    return true;
  }
}

/** The connection of a process that may read late, and then gets several of the server's writes as one packet. */
class BusyConnection extends Connection {
  readDelayMs = 0;
  readonly #process: SimProcess;
  readonly #unread: Buffer[] = [];

  constructor(dialer: Dialer, address: string, process: SimProcess) {
    super(dialer, address);
    this.#process = process;
  }

  override received(buffer: Buffer, length: number): boolean {
    if (this.readDelayMs === 0) return super.received(buffer, length);
    if (this.#unread.push(buffer.subarray(0, length)) === 1)
      this.#process.after(this.readDelayMs, () => {
        const packet = Buffer.concat(this.#unread.splice(0));
        if (this.isOpen) super.received(packet, packet.length);
      });
    return true;
  }
}

const setAndGet = "redis.call('SET', KEYS[1], ARGV[1]) return redis.call('GET', KEYS[1])";
