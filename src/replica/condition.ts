import { assert } from "../base/assert.ts";
import type { Unavailability } from "./contract.ts";
import { corrupt, failedInstalling, loading } from "./errors.ts";

/**
 * The stage of a member's life cycle. The engine's state is incomplete while the member is "loading" it from
 * disk or "installing" a snapshot from the leader. A sole voter is "starting" until it has applied all
 * previously committed entries.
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
  /** Which writes are rejected because the disk is full or almost full; undefined if none are. */
  shortage: Unavailability | undefined;
  /** Whether the state is being replaced because its hash differs from that of the majority. */
  isCorrupt = false;
  /** The code of the disk error that stopped all writing. */
  diskFailure: string | undefined;
  /** Whether this member discarded its log and snapshots because they diverged from the leader's log. */
  isDiscarded = false;
  #stage: Stage = "loading";
  /** Why this member has left consensus. A failure is permanent. */
  #failure: Unavailability | undefined;

  get unavailability(): Unavailability | undefined {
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

  /** Whether the engine's state is not ready to serve reads. */
  get isLoading(): boolean {
    return this.#stage !== "serving" || this.#failure === loading;
  }

  get isStarting(): boolean {
    return this.#stage === "starting";
  }

  /**
   * Records that recovery has finished. A sole voter (`isSoleVoter`) stays in "starting" until it has applied
   * the rest of its log.
   */
  loaded(isSoleVoter: boolean): void {
    assert(this.#stage === "loading", "a member starts once");
    this.#stage = isSoleVoter && !this.hasFailed ? "starting" : "serving";
  }

  serves(): void {
    assert(this.#stage !== "loading", "a member serves only after recovery");
    this.isCorrupt = false;
    this.#stage = "serving";
  }

  /** Records that the member is being replaced by one of a new shard, which starts as after recovery. */
  reloads(): void {
    this.#stage = "loading";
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
