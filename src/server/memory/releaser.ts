import { releaseScratch } from "../../base/memory/scratch.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Heap } from "../../platform/process.ts";
import type { Replica } from "../../replica/contract.ts";

/**
 * Returns the memory of deleted data to the system. That takes a garbage collection, which V8 does not start
 * while the node allocates little.
 */
export class Releaser {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #heap: Heap | undefined;
  #dueMs: number;
  /** Whether MEMORY PURGE has found deleted collections that are still being freed. */
  #isPurging = false;
  #isDefragmenting = false;

  constructor(replica: Replica, clock: Clock, heap: Heap | undefined) {
    this.#replica = replica;
    this.#clock = clock;
    this.#heap = heap;
    this.#dueMs = clock.monotonicMs() + intervalMs;
  }

  /** Executes MEMORY PURGE. */
  purge(): void {
    this.#isPurging = this.#replica.store.eviction.hasGarbage;
    // V8 frees buffers in the background. A second collection waits for that.
    if (this.#release()) this.#heap?.collect();
  }

  /** Frees deleted collections, for a limited time, so that INFO no longer reports them. It is allowed during a command. */
  collectGarbage(): void {
    const { store, availability } = this.#replica;
    for (let steps = 0; steps < garbageStepsMax && availability.hasData; steps++)
      if (!store.eviction.collectGarbage()) return;
  }

  /** Whether the next tick has work to continue. */
  get isBusy(): boolean {
    return this.#isPurging || this.#isDefragmenting;
  }

  /** `isUrgent` means that the memory of deleted data threatens to exhaust the container. */
  tick(isUrgent: boolean): void {
    if (!this.#replica.availability.hasData) return;
    releaseScratch();
    const { eviction } = this.#replica.store;
    const nowMs = this.#clock.monotonicMs();
    // Defragmentation is paced by writes, and would take minutes without them.
    const factor = isUrgent ? urgentFactor : 1;
    for (let steps = 0; steps < factor * tidyStepsMax; steps++) {
      this.#isDefragmenting = eviction.tidy();
      if (isUrgent) eviction.dropSpares();
      if (!this.#isDefragmenting || this.#clock.monotonicMs() - nowMs >= factor * tidyMsMax) break;
    }
    if (nowMs < this.#dueMs && (!this.#isPurging || eviction.hasGarbage)) return;
    this.#dueMs = nowMs + intervalMs;
    this.#isPurging = false;
    this.#release();
  }

  #release(): boolean {
    const isReleased = this.#replica.store.eviction.releaseFreed(freedBytesMin);
    if (isReleased) this.#heap?.collect();
    return isReleased;
  }
}

/** The most steps for which INFO waits until deleted collections are freed. They free 400 MB in about 20 ms. */
const garbageStepsMax = 100;
/** A collection blocks the node for tens of milliseconds, so it runs rarely, and only for a noticeable amount. */
const intervalMs = 20_000;
const freedBytesMin = 8_388_608;
/** The limits of the background work in a tick of 100 ms. A step moves up to 64 records. */
const tidyStepsMax = 200;
const tidyMsMax = 2;
const urgentFactor = 12;
