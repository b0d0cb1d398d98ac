import type { Reply } from "../../src/protocol/reply.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";
import type { Address } from "./link.ts";

/** One for each member of a cluster. */
const subscribers = 3;

/** Clients that subscribe to a channel and to the shard channel of the same name. */
export class Subscribers {
  readonly #clients: readonly RawClient[];

  private constructor(clients: readonly RawClient[]) {
    this.#clients = clients;
  }

  /** Resolves when every server knows of all subscribers. */
  static async open(addresses: readonly Address[], channel: string): Promise<Subscribers> {
    const clients: RawClient[] = [];
    for (let i = 0; i < subscribers; i++) {
      const { host, port } = addresses[i % addresses.length]!;
      const client = await RawClient.connect(port, host);
      await client.call("SUBSCRIBE", channel);
      await client.call("SSUBSCRIBE", channel);
      clients.push(client);
    }
    for (const { host, port } of addresses) {
      using observer = await RawClient.connect(port, host);
      for (const question of ["NUMSUB", "SHARDNUMSUB"])
        await until(
          async () =>
            String(await observer.call("PUBSUB", question, channel)) === `${channel},${subscribers}`,
          0,
        );
    }
    return new Subscribers(clients);
  }

  /**
   * The new messages of each subscriber. Waits for `least` of them, which may be in flight between members.
   */
  received(least: number): Promise<Reply[][]> {
    return Promise.all(
      this.#clients.map(async (client) => [...(await client.replies(least)), ...(await messagesOf(client))]),
    );
  }

  [Symbol.dispose](): void {
    for (const client of this.#clients) client[Symbol.dispose]();
  }
}

/** All messages that the server has sent to a subscriber by now. */
export async function messagesOf(subscriber: RawClient): Promise<Reply[]> {
  const messages: Reply[] = [];
  for (let next = await subscriber.call("PING"); String(next) !== "pong,"; next = await subscriber.reply())
    messages.push(next);
  return messages;
}
