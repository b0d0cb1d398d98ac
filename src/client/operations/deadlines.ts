import type { Clock, Timer } from "../../platform/clock.ts";

/** An item with a deadline. The fields form an intrusive linked list and are used only by `Deadlines`. */
export abstract class Expirable {
  /** The deadline, in monotonic ms. */
  deadlineMs = 0;
  before: Expirable | undefined;
  after: Expirable | undefined;
  /** The list that contains this item, if any. */
  line: Line | undefined;

  /** Called when the deadline has passed, after removal from the list. */
  abstract expire(): void;
}

interface Line {
  first: Expirable | undefined;
  last: Expirable | undefined;
}

/** How often the deadlines are checked. */
const tickMs = 20;

/**
 * Tracks many deadlines with one timer, which runs only while there are any. Items with the same timeout
 * share a doubly linked list in deadline order, so only the head of each list is checked. A finished item can
 * be removed from anywhere in its list. For example, with two timeouts:
 *
 *     1000 ms   first ⇄ … ⇄ last
 *     5000 ms   first ⇄ … ⇄ last
 *
 * Timeouts are rounded up by less than 1/16, which keeps the number of lists small even if callers use many
 * different timeouts.
 */
export class Deadlines {
  readonly #clock: Clock;
  readonly #stayAwake: (() => Timer) | undefined;
  readonly #lines = new Map<number, Line>();
  #timer: Timer | undefined;
  #awake: Timer | undefined;
  #nowMs = 0;
  #count = 0;

  /** `stayAwake` starts a timer that keeps the process alive while there are deadlines. */
  constructor(clock: Clock, stayAwake?: () => Timer) {
    this.#clock = clock;
    this.#stayAwake = stayAwake;
  }

  /** The time at the last tick. It is up to date only while there are deadlines. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Returns all items that are being tracked. */
  all(): Expirable[] {
    const all: Expirable[] = [];
    for (const { first } of this.#lines.values()) {
      for (let item = first; item !== undefined; item = item.after) all.push(item);
    }
    return all;
  }

  /** Adds an item that expires after `ttlMs` milliseconds, or never if that is Infinity. */
  add(item: Expirable, ttlMs: number): void {
    const rounded = roundedUp(ttlMs);
    let line = this.#lines.get(rounded);
    if (line === undefined) {
      line = { first: undefined, last: undefined };
      this.#lines.set(rounded, line);
    }
    this.#nowMs = this.#clock.monotonicMs();
    this.#run();
    item.deadlineMs = this.#nowMs + rounded;
    item.line = line;
    item.before = line.last;
    item.after = undefined;
    if (line.last === undefined) line.first = item;
    else line.last.after = item;
    line.last = item;
    this.#count++;
  }

  /** Removes an item. Does nothing if it is in no list. */
  remove(item: Expirable): void {
    const { line, before, after } = item;
    if (line === undefined) return;
    if (before === undefined) line.first = after;
    else before.after = after;
    if (after === undefined) line.last = before;
    else after.before = before;
    item.line = undefined;
    item.before = undefined;
    item.after = undefined;
    this.#count--;
  }

  #run(): void {
    if (this.#timer !== undefined) return;
    this.#timer = this.#clock.every(tickMs, () => this.#tick());
    this.#awake = this.#stayAwake?.();
  }

  /**
   * Defers the deadline check until after the next I/O poll. If the process was busy, a reply may have
   * arrived in time but still be unread.
   */
  #tick(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#nowMs = nowMs;
    this.#clock.nextTurn(() => this.#expire(nowMs));
  }

  #expire(nowMs: number): void {
    for (const line of this.#lines.values()) {
      for (let { first } = line; first !== undefined && first.deadlineMs <= nowMs; first = line.first) {
        this.remove(first);
        first.expire();
      }
    }
    if (this.#count > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#awake?.cancel();
  }
}

/** Rounds `ms` up to five significant bits, which adds less than 1/16. */
function roundedUp(ms: number): number {
  if (ms === Number.POSITIVE_INFINITY) return ms;
  const whole = Math.max(1, Math.ceil(ms));
  const step = Math.max(1, 2 ** (Math.floor(Math.log2(whole)) - 4));
  return Math.ceil(whole / step) * step;
}
