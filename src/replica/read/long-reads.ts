import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { allocations } from "../../base/memory/allocations.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import type { State } from "../../engine/state/state.ts";
import { activity } from "../../platform/activity.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Origin } from "../contract.ts";
import { WaitList } from "../hold.ts";

type ReadState = Pick<State, "partlyWritten" | "limits" | "indexes">;

export interface LongReadsListener {
  /** Called before each time slice. */
  beforeTurn?(): void;
  /** Called after the last time slice of a read. */
  onAnswered?(): void;
}

/**
 * Runs time-sliced reads round-robin, for a few milliseconds per event loop iteration. A connection (origin)
 * can submit no other command while its read is running. All of them pause while a write is partly applied.
 */
export class LongReads {
  readonly #state: ReadState;
  readonly #clock: Clock;
  readonly #listener: LongReadsListener;
  readonly #running = new Map<Origin, Slice>();
  /** The bytes that each running read has allocated, and their sum. */
  readonly #allocated = new Map<Origin, number>();
  #allocatedBytes = 0;
  readonly #held: WaitList;
  #isScheduled = false;
  #isOpen = true;

  constructor(state: ReadState, clock: Clock, listener: LongReadsListener) {
    this.#state = state;
    this.#clock = clock;
    this.#listener = listener;
    this.#held = new WaitList(clock, "longRead");
  }

  has(origin: Origin): boolean {
    return this.#running.size > 0 && this.#running.has(origin);
  }

  /** Whether a read of this origin is running. If so, its next request is held until that is answered. */
  holds(origin: Origin): boolean {
    if (!this.has(origin)) return false;
    this.#held.add(origin);
    return true;
  }

  add(origin: Origin, slice: Slice): void {
    assert(!this.has(origin), "an origin has one long read at a time");
    this.#running.set(origin, slice);
    this.#continueSoon();
  }

  close(): void {
    this.#isOpen = false;
  }

  /** Completes all reads without yielding, because the data is about to be replaced. No write may be partly applied. */
  finishAll(): void {
    assert(this.#state.partlyWritten === 0 || this.isIdle, "a read does not see half of a write");
    const { indexes } = this.#state;
    indexes.mayWait = false;
    for (const [origin, slice] of this.#running) this.#run(origin, slice, Number.POSITIVE_INFINITY);
    indexes.mayWait = true;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  #count(origin: Origin, bytes: number, isDone: boolean): void {
    const before = this.#allocated.get(origin) ?? 0;
    this.#allocatedBytes += isDone ? -before : bytes;
    if (isDone) this.#allocated.delete(origin);
    else this.#allocated.set(origin, before + bytes);
  }

  #continueSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#clock.nextTurn(() => activity.during(() => this.#continue()));
  }

  #continue(): void {
    this.#isScheduled = false;
    const [first] = this.#running;
    if (!this.#isOpen || first === undefined) return;
    if (this.#state.partlyWritten !== 0) {
      this.#clock.after(limits.readMsPerTurn, () => this.#continueSoon());
      return;
    }
    this.#listener.beforeTurn?.();
    this.#run(...first, this.#clock.monotonicMs() + limits.readMsPerTurn);
    if (this.#running.size === 0) return;
    if (this.#state.indexes.isWaiting) this.#clock.after(memoryPollMs, () => this.#continueSoon());
    else this.#continueSoon();
  }

  /** Continues one read until the monotonic time `untilMs`. */
  #run(origin: Origin, slice: Slice, untilMs: number): void {
    const bytesBefore = allocations.bytes;
    const isAborted = origin.isGone || origin.abortsRead?.() === true;
    const { indexes } = this.#state;
    indexes.isWaiting = false;
    let isDone = slice(isAborted) || isAborted;
    while (!isDone && !indexes.isWaiting && this.#clock.monotonicMs() < untilMs) isDone = slice();
    this.#count(origin, allocations.bytes - bytesBefore, isDone);
    // Reads that take turns hold their memory at the same time, so above a share of the budget one finishes first.
    if (isDone || this.#allocatedBytes < this.#state.limits.workingBytesMax / 4) this.#running.delete(origin);
    if (!isDone) this.#running.set(origin, slice);
    if (isDone) this.#listener.onAnswered?.();
    if (origin.isGone) return;
    if (!isDone) {
      origin.progressed();
      return;
    }
    origin.answered();
    this.#held.release(origin);
  }
}

/** The pause after a query has found that it must wait for memory. */
const memoryPollMs = 1;
