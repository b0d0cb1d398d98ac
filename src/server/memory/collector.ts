import { limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { HostProcess } from "../../platform/process.ts";

/**
 * Runs the garbage collector when the process nears its container's memory limit. V8 decides by the size of
 * its heap, which is small here, and lets a hundred MiB or more of unreachable buffers accumulate.
 */
export class Collector {
  readonly #process: HostProcess;
  readonly #clock: Clock;
  readonly #containerBytes: number;
  /** The lowest amount of allocated memory since the last collection. Only the excess can be new garbage. */
  #floorBytes = 0;
  #timer: Timer | undefined;

  constructor(process: HostProcess, clock: Clock, containerBytes: number) {
    this.#process = process;
    this.#clock = clock;
    this.#containerBytes = containerBytes;
    if (containerBytes < Number.POSITIVE_INFINITY) this.#check();
  }

  close(): void {
    this.#timer?.cancel();
  }

  #check(): void {
    const { heap } = this.#process;
    if (heap === undefined) return;
    const headroomBytes = this.#containerBytes * limits.containerCollectShare - this.#process.residentBytes();
    const allocatedBytes = heap.allocatedBytes();
    this.#floorBytes = Math.min(this.#floorBytes, allocatedBytes);
    const stepBytes = Math.max(this.#containerBytes, limits.containerBytesSafe) * limits.containerBufferShare;
    const untilStepBytes = this.#floorBytes + stepBytes - allocatedBytes;
    const leftBytes = Math.max(headroomBytes, untilStepBytes);
    if (leftBytes <= 0) {
      heap.collect();
      this.#floorBytes = heap.allocatedBytes();
    }
    const delayMs = Math.min(Math.max(leftBytes / growthBytesPerMs, checkMsMin), checkMsMax);
    this.#timer = this.#clock.after(delayMs, () => this.#check());
  }
}

/** The fastest rate at which a node allocates memory, which decides how soon the next check is needed. */
const growthBytesPerMs = 1_048_576;
const checkMsMin = 5;
const checkMsMax = 1_000;
