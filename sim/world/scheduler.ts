import { assert } from "../../src/base/assert.ts";
import { drainMicrotasks, inOwnTurn } from "./microtasks.ts";
import type { Trace } from "./trace.ts";

/** A task scheduled at a simulated time. */
export interface SimEvent {
  atMs: number;
  /** A sequence number. Events at the same time run in the order in which they were scheduled. */
  number: number;
  readonly task: () => void;
  /** The event's owner. An event without one runs regardless of what happens to any process. */
  readonly owner: EventOwner | undefined;
  isCancelled: boolean;
}

/** The owner of an event, which may be dead or paused when the event is due. */
export interface EventOwner {
  /** Whether to run the event now. A paused owner keeps it and reschedules it later. */
  accepts(event: SimEvent): boolean;
}

/**
 * Virtual time, in ms from 0, with one event queue ordered by (time, number). All simulated code runs inside
 * events, and all microtasks are drained before the next event, so a run depends only on the queue's
 * contents.
 */
export class Scheduler {
  nowMs = 0;
  /** The number of events that have run. */
  events = 0;
  readonly #trace: Trace;
  /** A binary min-heap, in which the parent of index i is at i / 2. Index 0 is unused. */
  readonly #heap: SimEvent[] = [sentinel];
  #number = 0;
  #isRunning = false;

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  /** Schedules a task. It never runs if its owner is dead by then. */
  after(delayMs: number, task: () => void, owner?: EventOwner): SimEvent {
    return this.at(this.nowMs + delayMs, task, owner);
  }

  at(atMs: number, task: () => void, owner?: EventOwner): SimEvent {
    const event: SimEvent = { atMs, number: 0, task, owner, isCancelled: false };
    this.again(event, atMs);
    return event;
  }

  /** Schedules an existing event that is not currently in the queue. */
  again(event: SimEvent, atMs: number): void {
    assert(atMs >= this.nowMs, "an event cannot be scheduled in the past");
    event.atMs = atMs;
    event.number = ++this.#number;
    this.#rise(event);
  }

  /** Runs all events due by `untilMs` and advances the time to it. Rejects if a task throws. */
  async run(untilMs: number): Promise<void> {
    await this.runUntil(never, untilMs);
    this.nowMs = Math.max(this.nowMs, untilMs);
  }

  /**
   * Runs events until `isDone`, which is checked after each one. Resolves to false if `limitMs` is reached
   * first.
   */
  runUntil(isDone: () => boolean, limitMs: number): Promise<boolean> {
    return inOwnTurn(() => {
      assert(!this.#isRunning, "the scheduler is already running");
      this.#isRunning = true;
      try {
        return this.#loop(isDone, limitMs);
      } finally {
        this.#isRunning = false;
      }
    });
  }

  #loop(isDone: () => boolean, limitMs: number): boolean {
    drainMicrotasks();
    while (!isDone()) {
      const next = this.#heap[1];
      if (next === undefined || next.atMs > limitMs) return false;
      this.#removeFirst();
      if (next.isCancelled || next.owner?.accepts(next) === false) continue;
      this.nowMs = next.atMs;
      this.events++;
      this.#trace.time(next.atMs);
      next.task();
      drainMicrotasks();
    }
    return true;
  }

  #rise(event: SimEvent): void {
    const heap = this.#heap;
    let at = heap.length;
    heap.push(event);
    for (let above = at >> 1; above > 0 && isBefore(event, heap[above]!); above = at >> 1) {
      heap[at] = heap[above]!;
      at = above;
    }
    heap[at] = event;
  }

  #removeFirst(): void {
    const heap = this.#heap;
    const event = heap.pop()!;
    const end = heap.length;
    if (end === 1) return;
    let at = 1;
    for (let below = 2; below < end; below = 2 * at) {
      if (below + 1 < end && isBefore(heap[below + 1]!, heap[below]!)) below++;
      if (isBefore(event, heap[below]!)) break;
      heap[at] = heap[below]!;
      at = below;
    }
    heap[at] = event;
  }
}

function isBefore(a: SimEvent, b: SimEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.number < b.number);
}

function never(): boolean {
  return false;
}

const sentinel: SimEvent = { atMs: 0, number: 0, task: () => {}, owner: undefined, isCancelled: true };
