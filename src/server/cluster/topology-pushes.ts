import { PushMessage } from "../../protocol/push-message.ts";
import type { ServerContext } from "../context.ts";

const changed = PushMessage.fromArray(Buffer.from("*1\r\n$8\r\ntopology\r\n"));
/** The delay after a split. Otherwise all clients would connect to the new shard while it serves the paused commands. */
const splitDelayMs = 500;
/** After a split, the clients are told in this many groups, one per tick, so that they do not all connect at once. */
const splitGroups = 7;

/**
 * Tells the clients that have sent HELLO with TOPOLOGY, or KVORUM STATUS NOTIFY, when the members or slots of this shard change. Rebalances
 * can replace every member that a client knows between two of its periodic refreshes.
 */
export class TopologyPushes {
  readonly #server: ServerContext;
  #configurationIndex: number | undefined;
  #lastSlot = 0;
  #isDue = false;
  #notBeforeMs = 0;
  /** The number of groups that have not been told of the last split. */
  #groupsLeft = 0;

  constructor(server: ServerContext) {
    this.#server = server;
  }

  tick(): void {
    const { replica, clients, clock } = this.#server;
    const [index, { last }] = [replica.status?.configurationIndex, replica.store.shard.ownership];
    if (last < this.#lastSlot) {
      this.#notBeforeMs = clock.monotonicMs() + splitDelayMs;
      this.#groupsLeft = splitGroups;
    }
    this.#isDue ||= index !== this.#configurationIndex || last !== this.#lastSlot;
    [this.#configurationIndex, this.#lastSlot] = [index, last];
    if (!(this.#isDue || this.#groupsLeft > 0) || clock.monotonicMs() < this.#notBeforeMs) return;
    const first = Math.max(0, this.#groupsLeft - 1);
    for (const client of clients.values()) {
      const group = client.state.id % splitGroups;
      // A further change also goes to the groups that have been told already.
      const isTold = this.#isDue ? group >= first : group === first;
      if (isTold && client.state.followsTopology && client.out.protocol === 3) client.push(changed);
    }
    this.#groupsLeft = first;
    this.#isDue = false;
  }
}
