import { PushMessage } from "../../protocol/push-message.ts";
import type { ServerContext } from "../context.ts";

const changed = PushMessage.fromArray(Buffer.from("*1\r\n$8\r\ntopology\r\n"));
/** The delay after a split. Otherwise all clients would connect to the new shard while it serves the paused commands. */
const splitDelayMs = 500;

/**
 * Tells the clients that have sent KVORUM STATUS NOTIFY when the members or slots of this shard change. Rebalances
 * can replace every member that a client knows between two of its periodic refreshes.
 */
export class TopologyPushes {
  readonly #server: ServerContext;
  #configurationIndex: number | undefined;
  #lastSlot = 0;
  #isDue = false;
  #notBeforeMs = 0;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  tick(): void {
    const { replica, clients, clock } = this.#server;
    const [index, { last }] = [replica.status?.configurationIndex, replica.store.shard.ownership];
    if (last < this.#lastSlot) this.#notBeforeMs = clock.monotonicMs() + splitDelayMs;
    this.#isDue ||= index !== this.#configurationIndex || last !== this.#lastSlot;
    [this.#configurationIndex, this.#lastSlot] = [index, last];
    if (!this.#isDue || clock.monotonicMs() < this.#notBeforeMs) return;
    this.#isDue = false;
    for (const client of clients.values())
      if (client.state.followsTopology && client.out.protocol === 3) client.push(changed);
  }
}
