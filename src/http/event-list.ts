import { limits } from "../base/limits.ts";
import type { Clock } from "../platform/clock.ts";
import type { ClusterEvent } from "./api.ts";

export type NewEvent = Omit<ClusterEvent, "number" | "atMs">;

/**
 * A bounded list of recent cluster events. A recurring event is stored once, with the time of its latest
 * occurrence.
 */
export class EventList {
  readonly #clock: Clock;
  /** The events by key, in chronological order. */
  readonly #all = new Map<string, ClusterEvent>();
  #last = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The sequence number of the latest event. */
  get last(): number {
    return this.#last;
  }

  get(key: string): ClusterEvent | undefined {
    return this.#all.get(key);
  }

  /** Returns the events with a sequence number greater than `number`, oldest first. */
  since(number: number): ClusterEvent[] {
    return [...this.#all.values()].filter((one) => one.number > number);
  }

  record(event: NewEvent): void {
    this.#all.delete(event.key);
    this.#all.set(event.key, { ...event, number: ++this.#last, atMs: this.#clock.wallMs() });
    for (const oldest of this.#all.keys()) {
      if (this.#all.size <= limits.httpEventsMax) break;
      this.#all.delete(oldest);
    }
  }
}
