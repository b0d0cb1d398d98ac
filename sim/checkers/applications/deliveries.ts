import { type Checker, type Violation, Violations } from "../checker.ts";

/** The delivery of a stream entry to a consumer. Times are simulator time in ms. */
export interface Delivery {
  readonly who: string;
  /** When the request was sent, and when the entry arrived. */
  readonly startMs: number;
  readonly endMs: number;
  /**
   * The minimum idle time with which the entry was claimed from another consumer, or undefined for a first
   * delivery.
   */
  readonly idleMs: number | undefined;
}

interface Entry {
  readonly deliveries: Delivery[];
  /** When a consumer learned that its acknowledgement of the entry had succeeded. */
  doneMs: number;
  doneBy: string | undefined;
}

/** The state of a consumer group at the end of a run. */
export interface GroupState {
  /** The entries after the last one that was delivered. */
  readonly left: readonly string[];
  /** The entries that were delivered but not acknowledged. */
  readonly pending: readonly string[];
}

/**
 * The fraction of an idle time that must really have passed, allowing for small differences between members'
 * clocks.
 */
const accuracy = 0.8;

/**
 * Checks that within a consumer group, each stream entry has one owner until another claims it. Entries are
 * identified by value.
 */
export class DeliveryChecker implements Checker {
  readonly name = "deliveries";
  readonly #areClocksRight: boolean;
  readonly #violations: Violations = new Violations(this.name);
  readonly #entries: Map<string, Entry> = new Map();
  readonly #added: Set<string> = new Set();
  /** Entries for which a consumer sent an acknowledgement, whose outcome may be unknown. */
  readonly #given: Set<string> = new Set();

  constructor(areClocksRight: boolean) {
    this.#areClocksRight = areClocksRight;
  }

  /** Records an entry whose XADD was acknowledged. */
  added(value: string): void {
    this.#added.add(value);
  }

  delivered(value: string, delivery: Delivery): void {
    const entry = this.#entryOf(value);
    const { who, startMs, endMs, idleMs } = delivery;
    // A delayed delivery may predate one that another consumer has already received.
    const last = entry.deliveries.findLast((one) => one.endMs <= startMs);
    const first = entry.deliveries.find((one) => one.idleMs === undefined);
    if (idleMs === undefined && first !== undefined)
      this.#add(`${value} is new to ${who}, and was new to ${first.who}`);
    if (startMs > entry.doneMs) this.#add(`${value} comes to ${who}, and ${entry.doneBy} was done with it`);
    if (idleMs !== undefined && last !== undefined && this.#areClocksRight) {
      const passedMs = endMs - last.startMs;
      if (passedMs < accuracy * idleMs)
        this.#add(`${value} went from ${last.who} to ${who} after ${passedMs} ms instead of ${idleMs}`);
    }
    entry.deliveries.push(delivery);
  }

  /** Records that a consumer is sending the acknowledgement of an entry. */
  finishes(value: string): void {
    this.#given.add(value);
  }

  /** Records that a consumer's acknowledgement succeeded. */
  done(value: string, who: string, nowMs: number): void {
    const entry = this.#entryOf(value);
    if (entry.doneBy !== undefined) this.#add(`${value} was done with by ${entry.doneBy} and by ${who}`);
    entry.doneMs = Math.min(entry.doneMs, nowMs);
    entry.doneBy = who;
  }

  judge({ left, pending }: GroupState): void {
    const there = new Set([...left, ...pending]);
    for (const value of this.#added)
      if (!there.has(value) && !this.#given.has(value))
        this.#add(`${value} is nobody's, and nobody was done with it`);
    for (const value of pending) {
      const who = this.#entries.get(value)?.doneBy;
      if (who !== undefined) this.#add(`${value} waits to be done with, and ${who} was`);
    }
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }

  #entryOf(value: string): Entry {
    const entry = this.#entries.get(value) ?? {
      deliveries: [],
      doneMs: Number.POSITIVE_INFINITY,
      doneBy: undefined,
    };
    this.#entries.set(value, entry);
    return entry;
  }

  #add(text: string): void {
    this.#violations.add(`${text}.`);
  }
}
