import { assert } from "../base/assert.ts";
import type { Unavailability } from "./contract.ts";
import { corrupt, failedInstalling, loading } from "./errors.ts";

/**
 * The stage of a member's life cycle. A member that is loading, or installing a snapshot from the leader, has
 * only part of the state. The only voter is starting until it has applied everything that was committed
 * before.
 *
 *     loading ─► starting ─► serving ⇄ installing
 *        └──────────────────────▲
 */
type Stage = "loading" | "starting" | "serving" | "installing";

/**
 * Decides which commands a member can serve, from three independent facts: its stage, a permanent failure,
 * and a lack of disk space.
 */
export class Condition {
  /** The writes that are rejected because the disk is full or almost full. */
  shortage: Unavailability | undefined;
  /** Whether the state is being replaced because it failed the state check. */
  isCorrupt = false;
  /** The code of the disk error that stopped all writing. */
  diskFailure: string | undefined;
  /** Whether the log and snapshots were discarded because they diverged from the leader's. */
  isDiscarded = false;
  #stage: Stage = "loading";
  /** Why this member has left consensus. A failure is permanent. */
  #failure: Unavailability | undefined;

  get trouble(): Unavailability | undefined {
    const failure = this.#failure;
    if (this.#stage === "serving") return failure ?? this.shortage;
    // A member that failed while installing a snapshot has a partial state, and can never serve from it.
    const isIncomplete = this.#stage === "installing" && failure !== undefined && failure !== loading;
    if (isIncomplete) return failedInstalling;
    return this.isCorrupt ? corrupt : loading;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** Whether the engine has no state from which reads may be answered. */
  get isLoading(): boolean {
    return this.#stage !== "serving" || this.#failure === loading;
  }

  get isStarting(): boolean {
    return this.#stage === "starting";
  }

  /**
   * Records that the engine has a complete state. At the only voter it may be outdated until the rest of the
   * log is applied.
   */
  loaded(isAlone: boolean): void {
    assert(this.#stage === "loading", "a member starts once");
    this.#stage = isAlone && !this.hasFailed ? "starting" : "serving";
  }

  serves(): void {
    assert(this.#stage !== "loading", "a member serves only after recovery");
    this.isCorrupt = false;
    this.#stage = "serving";
  }

  installs(): void {
    this.#stage = "installing";
  }

  /** Records that consensus has stopped. Reads are still answered from the state applied so far. */
  fails(failure: Unavailability): void {
    this.#failure = failure;
    if (this.#stage === "starting") this.#stage = "serving";
  }
}
