import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import { SnapshotImageHash } from "./image-hash.ts";

export interface BackgroundHashParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Hashes a point-in-time view of the state in slices of 1 ms. Until hashing ends, writes must retain the old
 * versions of what they change, so the pause between slices depends on the load:
 *
 * - Light write load: limits.stateHashQuietPauseMs.
 * - Heavy write load: limits.stateHashBusyPauseMs.
 * - Old versions are accumulating, or a snapshot is waiting: one event loop iteration.
 */
export class BackgroundHash {
  /** Resolves with the hash, or with "" if it was cancelled. */
  readonly result: Promise<string>;
  /** Total time spent hashing, excluding pauses. */
  costMs = 0;
  /** Why hashing failed; undefined if it succeeded, is still running or was stopped with `cancel`. */
  failure: string | undefined;
  readonly #parts: BackgroundHashParts;
  readonly #hash: SnapshotImageHash;
  #resolve: (hash: string) => void = () => {};
  #timer: Timer | undefined;
  #isUrgent = false;
  /** The engine's revision at the previous slice. */
  #revision: number;

  /**
   * Must be called between two log entries, while the engine has no other point-in-time view (`SnapshotImage`) open.
   */
  constructor(parts: BackgroundHashParts) {
    this.#parts = parts;
    this.#revision = parts.engine.revision;
    this.#hash = new SnapshotImageHash(parts.engine);
    this.result = new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#continueAfter(0);
  }

  /** Finishes without further pauses. */
  hurry(): void {
    this.#isUrgent = true;
    if (this.#timer !== undefined) this.#continueAfter(0);
  }

  cancel(): void {
    this.#end("");
  }

  #continueAfter(pauseMs: number): void {
    const { clock } = this.#parts;
    this.#timer?.cancel();
    this.#timer = pauseMs > 0 ? clock.after(pauseMs, () => this.#continue()) : undefined;
    if (pauseMs === 0) clock.nextTurn(() => this.#continue());
  }

  #continue(): void {
    const { engine, logger } = this.#parts;
    const { image } = this.#hash;
    if (engine.image !== image || image.pendingBytes > limits.imagePendingBytesMax) {
      this.failure = "the data changed faster than it could be hashed";
      this.cancel();
      return;
    }
    try {
      const hash = this.#slice();
      if (hash === undefined) this.#continueAfter(this.#nextPauseMs());
      else this.#end(hash);
    } catch (error) {
      this.failure = String(error);
      logger.error(
        `state check: this member's state cannot be hashed (${String(error)}): replace the member`,
      );
      this.cancel();
    }
  }

  #slice(): string | undefined {
    const { clock } = this.#parts;
    const startMs = clock.monotonicMs();
    let hash: string | undefined;
    let elapsedMs = 0;
    for (
      let left = stepsPerSliceMax;
      left > 0 && hash === undefined && elapsedMs < limits.imageMsPerTurn;
      left--
    ) {
      hash = this.#hash.step();
      elapsedMs = clock.monotonicMs() - startMs;
    }
    this.costMs += Math.min(elapsedMs, sliceMsMax);
    return hash;
  }

  #nextPauseMs(): number {
    const { revision } = this.#parts.engine;
    const writes = revision - this.#revision;
    this.#revision = revision;
    if (this.#isUrgent || this.#hash.image.heldBytes > limits.stateHashHeldBytes) return 0;
    return writes > busyWrites ? limits.stateHashBusyPauseMs : limits.stateHashQuietPauseMs;
  }

  #end(hash: string): void {
    const { image } = this.#hash;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#parts.engine.image === image) image.close();
    this.#resolve(hash);
  }
}

/**
 * Maximum calls of `SnapshotImageHash.step` per time slice, so that a slice ends even if the clock does not advance.
 */
const stepsPerSliceMax = 100;
/**
 * Maximum time counted toward `costMs` for one slice. A longer slice was interrupted, for example by SIGSTOP.
 * Counting all of it would delay the next state check, whose interval grows with the cost.
 */
const sliceMsMax = 5;
/** Number of writes between two slices above which the write load counts as heavy. */
const busyWrites = 100;
