import type { Engine } from "../../engine/engine.ts";
import type { Request } from "../contract.ts";
import type { Departures } from "../waiting/departures.ts";
import { limitDatabases, limitScripts } from "./script-limits.ts";
import { SubscriberUpdates, type SubscriberUpdatesParts, selectCounts } from "./subscriber-updates.ts";
import type { WriteQueue } from "./write-queue.ts";

/** Adds the internal commands on which the result of a client's write depends to the open batch, ahead of that write. */
export class EntryPrefix {
  readonly #engine: Engine;
  readonly #queue: WriteQueue;
  readonly #departures: Departures;
  readonly #subscriberUpdates: SubscriberUpdates;

  constructor(parts: SubscriberUpdatesParts, departures: Departures) {
    this.#engine = parts.engine;
    this.#queue = parts.queue;
    this.#departures = departures;
    this.#subscriberUpdates = new SubscriberUpdates(parts);
  }

  /** Logs the changed subscriptions of this member, which only scripts can see. Returns false if the script must be held. */
  addSubscriptions(request: Request, quorum: number): boolean {
    return this.#subscriberUpdates.precede(request, quorum);
  }

  /**
   * Logs the disconnects of blocked clients. The write must not be held if they fill the batch, because every batch
   * repeats them until they are applied.
   */
  addDepartures(quorum: number): void {
    const queue = this.#queue;
    const hasCapacity = queue.accepts(quorum);
    this.#departures.report();
    // The report may have begun the batch with the default quorum. Restore the quorum of the client's write.
    if (hasCapacity && queue.open.writes > 0) queue.open.writeQuorum = quorum;
  }

  /**
   * Adds the memory limits and the subscriber counts that last until the end of the entry. The write must follow directly,
   * even if they fill the batch, because they would fill the next one too. So check the queue's capacity first.
   */
  addSettings(
    request: Pick<Request, "command" | "args" | "db" | "origin">,
    quorum: number,
    mayRunScript: boolean,
  ): void {
    limitScripts(this.#engine, this.#queue, request, quorum);
    limitDatabases(this.#engine, this.#queue, request, quorum);
    if (mayRunScript) selectCounts(this.#engine, this.#queue, quorum);
  }
}
