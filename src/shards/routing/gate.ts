import type { Connection } from "../../server/connection/connection.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

const notServed =
  "CLUSTERDOWN this shard has not been able to serve these slots for the whole write timeout: this was not applied, try again";

/** Holds connections while this member may not serve their next command, and wakes them when that may have changed. */
export class Gate implements ShardTask {
  /** The number of freezes that this member has applied since it started. */
  freezes = 0;
  readonly #parts: ShardParts;
  /** When each connection was first held. */
  readonly #held = new Map<Connection, number>();
  #frozenTicket = 0;

  constructor(parts: ShardParts) {
    const { own, server } = parts;
    this.#parts = parts;
    own.state.listen(() => {
      const { split } = own.state.ownership;
      if (split?.founders === undefined || split.ticket === this.#frozenTicket) return;
      this.#frozenTicket = split.ticket;
      this.freezes++;
      // This member will not see the changes of the moved keys, so no client may keep them cached.
      server.replica.store.events.onEmptyFlush?.();
    });
  }

  /** Holds a connection's command, and returns false. After the write timeout it returns an error instead. */
  hold(connection: Connection): false | string {
    const { clock, settings } = this.#parts.server;
    const sinceMs = this.#held.get(connection) ?? clock.monotonicMs();
    this.#held.set(connection, sinceMs);
    if (clock.monotonicMs() - sinceMs > settings.writeTimeoutMs) return notServed;
    connection.waitForDrain();
    return false;
  }

  tick(): void {
    if (this.#held.size === 0) return;
    const { own } = this.#parts;
    const isOpen = own.isCurrent && own.state.ownership.split?.founders === undefined;
    for (const connection of this.#held.keys()) {
      if (isOpen || connection.isGone) this.#held.delete(connection);
      connection.drain();
    }
  }
}
