import { PushMessage } from "../../protocol/push-message.ts";
import type { ServerContext } from "../context.ts";

const changed = PushMessage.fromArray(Buffer.from("*1\r\n$8\r\ntopology\r\n"));

/**
 * Tells the clients that have sent KVORUM STATUS NOTIFY when the members or slots of this shard change. Rebalances
 * can replace every member that a client knows between two of its periodic refreshes.
 */
export class TopologyPushes {
  readonly #server: ServerContext;
  #configurationIndex: number | undefined;
  #lastSlot = 0;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  tick(): void {
    const { replica, clients } = this.#server;
    const [index, { last }] = [replica.status?.configurationIndex, replica.store.shard.ownership];
    if (index === this.#configurationIndex && last === this.#lastSlot) return;
    [this.#configurationIndex, this.#lastSlot] = [index, last];
    for (const client of clients.values())
      if (client.state.followsTopology && client.out.protocol === 3) client.push(changed);
  }
}
