import { limits } from "../../base/limits.ts";
import { allocations } from "../../base/memory/allocations.ts";
import { releaseScratch } from "../../base/memory/scratch.ts";
import { clearViewCache } from "../../base/words.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { HostProcess } from "../../platform/process.ts";

/**
 * Runs the garbage collector when the process nears its container's memory limit. V8 decides by the size of
 * its heap, which is small here, and lets a hundred MiB or more of unreachable buffers accumulate.
 */
export class Collector {
  readonly #process: HostProcess;
  readonly #clock: Clock;
  /** Called before each collection, possibly during a command, to release pooled memory. */
  beforeCollecting: (() => void) | undefined;
  /** Called after each collection, possibly during a command. Returns true if it has released more memory. */
  onCollected: (() => boolean) | undefined;
  containerBytes: number;
  /** The lowest amount of allocated memory since the last collection. Only the excess can be new garbage. */
  #floorBytes = 0;
  #timer: Timer | undefined;

  constructor(process: HostProcess, clock: Clock, containerBytes: number) {
    this.#process = process;
    this.#clock = clock;
    this.containerBytes = containerBytes;
    if (containerBytes === Number.POSITIVE_INFINITY || process.heap === undefined) return;
    if (containerBytes <= smallContainerBytes) allocations.allocateReleasable = process.heap.allocate;
    allocations.listeners.add(this.#collectIfNeeded);
    this.#check();
  }

  close(): void {
    allocations.listeners.delete(this.#collectIfNeeded);
    this.#timer?.cancel();
  }

  #check(): void {
    const delayMs = Math.min(Math.max(this.#collectIfNeeded(0) / growthBytesPerMs, checkMsMin), checkMsMax);
    this.#timer = this.#clock.after(delayMs, () => {
      releaseScratch();
      this.#check();
    });
  }

  /** Collects garbage if `wantedBytes` more would be near the limit. Returns the bytes left until then. */
  readonly #collectIfNeeded = (wantedBytes: number): number => {
    const heap = this.#process.heap!;
    const headroomBytes = this.containerBytes * limits.containerCollectShare - this.#process.residentBytes();
    const allocatedBytes = heap.allocatedBytes();
    this.#floorBytes = Math.min(this.#floorBytes, allocatedBytes);
    const stepBytes = Math.max(this.containerBytes, limits.containerBytesSafe) * limits.containerBufferShare;
    const untilStepBytes = this.#floorBytes + stepBytes - allocatedBytes;
    // Recent buffers of this size may not be resident yet, and more copies of a large value usually follow.
    const leftBytes = Math.max(headroomBytes - 2 * wantedBytes, untilStepBytes) - wantedBytes;
    if (leftBytes <= 0) {
      clearViewCache();
      this.beforeCollecting?.();
      heap.collect();
      if (this.onCollected?.()) heap.collect();
      this.#floorBytes = heap.allocatedBytes();
    }
    return leftBytes;
  };
}

/** The fastest rate at which a node allocates memory, which decides how soon the next check is needed. */
const growthBytesPerMs = 1_048_576;
/** In a larger container, the memory that the allocator retains matters less than the speed of reusing it. */
const smallContainerBytes = 2 * 2 ** 30;
const checkMsMin = 5;
const checkMsMax = 1_000;
