import { assert } from "../base/assert.ts";
import type { Clock } from "../platform/clock.ts";
import { Availability, type AvailabilitySource } from "./availability.ts";
import type { Store, Unavailability } from "./contract.ts";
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
 * and a lack of disk space. It also times the lack of a leader.
 */
export class Condition implements AvailabilitySource {
  readonly availability: Availability;
  /** Which writes are rejected because the disk is full or almost full; undefined if none are. */
  shortage: Unavailability | undefined;
  /** Whether the state is being replaced because its hash differs from that of the majority. */
  isCorrupt = false;
  /** See `Availability.isIndexing`. */
  isIndexing = false;
  /** The code of the disk error that stopped all writing. */
  diskFailure: string | undefined;
  /** Whether this member discarded its log and snapshots because they diverged from the leader's log. */
  isDiscarded = false;
  #stage: Stage = "loading";
  /** Why this member has left consensus. A failure is permanent. */
  #failure: Unavailability | undefined;
  readonly #clock: Clock;
  #leaderlessSinceMs: number | undefined;
  #cutOffSinceMs: number | undefined;

  constructor(clock: Clock, store: Store) {
    this.#clock = clock;
    this.availability = new Availability(this, store);
    this.knowsLeader = false;
  }

  get leaderlessMs(): number | undefined {
    return this.#elapsedSince(this.#leaderlessSinceMs);
  }

  get cutOffMs(): number {
    return this.#elapsedSince(this.#cutOffSinceMs) ?? 0;
  }

  set knowsLeader(knowsLeader: boolean) {
    if (knowsLeader && !this.hasFailed) this.#leaderlessSinceMs = undefined;
    else this.#leaderlessSinceMs ??= this.#clock.monotonicMs();
    this.#updateCutOff();
  }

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
    this.#leaderlessSinceMs = this.#cutOffSinceMs = this.#clock.monotonicMs();
  }

  serves(): void {
    assert(this.#stage !== "loading", "a member serves only after recovery");
    this.isCorrupt = false;
    this.#stage = "serving";
    this.#updateCutOff();
  }

  /** Records that the member is being replaced by one of a new shard, which starts as after recovery. */
  reloads(): void {
    this.#stage = "loading";
    this.knowsLeader = false;
  }

  installs(): void {
    this.#stage = "installing";
    this.#updateCutOff();
  }

  /** Records that consensus has stopped. Reads are still answered from the state applied so far. */
  fails(failure: Unavailability): void {
    this.#failure = failure;
    if (this.#stage === "starting") this.#stage = "serving";
    this.knowsLeader = false;
  }

  #updateCutOff(): void {
    if (this.availability.receivesChanges) this.#cutOffSinceMs = undefined;
    else this.#cutOffSinceMs ??= this.#clock.monotonicMs();
  }

  #elapsedSince(sinceMs: number | undefined): number | undefined {
    return sinceMs === undefined ? undefined : this.#clock.monotonicMs() - sinceMs;
  }
}
