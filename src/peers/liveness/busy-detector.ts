/** What the liveness thread can see of the main thread. */
export interface Sample {
  /** A number that changes with each Raft tick. */
  readonly ticks: number;
  /** A number that changes whenever a command begins; 0 outside commands. */
  readonly command: number;
  /** The time after which a command counts as hung. */
  readonly commandMsMax: number;
}

/**
 * A thread that has not ticked for this multiple of `commandMsMax` counts as hung, even if it keeps starting
 * new commands.
 */
const consecutiveCommandsMax = 4;

/** Decides from periodic samples whether the main thread is busy, as opposed to responsive or hung. */
export class BusyDetector {
  #last: Sample | undefined;
  /** When the current command was first seen. */
  #sinceMs = 0;
  /** When a new tick was last seen. */
  #tickedMs = 0;

  /**
   * Returns true if the main thread has not ticked since the last sample because it is executing a command
   * that has run for less than `commandMsMax`.
   */
  isBusy(sample: Sample, nowMs: number): boolean {
    const last = this.#last;
    this.#last = sample;
    const isBlocked = sample.ticks === last?.ticks;
    if (!isBlocked) this.#tickedMs = nowMs;
    if (nowMs - this.#tickedMs >= consecutiveCommandsMax * sample.commandMsMax) return false;
    if (!isBlocked || sample.command !== last.command) this.#sinceMs = nowMs;
    return isBlocked && sample.command !== 0 && nowMs - this.#sinceMs < sample.commandMsMax;
  }
}
