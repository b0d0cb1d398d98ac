import type { Connection } from "../../client/connection/connection.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { SlotOwners } from "./slot-owners.ts";

/** The maximum number of MOVED or ASK redirects to follow. More than a few mean that no node has the key. */
const hopsMax = 5;

/** Connections to one Redis database: one for a standalone server, or one per node for a Redis Cluster. */
export class RedisLink {
  readonly #owners: SlotOwners;
  readonly #dial: (address: string) => Promise<Connection>;
  readonly #connections = new Map<string, Promise<Connection>>();

  constructor(owners: SlotOwners, dial: (address: string) => Promise<Connection>) {
    this.#owners = owners;
    this.#dial = dial;
  }

  /** Sends a command to the node that owns its key, which is the first Buffer argument. */
  async ask(words: readonly RequestArgument[]): Promise<Reply> {
    const key = words.find((word) => Buffer.isBuffer(word));
    let to = key === undefined ? this.#owners.home : this.#owners.of(key as Buffer);
    let isAsking = false;
    for (let hops = 0; ; hops++) {
      const reply = await this.askNode(to, words, isAsking);
      const redirection = reply instanceof ReplyError ? this.#owners.redirect(reply.message) : undefined;
      if (redirection === undefined || hops === hopsMax) return reply;
      ({ to, isAsking } = redirection);
    }
  }

  async askNode(address: string, words: readonly RequestArgument[], isAsking = false): Promise<Reply> {
    let connection = this.#connections.get(address);
    if (connection === undefined) {
      connection = this.#dial(address);
      this.#connections.set(address, connection);
    }
    const open = await connection;
    if (!isAsking) return open.call(words);
    const [, reply] = await Promise.all([open.call(["ASKING"]), open.call(words)]);
    return reply;
  }
}
