import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { allocations } from "../../base/memory/allocations.ts";
import type { Slice } from "../../engine/executor/execution.ts";
import type { Readiness } from "../../engine/indexes/indexes.ts";
import type { State } from "../../engine/state/state.ts";
import { activity } from "../../platform/activity.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Origin } from "../contract.ts";
import { loading, stopped } from "../errors.ts";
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
  /** The queries that wait for the build of an index. They share one turn, so that their number does not slow down other reads. */
  readonly #waiting = new Map<Origin, Slice>();
  /** The bytes that each running read has allocated, and their sum. */
  readonly #allocated = new Map<Origin, number>();
  #allocatedBytes = 0;
  readonly #held: WaitList;
  #isScheduled = false;
  #isOpen = true;
  #isStopping = false;

  constructor(state: ReadState, clock: Clock, listener: LongReadsListener) {
    this.#state = state;
    this.#clock = clock;
    this.#listener = listener;
    this.#held = new WaitList(clock, "longRead");
  }

  has(origin: Origin): boolean {
    return !this.isIdle && (this.#running.has(origin) || this.#waiting.has(origin));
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

  /** Makes queries fail instead of waiting for a build. */
  beginShutdown(): void {
    this.#isStopping = true;
  }

  close(): void {
    this.#isOpen = false;
  }

  /** Completes all reads without yielding, because the data is about to be replaced. Queries that wait for a build fail. */
  finishAll(): void {
    assert(this.#state.partlyWritten === 0 || this.isIdle, "a read does not see half of a write");
    for (const [origin, slice] of [...this.#running, ...this.#waiting])
      this.#run(origin, slice, Number.POSITIVE_INFINITY, this.#isStopping ? stopped : loading.everything);
  }

  get isIdle(): boolean {
    return this.#running.size === 0 && this.#waiting.size === 0;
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
    if (!this.#isOpen || this.isIdle) return;
    if (this.#state.partlyWritten !== 0) {
      this.#clock.after(limits.readMsPerTurn, () => this.#continueSoon());
      return;
    }
    this.#listener.beforeTurn?.();
    this.#runFirstOf(this.#running);
    const awaitsMemory = this.#runFirstOf(this.#waiting) === "awaitsMemory";
    if (this.isIdle) return;
    if (awaitsMemory && this.#running.size === 0)
      this.#clock.after(limits.indexPollMs, () => this.#continueSoon());
    else this.#continueSoon();
  }

  #runFirstOf([first]: ReadonlyMap<Origin, Slice>): Readiness | undefined {
    // A reply may have started a long write.
    if (first === undefined || this.#state.partlyWritten !== 0) return undefined;
    const untilMs = this.#clock.monotonicMs() + limits.readMsPerTurn;
    return this.#run(...first, untilMs, this.#isStopping ? stopped : undefined);
  }

  /** Continues one read until the monotonic time `untilMs`. With a `refusal`, it gets that error instead of waiting for a build. */
  #run(origin: Origin, slice: Slice, untilMs: number, refusal: string | undefined): Readiness {
    const isAborted = origin.isGone || origin.abortsRead?.() === true;
    let isDone = false;
    let readiness: Readiness;
    let bytes = 0;
    do {
      const bytesBefore = allocations.bytes;
      readiness = this.#state.indexes.readinessDuring(() => {
        isDone = slice(isAborted) || isAborted;
      });
      // What a build allocates belongs to its index.
      if (readiness === "ready") bytes += allocations.bytes - bytesBefore;
      else if (!isDone && refusal !== undefined) {
        isDone = slice(true);
        origin.out.error(refusal);
      }
    } while (!isDone && readiness !== "awaitsMemory" && this.#clock.monotonicMs() < untilMs);
    this.#count(origin, bytes, isDone);
    this.#waiting.delete(origin);
    // Reads that take turns hold their memory at the same time, so above a share of the budget one finishes first.
    if (isDone || readiness !== "ready" || this.#allocatedBytes < this.#state.limits.workingBytesMax / 4)
      this.#running.delete(origin);
    if (!isDone) (readiness === "ready" ? this.#running : this.#waiting).set(origin, slice);
    this.#report(origin, isDone);
    return readiness;
  }

  #report(origin: Origin, isDone: boolean): void {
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
