import { limits } from "../base/limits.ts";
import type { Engine } from "../engine/engine.ts";
import type { Readiness } from "../engine/indexes/indexes.ts";
import { activity } from "../platform/activity.ts";
import type { Clock } from "../platform/clock.ts";
import type { Condition } from "./condition.ts";

/**
 * The last phase of loading, which builds the search indexes at full speed. The member takes part in consensus and applies
 * entries meanwhile, but rejects clients (`Condition.isIndexing`).
 */
export class IndexLoader {
  readonly #engine: Engine;
  readonly #clock: Clock;
  readonly #condition: Condition;
  /** The indexes that were created up to this revision are part of the load. Later ones are built in the background. */
  #revision = 0;
  /** Whether the entries that are applied next may be older than the start of this member. */
  #isCatchingUp = true;
  #pausedSinceMs: number | undefined;
  #isScheduled = false;
  #isStopped = false;
  readonly #onLoaded: (() => void)[] = [];

  constructor(engine: Engine, clock: Clock, condition: Condition) {
    this.#engine = engine;
    this.#clock = clock;
    this.#condition = condition;
  }

  /** Makes all current indexes part of the load. */
  load(): void {
    this.#revision = this.#engine.revision;
    if (!this.#isScheduled && (this.#condition.isIndexing || this.#engine.indexes.isBuilding)) this.#turn();
  }

  /** Adds the indexes that were created while the member was down. Must be called after entries are applied, and periodically. */
  follow(isCatchingUp: boolean): void {
    if (!this.#isCatchingUp) return;
    this.#isCatchingUp = isCatchingUp;
    this.load();
  }

  /** Resolves when the running load has ended. */
  async whenLoaded(): Promise<void> {
    if (this.#isScheduled) await new Promise<void>((resolve) => this.#onLoaded.push(resolve));
  }

  /** Abandons the build. The member keeps rejecting clients. */
  stop(): void {
    this.#isStopped = true;
  }

  #turn(): void {
    const condition = this.#condition;
    // A snapshot install calls `load` again when the data is complete.
    const isAbandoned = this.#isStopped || !(condition.availability.hasData || condition.isStarting);
    const readiness = isAbandoned ? undefined : activity.during(() => this.#build());
    if (readiness !== undefined) condition.isIndexing = readiness !== "ready";
    this.#isScheduled = readiness !== undefined && readiness !== "ready";
    if (readiness === "working") this.#clock.nextTurn(() => this.#turn());
    else if (this.#isScheduled) this.#clock.after(limits.indexPollMs, () => this.#turn());
    else {
      this.#pausedSinceMs = undefined;
      for (const resolve of this.#onLoaded.splice(0)) resolve();
    }
  }

  /** Builds for one turn. Returns "ready" if the load has ended, even though some indexes may not fit. */
  #build(): Readiness {
    const { indexes, isWritingInSlices, isInTransaction } = this.#engine;
    if (isWritingInSlices || isInTransaction) return "paused";
    const startMs = this.#clock.monotonicMs();
    let readiness = indexes.buildUpTo(this.#revision);
    for (let slices = 1; readiness === "working" && slices < slicesPerTurnMax; slices++) {
      // The first turn ignores the clock, so that clients of a small index get no error because the code is still cold.
      if (this.#isScheduled && this.#clock.monotonicMs() - startMs >= limits.applyMsPerTurn) break;
      readiness = indexes.buildUpTo(this.#revision);
    }
    if (readiness !== "paused") return readiness;
    this.#pausedSinceMs ??= startMs;
    if (startMs - this.#pausedSinceMs < limits.indexPauseMsMax) return "paused";
    if (indexes.postponeNewest()) return "working";
    this.#isCatchingUp = false;
    return "ready";
  }
}

/** Ends the first turn, and all turns if the clock does not advance, as in a simulation. */
const slicesPerTurnMax = 64;
