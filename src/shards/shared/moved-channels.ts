import { keySlot } from "../../protocol/key-slot.ts";
import { PushMessage } from "../../protocol/push-message.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

/**
 * Ends the subscriptions of Redis Cluster clients to shard channels whose slots have moved. As in Redis, the
 * client gets a `sunsubscribe` message, upon which it subscribes at the new owner.
 */
export class MovedChannels implements ShardTask {
  readonly #parts: ShardParts;
  /** The last slot of this shard at the last tick. Its first slot never changes. */
  #lastSlot: number;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    this.#lastSlot = parts.own.state.ownership.last;
  }

  tick(): void {
    const { own, server } = this.#parts;
    const { last } = own.state.ownership;
    if (last === this.#lastSlot) return;
    this.#lastSlot = last;
    for (const client of server.clients.values()) {
      const { subscriptions, hasClusterSemantics } = client.state;
      if (subscriptions === undefined || !hasClusterSemantics) continue;
      for (const name of subscriptions.names("shard")) {
        if (keySlot(Buffer.from(name, "latin1")) <= last) continue;
        subscriptions.remove("shard", name);
        client.push(unsubscribed(name, subscriptions.countOf("shard")));
      }
    }
  }
}

function unsubscribed(name: string, remaining: number): PushMessage {
  const text = `*3\r\n$12\r\nsunsubscribe\r\n$${name.length}\r\n${name}\r\n:${remaining}\r\n`;
  return PushMessage.fromArray(Buffer.from(text, "latin1"));
}
